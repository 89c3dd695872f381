//! Compiled contracts: the JSON artifacts of Foundry, Hardhat, Truffle and solc, and WASM modules.

use super::{Library, LoadError, TABLE_MAX_BYTES};
use alloy_json_abi::JsonAbi;
use alloy_primitives::{Bytes, U256, hex};
use serde::Deserialize;
use serde_json::Value;

/// The longest WASM file that is read.
const MODULE_MAX_BYTES: u64 = 16 << 20;
/// Characters of a placeholder for a library's address.
const PLACEHOLDER_CHARS: usize = 40;

/// A contract's name, and its source file if that is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Qualified {
    pub file: Option<String>,
    pub name: String,
}

impl std::fmt::Display for Qualified {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.file.iter().try_for_each(|file| write!(f, "{file}:"))?;
        f.write_str(&self.name)
    }
}

/// The contents of an artifact.
#[derive(Clone, Debug, Default)]
pub(crate) struct Artifact {
    /// `None` for a WASM module.
    pub abi: Option<JsonAbi>,
    /// Creation code with zeros in place of libraries, or the module. Empty for an interface.
    pub code: Bytes,
    /// The contract that it declares itself to be.
    pub identity: Option<Qualified>,
    /// Offsets in the code and the libraries whose addresses belong there.
    pub libraries: Vec<(usize, Qualified)>,
    /// State variables with their slots.
    pub variables: Vec<(U256, String)>,
}

/// A JSON file.
pub(super) fn json(library: &Library, name: &str) -> Result<Value, LoadError> {
    serde_json::from_str(&library.text_up_to(name, TABLE_MAX_BYTES)?)
        .map_err(|error| LoadError::new(format!("`{name}` is not JSON: {error}")))
}

impl Artifact {
    pub fn read(library: &Library, name: &str) -> Result<Self, LoadError> {
        let ending = name.rsplit('.').next().unwrap_or("").to_ascii_lowercase();
        if ending == "wasm" {
            let module = library.read(name, MODULE_MAX_BYTES, Ok)?;
            return Ok(Artifact { code: module.into(), ..Artifact::default() });
        }
        if ["sol", "vy", "rs"].contains(&ending.as_str()) {
            let help = "compile it, and name the JSON file in `out/` (Foundry) or `artifacts/` (Hardhat), or the `.wasm` file";
            return Err(LoadError::new(format!("`{name}` is source code")).help(help));
        }
        library.once(name.to_owned(), || {
            from_json(&json(library, name)?).map_err(|problem| LoadError::new(format!("`{name}` {problem}")))
        })
    }
}

fn from_json(root: &Value) -> Result<Artifact, String> {
    let abi = if root.is_array() { Some(root) } else { root.get("abi") };
    let Some(abi) = abi else {
        return Err(match root.get("buildInfo").or(root.get("contracts")).or(root.get("output")) {
            Some(_) => "describes a whole build; name the artifact of one contract".to_owned(),
            None => "is not a contract's artifact: it has no `abi`".to_owned(),
        });
    };
    let abi = JsonAbi::deserialize(abi).map_err(|error| format!("has an invalid ABI: {error}"))?;
    let first = |pointers: &[&str], is_wanted: fn(&&Value) -> bool| {
        pointers.iter().filter_map(|pointer| root.pointer(pointer)).find(is_wanted)
    };
    let code =
        first(&["/bytecode", "/bytecode/object", "/evm/bytecode/object", "/bin"], |value| value.is_string());
    let code = code.and_then(Value::as_str).unwrap_or("").trim();
    let mut digits = code.strip_prefix("0x").unwrap_or(code).as_bytes().to_vec();
    let references =
        first(&["/linkReferences", "/bytecode/linkReferences", "/evm/bytecode/linkReferences"], |value| {
            value.is_object()
        });
    let mut libraries = Vec::new();
    let files = references.and_then(Value::as_object).into_iter().flatten();
    let named = files.filter_map(|(file, libraries)| {
        Some(libraries.as_object()?.iter().map(move |library| (file, library)))
    });
    for (file, (library, places)) in named.flatten() {
        for start in places.as_array().into_iter().flatten().filter_map(|place| place.get("start")?.as_u64())
        {
            let at = usize::try_from(start).unwrap_or(usize::MAX).saturating_mul(2);
            let placeholder = digits.get_mut(at..at.saturating_add(PLACEHOLDER_CHARS));
            placeholder
                .ok_or_else(|| format!("places the library `{library}` outside its bytecode"))?
                .fill(b'0');
            libraries.push((at / 2, Qualified { file: Some(file.clone()), name: library.clone() }));
        }
    }
    // Truffle and old versions of solc write the name into the placeholder, and newer ones a hash.
    while let Some(at) = digits.iter().position(|digit| *digit == b'_')
        && let Some(placeholder) =
            digits.get_mut(at..at + PLACEHOLDER_CHARS).filter(|chars| !chars.starts_with(b"__$"))
    {
        let text = String::from_utf8_lossy(placeholder).trim_matches('_').to_owned();
        let (file, name) =
            text.rsplit_once(':').map_or((None, &*text), |(file, name)| (Some(file.to_owned()), name));
        libraries.push((at / 2, Qualified { file, name: name.to_owned() }));
        placeholder.fill(b'0');
    }
    if digits.contains(&b'_') {
        return Err(
            "has unlinked libraries and no `linkReferences` that name them; link them when compiling"
                .to_owned(),
        );
    }
    let code =
        hex::decode(&digits).map_err(|error| format!("has bytecode that is not hexadecimal: {error}"))?;
    let variable = |entry: &Value| {
        Some((entry.get("slot")?.as_str()?.parse().ok()?, entry.get("label")?.as_str()?.to_owned()))
    };
    let layout = root.pointer("/storageLayout/storage").and_then(Value::as_array);
    Ok(Artifact {
        abi: Some(abi),
        code: code.into(),
        identity: identity(root),
        libraries,
        variables: layout.into_iter().flatten().filter_map(variable).collect(),
    })
}

/// As Foundry's metadata, Hardhat or Truffle state it.
fn identity(root: &Value) -> Option<Qualified> {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    if let Some((file, name)) = root["metadata"]["settings"]["compilationTarget"]
        .as_object()
        .and_then(|targets| targets.iter().next())
    {
        return Some(Qualified { file: Some(file.clone()), name: text(name)? });
    }
    Some(Qualified { file: text(&root["sourceName"]), name: text(&root["contractName"])? })
}
