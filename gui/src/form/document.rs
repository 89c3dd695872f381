//! The open scenario as text: the editor's version, the saved one and the running one.
//!
//! All unsaved work is in the text: an intervention made in the GUI is added to it at once, and
//! removed when it is undone. So saving only writes the text, and a crash loses nothing but
//! the text.

use sim_core::Model;
use sim_core::live::change::Intervention;
use sim_scenario::save;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A text that runs.
struct Run {
    /// Number of the opened simulation.
    generation: u64,
    /// The model at the start, with its initial interventions.
    model: Arc<Model>,
    /// The text it was started from.
    original: String,
    /// The same with the interventions as they are now.
    text: String,
    /// The interventions that are in `text`.
    list: Arc<Vec<Intervention>>,
    /// How `interventions` was written in the document's text when it was last written there.
    written: Option<String>,
}

/// The scenario that is open.
pub struct Document {
    /// Its path; `None` until it is saved.
    pub path: Option<PathBuf>,
    name: String,
    text: String,
    saved: String,
    run: Option<Run>,
    number: u64,
    version: u64,
    apart: bool,
}

impl Document {
    /// A text without a file, called `name`; shipped texts are not unsaved work.
    pub fn new(name: &str, text: &str) -> Self {
        Self {
            path: None,
            name: name.to_owned(),
            text: text.to_owned(),
            saved: text.to_owned(),
            run: None,
            number: 0,
            version: 0,
            apart: false,
        }
    }

    /// Replaces the document. The simulation continues, detached until the text is run.
    pub fn replace(&mut self, path: Option<PathBuf>, name: &str, text: String, saved: String) {
        let number = self.number + 1;
        let version = self.version + 1;
        *self = Self { path, text, saved, number, version, ..Self::new(name, "") };
    }

    /// Its display name.
    pub fn name(&self) -> String {
        let file = self.path.as_deref().and_then(Path::file_name);
        file.map_or_else(|| self.name.clone(), |f| f.to_string_lossy().into_owned())
    }

    /// The path that messages, and files named in the text, refer to.
    pub fn reference(&self) -> PathBuf {
        self.path.clone().unwrap_or_else(|| PathBuf::from(format!("{}.ron", self.name)))
    }

    /// The text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Replaces the text by an edited one.
    pub fn set_text(&mut self, text: String) {
        self.text = text;
        self.version += 1;
        self.note_lists();
    }

    /// Whether the list in the text is still the one that was written there.
    fn note_lists(&mut self) {
        self.apart = self.run.as_ref().is_some_and(|run| written(&self.text) != run.written);
    }

    /// Counts documents.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Counts changes of the text.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Whether there are unsaved changes.
    pub fn is_dirty(&self) -> bool {
        self.text != self.saved
    }

    /// The last known text on disk, or the initial text if there is no file.
    pub fn saved(&self) -> &str {
        &self.saved
    }

    /// `text` is on disk now, at `path`.
    pub fn is_saved(&mut self, path: PathBuf, text: String) {
        self.path = Some(path);
        self.saved = text;
    }

    /// The text is not unsaved work: it has been downloaded, which is how a browser saves, or it is a cell of a shipped scenario.
    pub fn counts_as_saved(&mut self) {
        self.saved.clone_from(&self.text);
    }

    /// Its last saved text was this one.
    #[cfg(target_family = "wasm")]
    pub fn was_saved_as(&mut self, text: &str) {
        text.clone_into(&mut self.saved);
    }

    /// `text`, a text of this document, was started as simulation `generation`.
    pub fn runs(&mut self, generation: u64, model: Arc<Model>, text: String) {
        let list = Arc::new(model.interventions.clone());
        let written = written(&text);
        self.run = Some(Run { generation, model, original: text.clone(), text, list, written });
        self.note_lists();
    }

    /// Detaches the text if the running simulation `generation` was started from something else.
    pub fn runs_only_in(&mut self, generation: u64) {
        self.run.take_if(|run| run.generation != generation);
    }

    /// Whether exactly this text is running.
    pub fn is_running(&self) -> bool {
        self.run.as_ref().is_some_and(|run| run.text == self.text)
    }

    /// Whether an earlier version of this text is running.
    pub fn has_run(&self) -> bool {
        self.run.is_some()
    }

    /// The text that runs, interventions included.
    pub fn running_text(&self) -> Option<&str> {
        self.run.as_ref().map(|run| run.text.as_str())
    }

    /// Interventions were made that are not in the text, because its list was edited by hand or because it is
    /// not in a form they can be written into.
    pub fn is_apart(&self) -> bool {
        let run = self.run.as_ref();
        self.apart && run.is_some_and(|run| *run.list != run.model.interventions)
    }

