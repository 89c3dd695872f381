//! The built-in scenarios and sweeps. They are compiled in, so they are available in any folder.
//!
//! Their names are accepted wherever a file is. The lookup order is: the file itself, the file
//! with the extension `.ron` or `.json`, the built-in file of that name, with or without `.ron`, and a preset of that name.

use super::error::{ScenarioError, SourceLocation};
use super::{presets, reader, template};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::closest;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

include!(concat!(env!("OUT_DIR"), "/shipped.rs"));

/// Extensions of scenario files.
const ENDINGS: [&str; 2] = ["ron", "json"];
/// The most files of a folder that are searched for a similar name.
const SEARCHED_MAX: usize = 1_000;

/// The scenarios and sweeps that `lightcone list` shows without `--all`.
const FEATURED: [&str; 13] = [
    "quickstart",
    "newcomer",
    "speed-and-bandwidth",
    "how-fast",
    "bridges",
    "split-liquidity",
    "todays-rollups",
    "monad",
    "payload-in-parts",
    "worst-blocks",
    "timing-games",
    "cores-x-bandwidth",
    "fragmentation-map",
];

/// The scenarios that only earlier releases have, each with the one that covers its subject now.
const REPLACED: [(&str, &str); 22] = [
    ("access-lists", "how-fast"),
    ("bandwidth-wall", "how-fast"),
    ("based-venue", "based-rollup"),
    ("blobs-on-home-lines", "gas-and-blobs"),
    ("concentrated-liquidity", "split-liquidity"),
    ("deferred-execution", "how-fast"),
    ("fee-windows", "local-fee-markets"),
    ("fragmentation", "speed-and-bandwidth"),
    ("hot-neighbours", "local-fee-markets"),
    ("how-many-rollups", "speed-and-bandwidth"),
    ("late-proposer", "timing-games"),
    ("one-parallel-chain-vs-n-rollups", "split-liquidity"),
    ("parallel-chain-at-its-limit", "speed-and-bandwidth"),
    ("parallel-root", "io-bound"),
    ("rollup-growth", "speed-and-bandwidth"),
    ("serial-vs-parallel", "how-fast"),
    ("shorter-slots", "shorter-slots-on-mainnet"),
    ("slowest-client", "worst-blocks"),
    ("smaller-state", "io-bound"),
    ("solana-rotor", "payload-in-parts"),
    ("where-small-trades-go", "split-liquidity"),
    ("worst-precompiles", "worst-blocks"),
];

/// A built-in scenario or sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shipped {
    /// Its name.
    pub name: &'static str,
    /// Its text.
    pub text: &'static str,
}

impl Shipped {
    /// All scenarios, by name.
    pub fn all() -> impl Iterator<Item = Self> {
        SCENARIOS.iter().copied()
    }

    /// The scenario of a name.
    pub fn named(name: &str) -> Option<Self> {
        FileKind::Scenario.named(name)
    }

    /// Whether it is among the few that are listed first.
    pub fn is_featured(self) -> bool {
        FEATURED.contains(&self.name)
    }

    /// Its text for a user's copy: a sweep names a built-in scenario instead of a neighbouring file.
    pub fn copy(self) -> String {
        let with_shipped_name = |line: &str| {
            let written = line.strip_prefix("  scenario: \"../")?.strip_suffix(".ron\",")?;
            Some(format!("  scenario: \"{written}\","))
        };
        self.text
            .lines()
            .flat_map(|line| [with_shipped_name(line).unwrap_or_else(|| line.to_owned()), "\n".to_owned()])
            .collect()
    }

    /// The question it asks, on one line.
    pub fn question(self) -> Option<String> {
        let comment = reader::head_comment(self.text);
        let mut lines = comment.iter().skip_while(|line| !line.starts_with("Question:"));
        let mut question = lines.next()?.strip_prefix("Question:")?.trim().to_owned();
        // The question continues on the next line until its question mark.
        for line in lines.take_while(|line| !line.contains(": ")) {
            if question.ends_with('?') {
                break;
            }
            question = format!("{question} {line}");
        }
        Some(question)
    }
}

/// A group of the shipped scenarios, as `lightcone list` and the GUI's start page show them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Category(&'static str);

