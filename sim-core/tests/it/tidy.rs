//! Project rules that the compiler does not check. They read the source tree as text.
//!
//! Each rule is a function from text to findings, followed by a test that a bad snippet is found.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

/// Modules of `sim-model` and `sim-engine`, lowest first. A module may import itself and those before it, in either crate.
const ORDER: [&str; 12] = [
    "kernel",
    "keys",
    "net",
    "gossip",
    "chain",
    "execution",
    "workload",
    "consensus",
    "rollup",
    "model",
    "records",
    "simulation",
];

/// Crates of the workspace and which of the others each may depend on.
const CRATES: [(&str, &[&str]); 11] = [
    ("parallel-evm", &[]),
    ("sim-core/derive", &[]),
    ("sim-core/model", &["parallel-evm", "sim-derive"]),
    ("sim-core/engine", &["parallel-evm", "sim-model"]),
    ("sim-core/scenario", &["parallel-evm", "sim-model"]),
    ("sim-core/report", &["parallel-evm", "sim-model"]),
    ("sim-core", &["parallel-evm", "sim-model", "sim-engine", "sim-scenario", "sim-report"]),
    ("headless", &["sim-core", "parallel-evm", "sim-model", "sim-engine", "sim-scenario", "sim-report"]),
    ("headless/example", &["sim-core", "headless"]),
    ("gui", &["sim-core", "sim-model", "sim-engine", "sim-scenario", "sim-report"]),
    ("validation", &["sim-core", "parallel-evm", "sim-model", "sim-engine", "sim-scenario", "sim-report"]),
];

/// Longest source file, lines.
const LINES_MAX: usize = 1000;

/// The most source files that may hold an inherent `impl` of one type. Without this limit, a type could outgrow
/// [`LINES_MAX`] by being cut into files that have no interfaces between them.
const IMPL_FILES_MAX: usize = 4;

/// Types with a higher limit: crate, name, limit.
const WIDE_TYPES: [(&str, &str, usize); 3] = [
    // The network's hot loop is one structure, laid out for the cache.
    ("sim-core/engine", "Fabric", 10),
    // It has one reader for each format of input file, and they do not call each other.
    ("sim-core/scenario", "Library", 7),
    // In an immediate-mode GUI, every bar and menu is drawn from the whole application state.
    ("gui", "App", 7),
];

/// The most tests that only `.ci/full` runs. None of them may state an invariant.
const IGNORED_MAX: usize = 30;

/// What README and `.ci/run` agree to call the tests.
const TEST_COMMAND: &str = "cargo test --workspace --profile checked";

// ---------------------------------------------------------------------------------------------------------
// Reading the tree.

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package lies in the workspace").to_path_buf()
}

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|e| panic!("{path}: {e}"))
}

/// Files below `folder` with the ending `extension`, as sorted paths from the root.
fn files(folder: &str, extension: &str) -> Vec<String> {
    fn walk(folder: &Path, extension: &str, paths: &mut Vec<PathBuf>) {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let path = entry.path();
            if path.is_dir() {
                if path.file_name().is_some_and(|n| n != "target") {
                    walk(&path, extension, paths);
                }
            } else if path.extension().is_some_and(|e| e == extension) {
                paths.push(path);
            }
        }
    }
    let (root, mut absolute) = (root(), Vec::new());
    walk(&root.join(folder), extension, &mut absolute);
    let relative =
        |p: PathBuf| p.strip_prefix(&root).expect("below the root").to_string_lossy().replace('\\', "/");
    let mut paths: Vec<String> = absolute.into_iter().map(relative).collect();
    paths.sort();
    paths
}

/// Every Rust file of the workspace.
fn rust_files() -> Vec<String> {
    // Some crates lie within others.
    CRATES.iter().filter(|(name, _)| !name.contains('/')).flat_map(|(name, _)| files(name, "rs")).collect()
}

fn stem(path: &str) -> &str {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.split('.').next().unwrap_or(name)
}

/// Fails with all findings, one per line.
fn tidy(findings: Vec<String>) {
    assert!(findings.is_empty(), "\n{}\n", findings.join("\n"));
}

