//! A temporary file of byte strings. It has no name, so the system removes it however the process ends.

use serde::{Serialize, de::DeserializeOwned};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// Where a byte string is in the file.
#[derive(Clone, Copy, Debug)]
pub struct Segment {
    offset: u64,
    /// Its length.
    pub bytes: usize,
}

/// Clones share the file, which is created when the first string is appended.
#[derive(Clone, Debug, Default)]
pub struct SpoolFile {
    folder: PathBuf,
    file: Option<Arc<Mutex<File>>>,
}

impl SpoolFile {
    /// A file in this folder, which is created on the first write.
    pub fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), file: None }
    }

    /// Like [`SpoolFile::new`], but creates the file at once.
    pub fn created(folder: &Path) -> io::Result<Self> {
        let mut spool = Self::new(folder);
        spool.append(&[]).map(|_| spool)
    }

    /// Its folder.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Writes bytes at the end, and returns where they are.
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<Segment> {
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(Arc::new(Mutex::new(tempfile::tempfile_in(&self.folder)?))),
        };
        let mut file = file.lock().unwrap_or_else(PoisonError::into_inner);
        let offset = file.seek(SeekFrom::End(0))?;
        file.write_all(bytes)?;
        Ok(Segment { offset, bytes: bytes.len() })
    }

    /// Encodes values and appends them.
    pub fn append_values<T: Serialize>(&mut self, values: &[T]) -> io::Result<Segment> {
        self.append(&postcard::to_vec(values).map_err(io::Error::other)?)
    }

    /// # Panics
    /// As [`SpoolFile::read`], or if the segment holds other values.
    pub fn read_values<T: DeserializeOwned>(&self, segment: Segment) -> Vec<T> {
        postcard::from_bytes(&self.read(segment)).expect("the segment comes from `append_values`")
    }

    /// # Panics
    /// If the disk does not return what was written. A result without these bytes would be wrong.
    pub fn read(&self, segment: Segment) -> Vec<u8> {
        let file = self.file.as_ref().expect("a segment comes from the file");
        let (mut file, mut bytes) =
            (file.lock().unwrap_or_else(PoisonError::into_inner), vec![0; segment.bytes]);
        if let Err(error) =
            file.seek(SeekFrom::Start(segment.offset)).and_then(|_| file.read_exact(&mut bytes))
        {
            panic!("cannot read the temporary file in {}: {error}", self.folder.display());
        }
        bytes
    }
}