impl Category {
    const FIRST: Self = Self("To begin with");
    const ROLLUPS: Self = Self("Rollups, liquidity and bridges");
    const CHAINS: Self = Self("What limits a chain");
    const MAINNET: Self = Self("Ethereum as measured");
    /// The scenarios of the first topic, in their order.
    const LEADING: [&str; 4] = ["quickstart", "newcomer", "speed-and-bandwidth", "how-fast"];

    /// All topics, in the order in which they are listed.
    pub fn all() -> impl Iterator<Item = Self> {
        [Self::FIRST, Self::ROLLUPS, Self::CHAINS, Self::MAINNET].into_iter()
    }

    /// Its heading.
    pub fn title(self) -> &'static str {
        self.0
    }

    /// Its scenarios.
    pub fn scenarios(self) -> Vec<Shipped> {
        let topic = |scenario: &Shipped| {
            let file = reader::read(scenario.text, 0).ok()?;
            Some(match file.get("base").and_then(|base| base.as_text()) {
                _ if Self::LEADING.contains(&scenario.name) => Self::FIRST,
                _ if file.get("rollups").or(file.get("economy")).is_some() => Self::ROLLUPS,
                Some(base) if base.starts_with("mainnet") => Self::MAINNET,
                _ => Self::CHAINS,
            })
        };
        let mut scenarios: Vec<Shipped> =
            Shipped::all().filter(|scenario| topic(scenario) == Some(self)).collect();
        scenarios.cold_sort_by_key(|scenario| Self::LEADING.iter().position(|name| *name == scenario.name));
        scenarios
    }
}

/// The kind of file that a path or a name refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// A scenario.
    Scenario,
    /// A sweep.
    Sweep,
}

impl FileKind {
    /// The built-in files of this kind, by name.
    pub fn shipped(self) -> &'static [Shipped] {
        match self {
            Self::Scenario => SCENARIOS,
            Self::Sweep => SWEEPS,
        }
    }

    /// The built-in file with this name.
    pub fn named(self, name: &str) -> Option<Shipped> {
        self.shipped().iter().find(|shipped| shipped.name == name).copied()
    }

    /// The built-in file with a name as written, with or without `.ron`.
    fn written(self, written: &Path) -> Option<Shipped> {
        let name = written.to_str()?;
        self.named(name.strip_suffix(".ron").unwrap_or(name))
    }

    fn word(self) -> &'static str {
        match self {
            Self::Scenario => "scenario",
            Self::Sweep => "sweep",
        }
    }
}

/// A scenario or sweep that a lookup has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundFile {
    /// The file's path, or the built-in name.
    pub path: PathBuf,
    /// Its text.
    pub text: String,
    /// Whether it is built in.
    pub is_shipped: bool,
}

impl From<Shipped> for FoundFile {
    fn from(shipped: Shipped) -> Self {
        Self { path: shipped.name.into(), text: shipped.text.to_owned(), is_shipped: true }
    }
}

/// The text that a path or name stands for.
///
/// # Errors
/// There is neither such a file nor such a name, or the file cannot be read.
pub fn find(kind: FileKind, written: &Path) -> Result<FoundFile, ScenarioError> {
    find_from(Path::new(""), kind, written)
}

/// As [`find`]; paths start from `folder`.
///
/// # Errors
/// As [`find`].
pub fn find_from(folder: &Path, kind: FileKind, written: &Path) -> Result<FoundFile, ScenarioError> {
    let path = folder.join(written);
    match (file(&path), kind.written(written)) {
        (Some(path), _) => Ok(FoundFile { text: template::read_text(&path)?, path, is_shipped: false }),
        (None, Some(shipped)) => Ok(shipped.into()),
        (None, None) if path.exists() => {
            // A folder.
            template::read_text(&path).map(|text| FoundFile { path, text, is_shipped: false })
        }
        (None, None) => of_preset(kind, written).ok_or_else(|| absent(kind, &path, written)),
    }
}

/// The scenario that runs the preset of this name as it is.
fn of_preset(kind: FileKind, written: &Path) -> Option<FoundFile> {
    Some(presets::named(written.to_str()?).filter(|_| kind == FileKind::Scenario)?.scenario().into())
}