/// Rust text with comments and the contents of strings and characters blanked; lines stay where they are.
fn code_only(text: &str) -> String {
    let chars: Vec<char> = text.chars().collect();
    let at = |i: usize| chars.get(i).copied().unwrap_or('\0');
    let mut out = String::with_capacity(text.len());
    let blank = |from: usize, to: usize, out: &mut String| {
        out.extend(chars[from..to.min(chars.len())].iter().map(|c| if *c == '\n' { '\n' } else { ' ' }));
    };
    let mut i = 0;
    while i < chars.len() {
        let start = i;
        let after_name = i > 0 && (at(i - 1).is_alphanumeric() || at(i - 1) == '_');
        let hashes = |from: usize| (from..).take_while(|j| at(*j) == '#').count();
        let raw = match (at(i), at(i + 1)) {
            ('r', '"' | '#') if !after_name => Some(i + 1),
            ('b', 'r') if !after_name => Some(i + 2),
            _ => None,
        };
        if at(i) == '/' && at(i + 1) == '/' {
            while i < chars.len() && at(i) != '\n' {
                i += 1;
            }
        } else if at(i) == '/' && at(i + 1) == '*' {
            let mut depth = 0;
            while i < chars.len() {
                match (at(i), at(i + 1)) {
                    ('/', '*') => (depth, i) = (depth + 1, i + 2),
                    ('*', '/') => (depth, i) = (depth - 1, i + 2),
                    _ => i += 1,
                }
                if depth == 0 {
                    break;
                }
            }
        } else if let Some(open) = raw.filter(|o| at(o + hashes(*o)) == '"') {
            let count = hashes(open);
            i = open + count + 1;
            while i < chars.len() && !(at(i) == '"' && hashes(i + 1) >= count) {
                i += 1;
            }
            i += 1 + count;
        } else if at(i) == '"' {
            i += 1;
            while i < chars.len() && at(i) != '"' {
                i += if at(i) == '\\' { 2 } else { 1 };
            }
            i += 1;
        } else if at(i) == '\'' && (at(i + 1) == '\\' || at(i + 2) == '\'') {
            i += if at(i + 1) == '\\' { 3 } else { 2 };
            while i < chars.len() && at(i) != '\'' {
                i += 1;
            }
            i += 1;
        } else {
            out.push(at(i));
            i += 1;
            continue;
        }
        blank(start, i, &mut out);
    }
    out
}

/// The byte offsets at which `word` appears in `code` as a whole word.
fn words<'a>(code: &'a str, word: &'a str) -> impl Iterator<Item = usize> + 'a {
    let part = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '_');
    code.match_indices(word).map(|(at, _)| at).filter(move |at| {
        !part(code[..*at].chars().next_back()) && !part(code[at + word.len()..].chars().next())
    })
}

fn line_of(text: &str, at: usize) -> usize {
    text[..at].matches('\n').count() + 1
}

// ---------------------------------------------------------------------------------------------------------
// Imports point down.

/// The names that follow a `crate::`: one, or the heads of a group.
fn heads(after: &str) -> Vec<&str> {
    let head = |text: &str| text.find(|c: char| !(c.is_alphanumeric() || c == '_')).unwrap_or(text.len());
    let Some(group) = after.strip_prefix('{') else { return vec![&after[..head(after)]] };
    let (mut depth, mut names, mut start) = (0_usize, Vec::new(), 0);
    for (at, c) in group.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth > 0 => depth -= 1,
            ',' | '}' if depth == 0 => {
                let item = group[start..at].trim_start();
                names.push(&item[..head(item)]);
                start = at + 1;
                if c == '}' {
                    break;
                }
            }
            _ => {}
        }
    }
    names.retain(|name| !name.is_empty());
    names
}

/// Imports of a module that do not point down. `path` is relative to its crate's `src`.
fn upward_imports(path: &str, text: &str) -> Vec<String> {
    let parts: Vec<&str> = path.trim_end_matches(".rs").split('/').filter(|p| *p != "mod").collect();
    let (module, depth) = (parts[0], parts.len());
    let Some(rank) = ORDER.iter().position(|m| *m == module) else {
        return if module == "lib" {
            vec![]
        } else {
            vec![format!("{path}: `{module}` is not in the order of modules")]
        };
    };
    let code = code_only(text).replace("sim_model::", "crate::");
    let mut uses: Vec<(usize, &str)> = Vec::new();
    for at in words(&code, "crate") {
        if let Some(rest) = code[at + 5..].strip_prefix("::") {
            uses.extend(heads(rest).into_iter().map(|name| (at, name)));
        }
    }
    // `super::super::x` can climb to the root as well.
    for at in words(&code, "super") {
        let chain = code[at..].split("::").take_while(|p| *p == "super").count();
        if chain >= depth && !code[..at].ends_with("super::") {
            let named = heads(&code[at + 7 * chain..]).into_iter().filter(|name| ORDER.contains(name));
            uses.extend(named.map(|name| (at, name)));
        }
    }
    let mut findings = Vec::new();
    for (at, name) in uses {
        let problem = match ORDER.iter().position(|m| *m == name) {
            Some(other) if other > rank => format!("`{module}` imports `{name}`, which stands above it"),
            None if name.chars().next().is_some_and(char::is_lowercase) && name != "self" => {
                format!("`crate::{name}` is not in the order of modules")
            }
            _ => continue,
        };
        findings.push(format!("{path}:{}: {problem}", line_of(&code, at)));
    }
    findings
}

