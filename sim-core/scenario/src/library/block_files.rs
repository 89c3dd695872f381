//! Which files a workload of recorded blocks names, and in which order.

use super::{DATA_VARIABLE, Library, LoadError};
use sim_model::model::limits;
use std::path::{Path, PathBuf};

impl Library {
    /// The files that a path, folder or pattern matches, in the order of the numbers in their names.
    pub fn block_files(&self, written: &str) -> Result<Vec<String>, LoadError> {
        let path = self.expand(written)?;
        let name = path.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
        let files = if name.contains(['*', '?']) {
            listing(path.parent().unwrap_or(Path::new("")), |file| matches(&name, file))?
        } else if path.is_dir() {
            listing(&path, |file| file.ends_with(".json") || file.ends_with(".json.gz"))?
        } else {
            vec![path.clone()]
        };
        if files.is_empty() {
            return Err(LoadError::new(format!("`{written}` matches no file")).or_data_help(written));
        }
        for file in &files {
            let length = std::fs::metadata(file).and_then(|m| std::fs::File::open(file).map(|_| m.len()));
            match length {
                Ok(0) => return Err(LoadError::new(format!("the file {} is empty", file.display()))),
                Ok(_) => {}
                Err(e) => {
                    return Err(LoadError::new(format!(
                        "cannot read the file {}: {}",
                        file.display(),
                        plain(&e)
                    ))
                    .or_data_help(written));
                }
            }
        }
        if let Some(inputs) = &self.inputs {
            let written = Path::new(written);
            let folder = if path.is_dir() { written } else { written.parent().unwrap_or(written) };
            for file in &files {
                inputs.add_block(&folder.join(file.file_name().unwrap_or_default()), file);
            }
        }
        Ok(files.iter().map(|f| f.to_string_lossy().into_owned()).collect())
    }
}

impl LoadError {
    /// Adds advice on getting recorded data, if the path refers to that.
    pub(super) fn or_data_help(mut self, written: &str) -> Self {
        if written.contains(DATA_VARIABLE) {
            self.help = Some(format!(
                "set {DATA_VARIABLE} to the folder that holds `blocks/` with evm-block/1 files \
                 (export {DATA_VARIABLE}=/path/to/data), or run a scenario with `workload: Users(..)`"
            ));
        }
        self
    }
}

/// An I/O error without its OS error code.
fn plain(error: &std::io::Error) -> String {
    match error.kind() {
        std::io::ErrorKind::NotFound => "it does not exist".into(),
        std::io::ErrorKind::PermissionDenied => "permission denied".into(),
        _ => error.to_string(),
    }
}

fn listing(folder: &Path, keep: impl Fn(&str) -> bool) -> Result<Vec<PathBuf>, LoadError> {
    let shown = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    let unreadable = |e: std::io::Error| {
        LoadError::new(format!("cannot read the folder {}: {}", shown.display(), plain(&e)))
    };
    let mut names = Vec::new();
    for entry in std::fs::read_dir(shown).map_err(unreadable)? {
        let name = entry.map_err(unreadable)?.file_name().to_string_lossy().into_owned();
        if keep(&name) {
            names.push(name);
        }
    }
    if names.len() > limits::BLOCK_FILES_MAX {
        return Err(LoadError::new(format!("{} files; at most {}", names.len(), limits::BLOCK_FILES_MAX)));
    }
    names.sort_by_cached_key(|name| natural_key(name));
    Ok(names.into_iter().map(|name| folder.join(name)).collect())
}

/// Sort key in which "9.json" comes before "10.json", and numbers before words.
fn natural_key(name: &str) -> Vec<(u8, usize, String)> {
    let mut key: Vec<(u8, usize, String)> = Vec::new();
    for c in name.chars() {
        let class = u8::from(!c.is_ascii_digit());
        match key.last_mut() {
            Some((last, length, text)) if *last == class => {
                text.push(c);
                *length += usize::from(class == 0);
            }
            _ => key.push((class, usize::from(class == 0), c.to_string())),
        }
    }
    key
}

/// Whether a name fits a pattern in which `*` stands for any text and `?` for any character.
fn matches(pattern: &str, name: &str) -> bool {
    let (pattern, name): (Vec<char>, Vec<char>) = (pattern.chars().collect(), name.chars().collect());
    // fits[j]: the pattern read so far fits the first j characters.
    let mut fits = vec![false; name.len() + 1];
    fits[0] = true;
    for p in pattern {
        let mut next = vec![false; name.len() + 1];
        next[0] = p == '*' && fits[0];
        for (j, c) in name.iter().enumerate() {
            next[j + 1] = match p {
                '*' => next[j] || fits[j + 1],
                '?' => fits[j],
                _ => fits[j] && p == *c,
            };
        }
        fits = next;
    }
    fits[name.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_like_a_shell() {
        assert!(matches("*.json.gz", "116525.json.gz"));
        assert!(matches("1?6*", "116525.json.gz"));
        assert!(!matches("*.json", "116525.json.gz"));
        assert!(matches("*", ""));
    }

    #[test]
    fn block_files_are_ordered_by_number() {
        let mut names = vec!["1150000.json", "116525.json", "synth.json", "930196.json"];
        names.sort_by_cached_key(|n| natural_key(n));
        assert_eq!(names, ["116525.json", "930196.json", "1150000.json", "synth.json"]);
    }

    #[test]
    fn a_missing_data_folder_says_what_to_set() {
        let error = Library::default().block_files("${LIGHTCONE_DATA}/blocks/*.json.gz").unwrap_err();
        assert!(error.problem.contains("LIGHTCONE_DATA is not set"));
        assert!(error.help.is_some_and(|h| h.contains("export LIGHTCONE_DATA=")));
    }
}
