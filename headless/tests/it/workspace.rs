//! A temporary working directory in which a test calls the command and looks at the files.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::Output;

pub const SMALL: &str = r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: 4, warm_up: 1, replications: 1),
  nodes: (count: 30), network: (topology: RandomRegular(degree: 10)), workload: Users(rate: "5 tx/s", accounts: 500))"#;
/// A scenario that reads [`TIMES`] from `times.csv`.
pub const REPLAY: &str = r#"(version: 2, base: "ideal-ethereum", seed: 1, run: (blocks: 3, warm_up: 1, replications: 1),
  nodes: (count: 30), network: (topology: RandomRegular(degree: 10)),
  chain: (publication: (slots: "times.csv")), workload: Empty)"#;
pub const REPLAY_SWEEP: &str = r#"(version: 2, scenario: "replay.ron", axes: [(path: "network.latency_scale", values: [1, 2])], replications: Fixed(2))"#;
pub const TIMES: &str = "published_ms\n500\n600\n700\n800\n";

pub struct Workspace {
    folder: tempfile::TempDir,
    has_cache: bool,
}

impl Workspace {
    pub fn with(files: &[(&str, &str)]) -> Self {
        let workspace = Self { folder: tempfile::tempdir().unwrap(), has_cache: false };
        files.iter().for_each(|(name, text)| workspace.write(name, text));
        workspace
    }

    /// The same, with the folder `cache` as the cache of its commands.
    pub fn cached(self) -> Self {
        Self { has_cache: true, ..self }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.path(name)).unwrap()
    }

    pub fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), contents).unwrap();
    }

    /// Edits or creates a file, and returns its contents. White space leaves JSON and RON valid.
    pub fn append(&self, name: &str) -> Vec<u8> {
        let contents = [fs::read(self.path(name)).unwrap_or_default(), b" \t \n".to_vec()].concat();
        self.write(name, &contents);
        contents
    }

    /// Makes a folder look like that of a release that wrote no checksums.
    pub fn remove_hidden(&self, folder: &str) {
        for name in self.names(folder).iter().filter(|name| name.starts_with('.')) {
            fs::remove_file(self.path(folder).join(name)).unwrap();
        }
    }

    /// The sorted names in a folder.
    pub fn names(&self, folder: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(folder)).into_iter().flatten();
        let mut names: Vec<_> =
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    /// The contents of all files below a folder, by their relative path.
    pub fn files(&self, folder: &str) -> BTreeMap<String, Vec<u8>> {
        let mut files = BTreeMap::new();
        for name in self.names(folder) {
            let path = format!("{folder}/{name}");
            if self.path(&path).is_dir() {
                files.extend(
                    self.files(&path).into_iter().map(|(inner, bytes)| (format!("{name}/{inner}"), bytes)),
                );
            } else {
                files.insert(name, self.read(&path));
            }
        }
        files
    }

    /// Whether any file has these contents.
    pub fn holds(&self, contents: &[u8]) -> bool {
        self.files(".").values().any(|bytes| bytes == contents)
    }

    /// The standard output of a command that succeeds. Its arguments are separated by spaces.
    pub fn call(&self, command: &str) -> String {
        let output = self.output(command);
        assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    /// The message of a command that refuses its input.
    pub fn refusal(&self, command: &str) -> String {
        let output = self.output(command);
        assert_eq!(output.status.code(), Some(2), "{command}: {}", String::from_utf8_lossy(&output.stdout));
        String::from_utf8(output.stderr).unwrap()
    }

    fn output(&self, command: &str) -> Output {
        let mut program = crate::command();
        if self.has_cache {
            program.env("LIGHTCONE_CACHE", self.path("cache"));
        }
        program.args(command.split_whitespace()).current_dir(self.folder.path()).output().unwrap()
    }
}