#[test]
fn imports_inside_the_model_and_the_engine_point_down() {
    for folder in ["sim-core/model/src", "sim-core/engine/src"] {
        let sources = files(folder, "rs");
        assert!(sources.len() > 50, "{folder}");
        tidy(sources.iter().flat_map(|p| upward_imports(&p[folder.len() + 1..], &read(p))).collect());
    }
}

/// The modules of the GUI in the order of the table in its header.
fn gui_order() -> Vec<String> {
    let text = read("gui/src/lib.rs");
    let rows = text.lines().filter_map(|line| line.strip_prefix("//! | `")?.split_once(" |"));
    rows.flat_map(|(names, _)| names.split(", ").map(|name| name.trim_matches('`').to_owned())).collect()
}

#[test]
fn imports_inside_the_gui_point_down() {
    let (order, mut findings) = (gui_order(), Vec::new());
    for path in files("gui/src", "rs").iter().filter(|path| !path.contains("/bin/") && stem(path) != "lib") {
        let module = path["gui/src/".len()..].split(['/', '.']).next().unwrap_or_default();
        let rank = order.iter().position(|listed| listed == module);
        let above = &order[rank.unwrap_or_else(|| panic!("gui/src/lib.rs does not list `{module}`")) + 1..];
        let code = code_only(&read(path));
        let code = code.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for at in words(code, "crate") {
            let named = code[at + "crate".len()..].strip_prefix("::").into_iter().flat_map(heads);
            let upward = named.filter(|name| above.iter().any(|module| module == name));
            findings.extend(upward.map(|name| format!("{path}:{}: imports `{name}`", line_of(code, at))));
        }
    }
    tidy(findings);
}

/// The imports of a part of `rollup` that name one of the parts `above` it.
fn imports_from_above(path: &str, text: &str, above: &[&str]) -> Vec<String> {
    let code = code_only(text);
    let uses =
        ["rollup", "super"].into_iter().flat_map(|word| words(&code, word).map(move |at| at + word.len()));
    let named = uses
        .flat_map(|at| code[at..].strip_prefix("::").into_iter().flat_map(heads).map(move |name| (at, name)));
    named
        .filter(|(_, name)| above.contains(name))
        .map(|(at, name)| format!("{path}:{}: imports `{name}`", line_of(&code, at)))
        .collect()
}

#[test]
fn a_venue_imports_no_user_bridge_or_market() {
    let above = ["users", "bridge", "liquidity", "economy", "directory", "fleet"];
    let sources = [
        files("sim-core/engine/src/rollup/venue", "rs"),
        vec!["sim-core/engine/src/rollup/venue.rs".to_owned()],
    ]
    .concat();
    assert!(sources.len() > 20);
    tidy(sources.iter().flat_map(|path| imports_from_above(path, &read(path), &above)).collect());
    let text = "use crate::rollup::{bridge::A, model::B};\nuse super::super::users::C;\nuse crate::workload::users::D;";
    assert_eq!(imports_from_above("a.rs", text, &above).len(), 2);
}

#[test]
fn an_upward_import_is_found() {
    let findings = |path: &str, text: &str| upward_imports(path, text);
    assert!(findings("net/links.rs", "use crate::kernel::time;\nuse crate::net::data;").is_empty());
    let message = findings("net/links.rs", "use crate::kernel::time;\nuse crate::chain::block;").join("");
    assert!(message.starts_with("net/links.rs:2: `net` imports `chain`"), "{message}");
    assert_eq!(findings("net/mod.rs", "use crate::{kernel::{ids, time}, gossip::flood, records};").len(), 2);
    assert_eq!(findings("net/topology/random.rs", "use super::super::chain::x;").len(), 0);
    assert_eq!(findings("net/topology/random.rs", "use super::super::super::chain::x;").len(), 1);
    assert_eq!(findings("net/mod.rs", "use super::chain::x;").len(), 1);
    assert_eq!(findings("kernel.rs", "fn f() -> crate::net::Topology {}").len(), 1);
    assert_eq!(findings("net/mod.rs", "use sim_model::chain::fork::Fork;").len(), 1);
    assert_eq!(findings("novelty/mod.rs", "").len(), 1);
    assert!(
        findings("kernel.rs", "// crate::net\n/* crate::net */ const S: &str = \"crate::net\";").is_empty()
    );
    assert!(
        findings("kernel.rs", "const S: &str = r#\"a \" crate::net\"#; const C: char = '\"';").is_empty()
    );
    assert_eq!(findings("kernel.rs", "fn f<'a>(c: char) { if c == '\"' { crate::net::g() } }").len(), 1);
}