/// The scenario that a built-in sweep names by its path, which is built in as well.
///
/// # Errors
/// It is not built in.
pub fn beside(written: &Path) -> Result<FoundFile, ScenarioError> {
    let shipped = Shipped::named(&without_ending(written));
    shipped.map(FoundFile::from).ok_or_else(|| absent(FileKind::Scenario, written, written))
}

/// A notice that names the replacement, if `written` is the name of a scenario that only earlier releases have.
pub fn replacement(written: &Path) -> Option<String> {
    let name = written.to_str()?;
    let name = name.strip_suffix(".ron").unwrap_or(name);
    let (former, current) = REPLACED.iter().find(|(former, _)| *former == name)?;
    Some(format!("the scenario `{former}` was replaced by `{current}`"))
}

/// A notice if `written` is taken as a path although a built-in file has that name.
pub fn shadowed(kind: FileKind, written: &Path) -> Option<String> {
    shadowed_from(Path::new(""), kind, written)
}

/// As [`shadowed`]; paths start from `folder`.
pub fn shadowed_from(folder: &Path, kind: FileKind, written: &Path) -> Option<String> {
    let shipped = kind.written(written)?;
    let path = file(&folder.join(written))?;
    let (path, kind, name) = (path.display(), kind.word(), shipped.name);
    Some(format!("the file `{path}` is used, not the {kind} `{name}` that comes with lightcone"))
}

/// The file that a path refers to, with an extension added if it has none. Pipes and devices count as files.
fn file(path: &Path) -> Option<PathBuf> {
    let is_file = |path: &Path| path.exists() && !path.is_dir();
    if is_file(path) {
        return Some(path.to_owned());
    }
    let name = path.file_name()?;
    let ended = |ending: &str| {
        let mut name = name.to_owned();
        name.push(".");
        name.push(ending);
        path.with_file_name(name)
    };
    ENDINGS.into_iter().map(ended).find(|path| is_file(path))
}

/// The error if neither a file nor a name matches.
fn absent(kind: FileKind, path: &Path, written: &Path) -> ScenarioError {
    let place = SourceLocation::whole(path.display().to_string());
    let word = kind.word();
    let is_name = written.components().count() == 1;
    let problem = match is_name {
        true => format!("there is no such file, and no {word} of that name comes with lightcone"),
        false => "there is no such file".to_owned(),
    };
    let error = ScenarioError::new(place, "", problem);
    let stem = without_ending(path);
    if let Some(notice) = replacement(written).filter(|_| kind == FileKind::Scenario) {
        return error.help(notice);
    }
    let other = if kind == FileKind::Sweep { FileKind::Scenario } else { FileKind::Sweep };
    if other.named(&stem).is_some() {
        let verb = if other == FileKind::Sweep { "sweep run" } else { "run" };
        return error.help(format!("it is a {}: `lightcone {verb} {stem}`", other.word()));
    }
    // Built-in ones are listed by name, files by path.
    let mut known: Vec<(String, String)> =
        kind.shipped().iter().map(|shipped| (shipped.name.to_owned(), shipped.name.to_owned())).collect();
    let folder = path.parent().unwrap_or(Path::new(""));
    let shown = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    let entries = std::fs::read_dir(shown).into_iter().flatten().flatten().take(SEARCHED_MAX);
    let mut files: Vec<PathBuf> = entries.map(|entry| folder.join(entry.file_name())).collect();
    files.retain(|file| file.extension().and_then(OsStr::to_str).is_some_and(|e| ENDINGS.contains(&e)));
    files.cold_sort();
    known.extend(files.iter().map(|file| (without_ending(file), file.display().to_string())));
    let names: Vec<String> = known.iter().map(|(name, _)| name.clone()).collect();
    let meant = closest(&stem, &names).and_then(|name| known.into_iter().find(|(known, _)| *known == name));
    error
        .suggest(meant.map(|(_, shown)| shown))
        .help("`lightcone list --all` shows the scenarios and sweeps that come with it")
}

