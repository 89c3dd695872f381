//! Prepares the programs `third-release` and `fourth-release`: this example as those releases had it, from
//! `$LIGHTCONE_DATA/compat/RELEASE/extension/src`. Its library and its `main.rs` become one crate, with their code unchanged.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-env-changed=LIGHTCONE_DATA");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo names a folder"));
    ["edf2b83", "d97e6862"].into_iter().try_for_each(|release| prepare(release, &out.join(release)))
}

fn prepare(release: &str, out: &Path) -> io::Result<()> {
    fs::create_dir_all(out)?;
    let data = env::var_os("LIGHTCONE_DATA");
    let folder = data.map(|data| Path::new(&data).join("compat").join(release).join("extension/src"));
    let Some(folder) = folder.filter(|folder| folder.is_dir()) else {
        let absent = r#"fn main() -> Result<(), &'static str> { Err("built without LIGHTCONE_DATA") }"#;
        return fs::write(out.join("program.rs"), absent);
    };
    println!("cargo:rerun-if-changed={}", folder.display());
    let mut program = String::from("use crate as example_extensions;\n");
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let (name, text) = (entry.file_name(), fs::read_to_string(entry.path())?);
        if name == "lib.rs" || name == "main.rs" {
            // `include!` accepts no inner doc comments.
            program.extend(text.split_inclusive('\n').filter(|line| !line.starts_with("//!")));
        } else {
            fs::write(out.join(name), text)?;
        }
    }
    fs::write(out.join("program.rs"), program)
}