// ---------------------------------------------------------------------------------------------------------
// Manifests: who may depend on whom; everything inherited.

/// The lines of a manifest, each with its section.
fn manifest_lines(text: &str) -> Vec<(String, &str)> {
    let mut section = String::new();
    let mut lines = Vec::new();
    for line in text.lines().map(str::trim).filter(|l| !l.is_empty() && !l.starts_with('#')) {
        if let Some(name) = line.strip_prefix('[') {
            section = name.trim_matches(['[', ']']).to_owned();
        } else {
            lines.push((section.clone(), line));
        }
    }
    lines
}

/// What is wrong with the manifest of a crate.
fn manifest_findings(name: &str, allowed: &[&str], text: &str) -> Vec<String> {
    let lines = manifest_lines(text);
    let mut findings = Vec::new();
    let mut find = |problem: String| findings.push(format!("{name}/Cargo.toml: {problem}"));
    if !lines.contains(&("lints".to_owned(), "workspace = true")) {
        find("does not inherit the workspace's lints".to_owned());
    }
    for key in ["version", "edition", "rust-version", "license"] {
        if !lines.contains(&("package".to_owned(), &format!("{key}.workspace = true"))) {
            find(format!("does not inherit `{key}`"));
        }
    }
    for (section, line) in &lines {
        let Some(at) = section.find("dependencies") else { continue };
        if section.len() > at + "dependencies".len() {
            find(format!("[{section}]: write a dependency on one line"));
            continue;
        }
        let dependency = line.split(['.', ' ', '=']).next().unwrap_or(line);
        let is_ours = dependency.starts_with("sim-") || CRATES.iter().any(|(other, _)| *other == dependency);
        if is_ours && !allowed.contains(&dependency) {
            find(format!("may not depend on `{dependency}`"));
        }
        let inherited =
            *line == format!("{dependency}.workspace = true") || line.contains("{ workspace = true");
        if !inherited {
            find(format!("`{dependency}` is not declared as `workspace = true`"));
        }
    }
    findings
}

#[test]
fn manifests_inherit_and_crates_depend_downwards() {
    let members = read("Cargo.toml");
    let members = members.lines().find(|l| l.starts_with("members")).expect("the workspace has members");
    assert_eq!(members.matches('"').count() / 2, CRATES.len(), "a crate is missing here: {members}");
    let findings = |(name, allowed): &(&str, &[&str])| {
        manifest_findings(name, allowed, &read(&format!("{name}/Cargo.toml")))
    };
    tidy(CRATES.iter().flat_map(findings).collect());
}

#[test]
fn a_bad_manifest_is_found() {
    let package = "[package]\nversion.workspace = true\nedition.workspace = true\nrust-version.workspace = true\n\
                   license.workspace = true\n";
    let lints = "[lints]\nworkspace = true\n";
    let findings = |rest: &str| manifest_findings("gui", &["sim-core"], &format!("{package}{rest}")).len();
    assert_eq!(findings(&format!("{lints}[dependencies]\nsim-core.workspace = true\n")), 0);
    assert_eq!(
        findings(&format!("{lints}[dependencies]\nserde = {{ workspace = true, optional = true }}\n")),
        0
    );
    assert_eq!(findings("[dependencies]\nsim-core.workspace = true\n"), 1, "no lints");
    assert_eq!(findings(&format!("{lints}[dependencies]\nheadless.workspace = true\n")), 1);
    assert_eq!(findings(&format!("{lints}[dev-dependencies]\nparallel-evm.workspace = true\n")), 1);
    assert_eq!(findings(&format!("{lints}[dependencies]\nserde = \"1\"\n")), 1);
    assert_eq!(findings(&format!("{lints}[dependencies.serde]\nversion = \"1\"\n")), 1);
    assert_eq!(manifest_findings("gui", &[], lints).len(), 4);
}

// ---------------------------------------------------------------------------------------------------------
// Everything is registered.

/// `source` is a module file; its parent must declare it.
fn undeclared(source: &str, exists: impl Fn(&str) -> bool, text: impl Fn(&str) -> String) -> Option<String> {
    let (folder, file) = source.rsplit_once('/')?;
    let (folder, name) = if file == "mod.rs" { folder.rsplit_once('/')? } else { (folder, stem(file)) };
    let candidates = ["mod.rs", "lib.rs", "main.rs"].map(|n| format!("{folder}/{n}"));
    let beside = format!("{folder}.rs");
    let parents = candidates.into_iter().chain([beside]).filter(|p| exists(p) && p != source);
    let mut named = parents.map(|p| words(&code_only(&text(&p)), &format!("mod {name};")).count());
    // `words` looks at whole words, and `;` ends one.
    (!named.any(|n| n > 0)).then(|| format!("{source}: no parent declares `mod {name};`"))
}

