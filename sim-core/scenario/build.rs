//! Lists the scenarios and sweeps of the repository, so that they can be compiled in.

use std::fmt::Write;
use std::path::Path;
use std::{env, fs};

/// Where they are, from the package's folder.
const FOLDER: &str = "../../scenarios";

/// Writes the lists that `shipped` takes in.
fn main() {
    println!("cargo:rerun-if-changed={FOLDER}");
    let package = env::var("CARGO_MANIFEST_DIR").expect("cargo says where the package is");
    let folder = Path::new(&package).join(FOLDER);
    let mut lists = String::new();
    for (name, what, folder) in
        [("SCENARIOS", "scenarios", folder.clone()), ("SWEEPS", "sweeps", folder.join("sweeps"))]
    {
        let entries = fs::read_dir(&folder).unwrap_or_else(|error| {
            panic!(
                "{}: {error}; the shipped {what} lie beside the packages: build from the repository",
                folder.display()
            )
        });
        let mut files: Vec<_> = entries
            .map(|entry| entry.expect("an entry of the folder").path())
            .filter(|path| path.extension().is_some_and(|e| e == "ron"))
            .collect();
        files.sort();
        let _ = writeln!(
            lists,
            "/// The {what} that come with the program, by name.\npub const {name}: &[Shipped] = &["
        );
        for file in files {
            let name = file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            let text = file.display().to_string();
            let _ = writeln!(lists, "    Shipped {{ name: {name:?}, text: include_str!({text:?}) }},");
        }
        lists += "];\n";
    }
    let out = env::var("OUT_DIR").expect("cargo says where to write");
    fs::write(Path::new(&out).join("shipped.rs"), lists).expect("written");
}