    /// Writes `list`, the current interventions of simulation `generation`, into the text.
    pub fn follow(&mut self, generation: u64, list: &Arc<Vec<Intervention>>) {
        let Some(run) = self.run.as_mut().filter(|run| run.generation == generation) else { return };
        if Arc::ptr_eq(&run.list, list) {
            return;
        }
        let changed = run.list != *list;
        run.list = Arc::clone(list);
        if !changed {
            return;
        }
        let (same, is_original) = (run.text == self.text, run.model.interventions == **list);
        let model = Model { interventions: list.to_vec(), ..(*run.model).clone() };
        let text =
            if is_original { Some(run.original.clone()) } else { with_interventions(&run.original, &model) };
        let Some(text) = text else {
            self.apart = true;
            return;
        };
        run.text = text;
        if same {
            self.text.clone_from(&run.text);
        } else if written(&self.text) == run.written
            && let Some(text) = with_interventions(&self.text, &model)
        {
            self.text = text;
        } else {
            self.apart = true;
            return;
        }
        run.written = written(&self.text);
        self.version += 1;
    }
}

/// The text with the model's interventions, which turn a forecast into a full run.
fn with_interventions(text: &str, model: &Model) -> Option<String> {
    let text = save::with_interventions(text, model)?;
    if model.run.is_forecast { super::text::set(&text, "run.forecast", "false").ok() } else { Some(text) }
}

/// How `interventions` is written in a text.
fn written(text: &str) -> Option<String> {
    save::interventions_at(text).map(|range| text[range].to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_core::live::change::Change;
    use sim_core::{Changes, Library, Scenario};

    const TEXT: &str = "// Mine.\n(version: 1, nodes: (count: 40), seed: 5)\n";

    fn model(text: &str) -> Arc<Model> {
        let read = Scenario::parse(text, Path::new("a.ron"), &Library::default(), &Changes::default());
        Arc::new(read.expect("a scenario").base)
    }

    fn made(at_ns: u64, cores: u32) -> Intervention {
        Intervention { at_ns, change: Change::Cores { cores } }
    }

    fn running() -> Document {
        let mut document = Document::new("a", TEXT);
        document.runs(1, model(TEXT), TEXT.to_owned());
        document
    }

    #[test]
    fn what_is_changed_in_the_window_is_in_the_text_until_it_is_taken_back() {
        let mut document = running();
        assert!(document.is_running() && !document.is_dirty());
        document.follow(1, &Arc::new(vec![made(7, 2)]));
        assert!(document.is_running() && document.is_dirty());
        assert_eq!(model(document.text()).interventions, [made(7, 2)]);
        assert!(document.text().starts_with("// Mine.\n(version: 1, nodes: (count: 40), seed: 5,"));
        document.follow(1, &Arc::default());
        assert_eq!(document.text(), TEXT);
        assert!(document.is_running() && !document.is_dirty());
    }

    #[test]
    fn an_intervention_turns_a_forecast_into_a_full_run_until_it_is_undone() {
        let text = r#"(version: 2, run: (forecast: true), economy: (demand: (rate: "10 tx/s")), rollups: [Fleet(count: 2)])"#;
        let mut document = Document::new("a", text);
        document.runs(1, model(text), text.to_owned());
        document.follow(1, &Arc::new(vec![made(7, 2)]));
        let changed = model(document.text());
        assert_eq!((changed.run.is_forecast, changed.interventions.len()), (false, 1));
        document.follow(1, &Arc::default());
        assert_eq!(document.text(), text);
    }

    #[test]
    fn an_edited_text_takes_interventions_in_unless_its_own_list_was_edited() {
        let mut document = running();
        document.set_text(TEXT.replace("40", "50"));
        assert!(!document.is_running());
        document.follow(1, &Arc::new(vec![made(7, 2)]));
        let read = model(document.text());
        assert_eq!((read.nodes.count, read.interventions.clone()), (50, vec![made(7, 2)]));
        assert!(!document.is_apart());
        // The text that runs has them without the edit.
        assert_eq!(model(document.running_text().expect("it runs")).nodes.count, 40);
        document.set_text(document.text().replace("Cores(2)", "Cores(4)"));
        let by_hand = document.text().to_owned();
        document.follow(1, &Arc::new(vec![made(7, 2), made(9, 1)]));
        assert_eq!(document.text(), by_hand);
        assert!(document.is_apart());
    }

    #[test]
    fn interventions_of_another_simulation_do_not_get_into_the_text() {
        let mut document = running();
        document.follow(2, &Arc::new(vec![made(7, 2)]));
        assert_eq!(document.text(), TEXT);
        document.runs_only_in(1);
        assert!(document.is_running());
        document.runs_only_in(2);
        assert!(!document.has_run());
        document.replace(None, "b", "(broken".to_owned(), String::new());
        document.follow(1, &Arc::new(vec![made(7, 2)]));
        assert_eq!((document.text(), document.is_dirty()), ("(broken", true));
    }
}