#[test]
fn every_source_file_is_part_of_its_crate() {
    let all = rust_files();
    let roots =
        |p: &str| p.ends_with("/src/lib.rs") || p.ends_with("/src/main.rs") || p.contains("/src/bin/");
    let tests = |p: &str| p.contains("/tests/it/") && !p.ends_with("/main.rs") && !p.contains("/support/");
    let sources = all.iter().filter(|p| (p.contains("/src/") && !roots(p)) || tests(p));
    tidy(sources.filter_map(|p| undeclared(p, |q| all.iter().any(|a| a == q), read)).collect());
}

#[test]
fn an_orphan_file_is_found() {
    let check = |source: &str, parent: &'static str| {
        undeclared(source, |p| p == "c/src/a/mod.rs" || p == "c/src/lib.rs", move |_| parent.to_owned())
    };
    assert!(check("c/src/a/b.rs", "pub mod b;").is_none());
    assert!(check("c/src/a/mod.rs", "mod a;").is_none());
    assert!(check("c/src/a/b.rs", "// mod b;\nmod bb;").is_some());
}

/// Protocols of a folder that the simulation never names: (file, what is looked for).
fn unregistered(folder: &str, protocols: &[String], simulation: &str) -> Vec<String> {
    let named = |p: &&String| !simulation.contains(&format!("crate::{folder}::{p}::"));
    protocols
        .iter()
        .filter(named)
        .map(|p| format!("{folder}/{p}.rs: the list of protocols does not name it"))
        .collect()
}

/// Files of a folder of `sim-core/engine/src` that hold a protocol.
fn protocols(folder: &str, is_protocol: impl Fn(&str, &str) -> bool) -> Vec<String> {
    let sources = files(&format!("sim-core/engine/src/{folder}"), "rs");
    let matching = sources.iter().filter(|p| is_protocol(stem(p), &code_only(&read(p))));
    matching.map(|p| stem(p).to_owned()).collect()
}

#[test]
fn every_protocol_is_registered() {
    let params = |folder: &str| read(&format!("sim-core/model/src/{folder}/params.rs"));
    let gossip = protocols("gossip", |_, code| code.contains("Dissemination for "));
    assert!(gossip.contains(&"flood".to_owned()) && gossip.contains(&"gossipsub".to_owned()), "{gossip:?}");
    let consensus =
        protocols("consensus", |stem, code| stem != "protocols" && code.contains("Consensus for "));
    assert!(consensus.contains(&"slots".to_owned()) && consensus.contains(&"nakamoto".to_owned()));
    let registry = read("sim-core/engine/src/gossip/protocols.rs").replace("super::", "crate::gossip::");
    // The list declares the modules in its own folder.
    let is_declared = |name: &String| name == "protocols" || registry.contains(&format!("mod {name};"));
    let gossip: Vec<String> = gossip.into_iter().filter(|name| !is_declared(name)).collect();
    let mut findings = unregistered("gossip", &gossip, &registry);
    // The list of them makes each from its variant of the plan, or from voting rules.
    let list = read("sim-core/engine/src/consensus/protocols.rs").to_lowercase();
    let unlisted = |name: &&String| {
        ["consensusplan", "=> self"]
            .iter()
            .all(|before| !list.contains(&format!("{before}::{}(", name.replace('_', ""))))
    };
    let unlisted = consensus.iter().filter(unlisted);
    findings.extend(
        unlisted.map(|p| format!("consensus/{p}.rs: no variant of `ConsensusPlan` in the list of protocols")),
    );
    let missing = |name: &&String| !params("gossip").to_lowercase().contains(&name.replace('_', ""));
    findings
        .extend(gossip.iter().filter(missing).map(|p| format!("gossip/{p}.rs: no variant of GossipPlan")));
    tidy(findings);
}

#[test]
fn an_unregistered_protocol_is_found() {
    let list = ["flood".to_owned(), "turbine".to_owned()];
    assert_eq!(unregistered("gossip", &list, "use crate::gossip::flood::Flood;").len(), 1);
}

/// What is wrong with a shipped scenario or sweep.
fn scenario_findings(path: &str, text: &str) -> Vec<String> {
    let head: Vec<&str> = text.lines().take_while(|l| l.starts_with("//")).collect();
    let mut findings = Vec::new();
    for start in ["Question:", "Answer:", "Run time:"] {
        if !head.iter().any(|l| l.trim_start_matches('/').trim_start().starts_with(start)) {
            findings.push(format!("{path}: the comment at its head has no line `{start}`"));
        }
    }
    let pages = head.iter().flat_map(|line| line.split(' ')).map(|word| word.trim_end_matches(['.', ',']));
    for page in pages.filter(|word| word.ends_with(".md") && !root().join(word).is_file()) {
        findings.push(format!("{path}: its head refers to {page}, which does not exist"));
    }
    findings
}