/// A file's name without a scenario extension.
fn without_ending(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let cut = ENDINGS.iter().find_map(|ending| name.strip_suffix(ending)?.strip_suffix('.'));
    cut.unwrap_or(&name).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn everything_that_comes_with_the_program_asks_a_question_of_one_line() {
        assert!(SCENARIOS.len() >= 18 && SWEEPS.len() >= 4);
        for shipped in SCENARIOS.iter().chain(SWEEPS) {
            let question = shipped.question().unwrap_or_else(|| panic!("{} asks nothing", shipped.name));
            assert!(question.ends_with('?') && !question.contains('\n'), "{}: {question}", shipped.name);
        }
        let cores = FileKind::Sweep.named("cores-x-bandwidth").and_then(Shipped::question).expect("it asks");
        assert!(
            cores.ends_with("only its network matters, and how does that move with bandwidth?"),
            "{cores}"
        );
    }

    #[test]
    fn the_tables_of_names_agree_with_what_is_shipped() {
        assert_eq!(SCENARIOS.iter().chain(SWEEPS).filter(|file| file.is_featured()).count(), FEATURED.len());
        assert!(Category::LEADING.iter().all(|name| FEATURED.contains(name)));
        for (former, current) in REPLACED {
            assert!(Shipped::named(former).is_none() && Shipped::named(current).is_some(), "{former}");
        }
    }

    #[test]
    fn a_name_stands_for_what_comes_with_the_program_with_or_without_its_ending() {
        let folder = tempfile::tempdir().expect("a folder");
        let look_up = |kind, written: &str| find_from(folder.path(), kind, Path::new(written));
        for written in ["quickstart", "quickstart.ron"] {
            let file = look_up(FileKind::Scenario, written).expect("it is shipped");
            assert!(file.is_shipped && file.path == Path::new("quickstart"), "{file:?}");
        }
        assert!(look_up(FileKind::Sweep, "mesh-degree").expect("it is shipped").text.contains("axes"));
        for written in ["quickstart.json", "./quickstart", "Quickstart", "", "quickstart.ron.ron"] {
            assert!(look_up(FileKind::Scenario, written).is_err(), "{written}");
        }
    }

    #[test]
    fn a_shipped_sweep_finds_its_scenario_wherever_it_is_loaded() {
        for sweep in SWEEPS {
            let spec = sweep.text.lines().find_map(|line| line.trim().strip_prefix("scenario: \"../"));
            let written =
                spec.and_then(|rest| rest.strip_suffix("\",")).expect("a scenario in the folder above");
            assert!(beside(Path::new(written)).expect("it is shipped").is_shipped);
        }
    }

    #[test]
    fn a_file_wins_over_a_shipped_name_and_a_folder_does_not() {
        let folder = tempfile::tempdir().expect("a folder");
        let look_up =
            |written: &str| find_from(folder.path(), FileKind::Scenario, Path::new(written)).expect("there");
        std::fs::create_dir(folder.path().join("quickstart")).expect("made");
        assert!(look_up("quickstart").is_shipped);
        std::fs::write(folder.path().join("quickstart.ron"), "mine").expect("written");
        assert_eq!((look_up("quickstart").text.as_str(), look_up("quickstart").is_shipped), ("mine", false));
        std::fs::write(folder.path().join("other.json"), "{}").expect("written");
        assert_eq!(look_up("other").path, folder.path().join("other.json"));
    }

    #[test]
    fn a_name_that_is_none_is_one_message_with_what_was_meant() {
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join("my chain.ron"), "()").expect("written");
        let refused = |kind, written: &str| {
            find_from(folder.path(), kind, Path::new(written)).expect_err("absent").to_string()
        };
        for written in ["quikstart", "quickstrat.ron", "scenarios/quickstart.ron"] {
            let message = refused(FileKind::Scenario, written);
            assert!(message.contains("there is no such file"), "{message}");
            assert!(message.contains("did you mean `quickstart`?"), "{message}");
        }
        let typo_message = refused(FileKind::Scenario, "my chian.ron");
        assert!(
            typo_message.contains("did you mean `") && typo_message.contains("my chain.ron`?"),
            "{typo_message}"
        );
        assert!(refused(FileKind::Scenario, "mesh-degree").contains("`lightcone sweep run mesh-degree`"));
        assert!(
            refused(FileKind::Sweep, "quickstart").contains("it is a scenario: `lightcone run quickstart`")
        );
        assert!(!refused(FileKind::Scenario, "zzz").contains("did you mean"));
    }
}