#[test]
fn every_scenario_has_a_head_whose_pages_exist() {
    let scenarios = files("scenarios", "ron");
    assert!(scenarios.len() >= 4, "{scenarios:?}");
    tidy(scenarios.iter().flat_map(|p| scenario_findings(p, &read(p))).collect());
}

#[test]
fn a_scenario_without_a_question_is_found() {
    let head = "// Question: x?\n// Answer: y. See README.md.\n// Run time: about 1 s.\n(";
    assert!(scenario_findings("scenarios/a.ron", head).is_empty());
    assert_eq!(scenario_findings("scenarios/a.ron", &head.replace("README", "docs/none")).len(), 1);
    assert_eq!(scenario_findings("scenarios/a.ron", "(\n// Question: too late\n)").len(), 3);
}

/// What a contract lacks, given the module list, the hash list and the files there are.
fn contract_findings(name: &str, modules: &str, hashes: &str, exists: impl Fn(&str) -> bool) -> Vec<String> {
    let lower = name.to_lowercase();
    let mut findings = Vec::new();
    for file in ["sol", "init.hex", "runtime.hex"].map(|e| format!("{name}.{e}")) {
        if !exists(&format!("parallel-evm/contracts/{file}")) {
            findings.push(format!("contracts/{name}.sol: {file} is missing"));
        }
        if !hashes.lines().any(|l| l.split_whitespace().nth(1) == Some(&file)) {
            findings.push(format!("contracts/{name}.sol: hashes.txt does not list {file}"));
        }
    }
    if words(modules, &format!("mod {lower}")).count() == 0 {
        findings.push(format!("contracts/{name}.sol: no module `{lower}` in src/contracts"));
    }
    findings
}

#[test]
fn every_contract_has_its_bytecode_hash_and_module() {
    let modules = code_only(&read("parallel-evm/src/contracts/mod.rs"));
    let hashes = read("parallel-evm/contracts/hashes.txt");
    let sources = files("parallel-evm/contracts", "sol");
    assert!(!sources.is_empty());
    let exists = |p: &str| root().join(p).exists();
    tidy(sources.iter().flat_map(|p| contract_findings(stem(p), &modules, &hashes, exists)).collect());
}

#[test]
fn a_contract_without_a_hash_is_found() {
    let hashes = "1  A.sol\n2  A.init.hex\n3  A.runtime.hex\n";
    assert!(contract_findings("A", "pub mod a;", hashes, |_| true).is_empty());
    assert_eq!(
        contract_findings("A", "pub mod ab;", "1  A.sol\n2  A.init.hex", |p| p.ends_with("sol")).len(),
        4
    );
}

// ---------------------------------------------------------------------------------------------------------
// What must not appear in a file.

/// Words that may not appear anywhere in code.
fn forbidden(path: &str, text: &str) -> Vec<String> {
    let code = code_only(text);
    let mut findings = Vec::new();
    for name in ["todo", "unimplemented", "dbg"] {
        let calls = words(&code, name).filter(|at| code[at + name.len()..].starts_with('!'));
        findings.extend(calls.map(|at| format!("{path}:{}: `{name}!`", line_of(&code, at))));
    }
    let ignored = code.match_indices("#[ignore]").map(|(at, _)| at);
    findings.extend(ignored.map(|at| format!("{path}:{}: `#[ignore]` without a reason", line_of(&code, at))));
    if path.starts_with("sim-core/") && path.contains("/src/") && !path.starts_with("sim-core/derive/") {
        // One unit test that runs a simulation has the whole simulator compiled a second time.
        let tests = code.find("#[cfg(test)]").unwrap_or(code.len());
        for name in ["Simulation::", "Scenario::parse", "Scenario::load", "Sweep::load"] {
            let uses = code[tests..].match_indices(name).map(|(at, _)| line_of(&code, tests + at));
            findings.extend(
                uses.map(|line| format!("{path}:{line}: `{name}` in a unit test: move it to tests/")),
            );
        }
        for name in ["HashMap", "HashSet", "Instant", "SystemTime"] {
            let uses = words(&code, name);
            findings
                .extend(uses.map(|at| format!("{path}:{}: `{name}` in the simulator", line_of(&code, at))));
        }
    }
    findings
}

/// A file that is too long, or an exception it no longer needs.
fn length_findings(path: &str, lines: usize) -> Vec<String> {
    let is_long = lines > LINES_MAX;
    is_long.then(|| format!("{path}: {lines} lines, {LINES_MAX} allowed: split it")).into_iter().collect()
}

#[test]
fn sources_are_short_and_finished() {
    let mut findings = Vec::new();
    for path in rust_files() {
        let text = read(&path);
        findings.extend(forbidden(&path, &text));
        findings.extend(length_findings(&path, text.lines().count()));
    }
    tidy(findings);
}

#[test]
fn few_tests_are_ignored() {
    let count = |path: &String| code_only(&read(path)).matches("#[ignore").count();
    let ignored: usize = rust_files().iter().map(count).sum();
    assert!(
        (1..=IGNORED_MAX).contains(&ignored),
        "{ignored} tests are ignored, {IGNORED_MAX} allowed: give a slow one a small `sample` instead"
    );
}

#[test]
fn unfinished_or_unrepeatable_code_is_found() {
    let findings = |path: &str, text: &str| forbidden(path, text).len();
    // Put together here, so that this file passes its own rule.
    let call = |name: &str| format!("fn f() {{ {name}!() }}");
    for name in ["todo", "unimplemented", "dbg"] {
        assert_eq!(findings("gui/src/main.rs", &call(name)), 1);
    }
    assert_eq!(findings("gui/src/main.rs", "// todo!()\nfn todo() {}"), 0);
    assert_eq!(findings("gui/src/main.rs", &format!("#[{}]\nfn f() {{}}", "ignore")), 1);
    assert_eq!(findings("gui/src/main.rs", "#[ignore = \"takes an hour\"]\nfn f() {}"), 0);
    assert_eq!(findings("gui/src/main.rs", "use std::collections::HashMap;"), 0);
    assert_eq!(
        findings("sim-core/scenario/src/data.rs", "use std::collections::HashMap;\nlet t = Instant::now();"),
        2
    );
    let whole_run = "let s = Simulation::of(p);\n#[cfg(test)]\nmod tests { fn f() { Simulation::of(p); } }";
    assert_eq!(findings("sim-core/engine/src/simulation/world.rs", whole_run), 1);
    assert_eq!(length_findings("gui/src/main.rs", LINES_MAX + 1).len(), 1);
    assert_eq!(length_findings("gui/src/main.rs", LINES_MAX).len(), 0);
}

// ---------------------------------------------------------------------------------------------------------
// A type is implemented in few files.

/// The types of which `code` has an inherent `impl` block.
fn implemented_types(code: &str) -> BTreeSet<String> {
    let mut types = BTreeSet::new();
    for at in words(code, "impl").filter(|at| *at == 0 || code[..*at].ends_with('\n')) {
        let header = code[at + "impl".len()..].split('{').next().unwrap_or_default().replace("->", "");
        let mut depth = 0;
        let outside_generics = |c: &char| {
            depth += i32::from(*c == '<') - i32::from(*c == '>');
            depth == 0 && *c != '>'
        };
        let header: String = header.chars().filter(outside_generics).collect();
        // An `impl` of a trait has three words: the trait, `for` and the type.
        if let [path] = header.split_whitespace().take_while(|word| *word != "where").collect::<Vec<_>>()[..]
        {
            types.extend(path.rsplit("::").next().map(str::to_owned));
        }
    }
    types
}

/// The types of a crate that are implemented in too many of its `sources`, given as path and text.
fn scattered_types(package: &str, sources: &[(String, String)]) -> Vec<String> {
    // Several types may share a name, so the files that define one count as a single file.
    let mut elsewhere: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (path, text) in sources {
        let code = code_only(text);
        for name in implemented_types(&code) {
            let defines = |keyword: &&str| words(&code, &format!("{keyword} {name}")).next().is_some();
            if !["struct", "enum"].iter().any(defines) {
                elsewhere.entry(name).or_default().push(path);
            }
        }
    }
    let finding = |(name, paths): (String, Vec<&str>)| {
        let wide = WIDE_TYPES.iter().find(|wide| (wide.0, wide.1) == (package, &name));
        let (files, limit) = (paths.len() + 1, wide.map_or(IMPL_FILES_MAX, |wide| wide.2));
        let paths = paths.join(", ");
        (files > limit).then(|| {
            format!(
                "`impl {name}` is in {files} files, {limit} allowed: split the type (its own file, {paths})"
            )
        })
    };
    elsewhere.into_iter().filter_map(finding).collect()
}

#[test]
fn each_type_is_implemented_in_few_files() {
    let findings = |(package, _): &(&str, &[&str])| {
        let sources = files(&format!("{package}/src"), "rs").into_iter().map(|p| (p.clone(), read(&p)));
        scattered_types(package, &sources.collect::<Vec<_>>())
    };
    tidy(CRATES.iter().flat_map(findings).collect());
}

#[test]
fn a_type_in_too_many_files_is_found() {
    let findings = |package: &str, text: &str, files: usize| {
        let sources: Vec<_> = (0..files).map(|n| (format!("{n}.rs"), text.to_owned())).collect();
        scattered_types(package, &sources)
    };
    assert!(findings("gui", "impl A {}\nimpl A {}", IMPL_FILES_MAX - 1).is_empty());
    let message = findings("gui", "impl A {}", IMPL_FILES_MAX).join("");
    assert!(
        message.starts_with("`impl A` is in 5 files, 4 allowed") && message.contains("3.rs"),
        "{message}"
    );
    for inherent in ["impl<F: Fn() -> Vec<u8>> super::A<'_, F> {}", "impl<T> A<T>\nwhere\n    T: Copy,\n{}"] {
        assert_eq!(findings("gui", inherent, IMPL_FILES_MAX).len(), 1, "{inherent}");
    }
    for other in ["impl<T> From<T> for A {}", "// impl A {}", "fn f() -> impl A {}", "struct A;\nimpl A {}"] {
        assert!(findings("gui", other, 20).is_empty(), "{other}");
    }
    let (package, name, limit) = WIDE_TYPES[0];
    let wide = format!("impl {name} {{}}");
    assert!(findings(package, &wide, limit - 1).is_empty());
    assert_eq!(findings(package, &wide, limit).len(), 1);
    assert_eq!(findings("headless", &wide, limit - 1).len(), 1);
}

// ---------------------------------------------------------------------------------------------------------
// The front door.

/// Paraphrases that are never right, each with the standard term.
const PARAPHRASES: [(&str, &str); 7] = [
    ("nine of ten", "p90"),
    ("a tenth more", "+10 %"),
    ("in vain", "duplicate, or aborted"),
    ("under way", "in flight"),
    ("home line", "residential connection"),
    ("processor time", "CPU time"),
    ("main net ", "mainnet"),
];

fn paraphrases(path: &str, text: &str) -> Vec<String> {
    let text = text.to_lowercase();
    let finding = |(phrase, term): &(&str, &str)| {
        Some(format!(
            "{path}:{}: write \"{term}\" instead of \"{phrase}\"",
            line_of(&text, text.find(phrase)?)
        ))
    };
    PARAPHRASES.iter().filter_map(finding).collect()
}

#[test]
fn the_manual_uses_standard_terms() {
    assert_eq!(
        paraphrases("a.md", "Blocks\nNine of ten").join(""),
        "a.md:2: write \"p90\" instead of \"nine of ten\""
    );
    let manual = [files("docs", "md"), files("validation/report", "md")].concat();
    let pages = [manual, files("scenarios", "ron"), vec!["README.md".to_owned()]].concat();
    tidy(pages.iter().flat_map(|path| paraphrases(path, &read(path))).collect());
}

#[test]
fn the_root_documents_agree() {
    let mut missing = String::new();
    let documents = [
        "README.md",
        "ARCHITECTURE.md",
        "CHANGELOG.md",
        "CONTRIBUTING.md",
        "CITATION.cff",
        "LICENSE-MIT",
        "LICENSE-APACHE",
    ];
    for name in documents.iter().filter(|name| !root().join(name).is_file()) {
        let _ = write!(missing, " {name}");
    }
    assert!(missing.is_empty(), "missing:{missing}");
    let (readme, ci) = (read("README.md"), read(".ci/run"));
    assert!(
        readme.lines().any(|line| line == TEST_COMMAND),
        "README.md does not give the command `{TEST_COMMAND}`"
    );
    let whole = format!("{TEST_COMMAND} --no-fail-fast");
    assert!(ci.lines().any(|line| line.trim() == whole), ".ci/run does not run `{TEST_COMMAND}`");
    let architecture = read("ARCHITECTURE.md");
    for module in ORDER {
        assert!(architecture.contains(&format!("`{module}`")), "ARCHITECTURE.md does not name `{module}`");
    }
}

#[test]
fn no_library_has_unit_tests_that_never_run() {
    let is_untested = |name: &&str| {
        let manifest = read(&format!("{name}/Cargo.toml"));
        let library = manifest.split("\n\n").find(|section| section.contains("[lib]"));
        library.is_some_and(|section| section.contains("\ntest = false"))
            && files(&format!("{name}/src"), "rs").iter().any(|path| read(path).contains("#[test]"))
    };
    tidy(
        CRATES
            .iter()
            .map(|package| package.0)
            .filter(is_untested)
            .map(|name| format!("{name}: `test = false`"))
            .collect(),
    );
}
