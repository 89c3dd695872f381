//! The scenario as a form: rows generated from the schema, and edits that go into the text.
//!
//! - `schema`: the shape of every key. `rows`: the shapes with a scenario's values.
//! - `arms`: the arms as they are typed. `document`: the text; interventions get into it as they are made.
//! - `value`: values as they are typed and shown. `text`: edits of a scenario's text that keep its comments.
//!
//! Must never be true: that the form holds a value which is not in the text without marking it as a draft, or that an edit
//! leaves a text which cannot be read.

pub mod arms;
pub mod document;
pub mod rows;
pub mod schema;
pub mod text;
pub mod value;

use arms::Arm;
use document::Document;
use rows::Row;
use sim_model::keys::tree::Node;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

/// What has been typed into a field and is not in the text yet.
struct Draft {
    row: Row,
    typed: String,
    /// Why it cannot be written.
    problem: Option<String>,
}

/// A change to a row that needs no typing.
pub enum Edit {
    /// Writes a value in RON.
    Set(String),
    /// Removes the key from the text.
    Remove,
    /// Adds an item to a list.
    Append,
}

/// The id of the question's field.
pub const QUESTION: &str = "Question";

/// The text before and after an edit.
type Step = [String; 2];

/// The form of the open scenario.
#[derive(Default)]
pub struct Form {
    /// The document's number and version, and its rows or why it has none.
    read: Option<((u64, u64), Rows)>,
    /// The values of the resolved scenario, and whether the rows have yet to follow them.
    in_effect: Option<Node>,
    is_behind: bool,
    /// By [`Row::id`].
    drafts: BTreeMap<String, Draft>,
    /// The arms of the text, and by position those that have been typed since.
    arms: Vec<Arm>,
    arm_drafts: BTreeMap<usize, Arm>,
    /// The question, while it is being typed.
    pub question: Option<String>,
    done: Vec<Step>,
    undone: Vec<Step>,
}

/// The top-level rows, or why the text cannot be read.
pub type Rows = Result<Arc<[Row]>, String>;

impl Form {
    /// Notes the values of the resolved scenario, which take the place of a preset's that follow other keys.
    pub fn follow(&mut self, in_effect: Option<&Node>) {
        if self.in_effect.as_ref() != in_effect {
            (self.in_effect, self.is_behind) = (in_effect.cloned(), true);
        }
    }

    /// The rows of the document as it is now.
    pub fn rows(&mut self, document: &Document) -> Rows {
        let now = (document.number(), document.version());
        match &self.read {
            Some((revision, rows)) if *revision == now && !self.is_behind => return rows.clone(),
            Some((revision, _)) if revision.0 != now.0 => *self = Self::default(),
            _ => {}
        }
        self.is_behind = false;
        let rows: Rows = rows::of(document.text()).map(|mut rows| {
            if let Some(in_effect) = &self.in_effect {
                rows::follow(&mut rows, in_effect);
            }
            Arc::from(rows)
        });
        // A draft whose row has gone could be neither seen nor corrected.
        if let Ok(rows) = &rows {
            self.drafts.retain(|id, _| rows::all(rows).iter().any(|row| row.id() == *id));
        }
        let (before, arms) = (self.arms.len(), arms::of(document.text()));
        // The drafts of new arms stay behind the arms that the text has gained.
        let moved = |(at, arm): (usize, Arm)| {
            (if at < before { at } else { at + arms.len().saturating_sub(before) }, arm)
        };
        self.arm_drafts = std::mem::take(&mut self.arm_drafts).into_iter().map(moved).collect();
        (self.read, self.arms) = (Some((now, rows.clone())), arms);
        rows
    }

    /// What a row's field shows.
    pub fn shown(&self, row: &Row) -> String {
        self.drafts.get(&row.id()).map_or_else(|| row.shown(), |draft| draft.typed.clone())
    }

    /// Notes what has been typed into a row.
    pub fn type_into(&mut self, row: &Row, typed: String) {
        let problem = if typed.trim().is_empty() { None } else { row.ron(&typed).err() };
        self.drafts.insert(row.id(), Draft { row: row.clone(), typed, problem });
    }

    /// Forgets what has been typed into a row.
    pub fn discard(&mut self, row: &Row) {
        self.drafts.remove(&row.id());
    }

    /// The rows whose drafts cannot be written, each with the reason.
    pub fn refused(&self) -> impl Iterator<Item = (&Row, &str)> {
        self.drafts.values().filter_map(|draft| Some((&draft.row, draft.problem.as_deref()?)))
    }

    /// The id of an arm's draft.
    pub fn arm_id(at: usize) -> String {
        format!("arm {}", at + 1)
    }

    /// The arms as they are typed, each with why it cannot be written.
    pub fn arms(&self) -> Vec<(Arm, Option<String>)> {
        let mut all: BTreeMap<usize, &Arm> = self.arms.iter().enumerate().collect();
        all.extend(self.arm_drafts.iter().map(|(at, arm)| (*at, arm)));
        all.into_iter()
            .map(|(at, arm)| (arm.clone(), self.arm_drafts.get(&at).and_then(|draft| draft.ron().err())))
            .collect()
    }

    /// Notes what has been typed into an arm, or a new one after the last.
    pub fn type_arm(&mut self, at: usize, arm: Arm) {
        self.arm_drafts.insert(at, arm);
    }

    /// Takes an arm out of the text and the drafts.
    ///
    /// # Errors
    /// Why the text is unchanged.
    pub fn remove_arm(&mut self, document: &mut Document, at: usize) -> Result<(), String> {
        self.write(document, text::remove(document.text(), &format!("compare.{at}"))?);
        let others = std::mem::take(&mut self.arm_drafts).into_iter().filter(|(index, _)| *index != at);
        self.arm_drafts = others.map(|(index, arm)| (index - usize::from(index > at), arm)).collect();
        Ok(())
    }

    /// The id of something that has been typed and cannot be written.
    pub fn unfinished(&self) -> Option<String> {
        self.refused()
            .map(|(row, _)| row.id())
            .chain(self.arm_drafts.keys().map(|at| Self::arm_id(*at)))
            .next()
    }

    fn commit_arms(&mut self, document: &mut Document, except: Option<&str>) {
        for (at, arm) in self.arm_drafts.clone() {
            let written = arm.ron().and_then(|ron| match at.cmp(&self.arms.len()) {
                Ordering::Less => text::set(document.text(), &format!("compare.{at}"), &ron),
                Ordering::Equal => text::append(document.text(), "compare", &ron),
                Ordering::Greater => Err("the arm before it is unfinished".to_owned()),
            });
            if let Some(after) = written.ok().filter(|_| except != Some(&Self::arm_id(at))) {
                self.write(document, after);
                self.arm_drafts.remove(&at);
            }
        }
    }

    /// Replaces the text, in a step that can be undone.
    fn write(&mut self, document: &mut Document, after: String) {
        if after != document.text() {
            self.arms = arms::of(&after);
            let before = document.text().to_owned();
            document.set_text(after);
            self.note_step(before, document);
        }
    }

    /// Lets the edit that led from `before` to the document's text be undone.
    pub fn note_step(&mut self, before: String, document: &Document) {
        self.done.push([before, document.text().to_owned()]);
        self.undone.clear();
    }

    /// Writes the drafts into the text, except that of the row being typed into. Those that cannot be written stay.
    pub fn commit(&mut self, document: &mut Document, except: Option<&str>) {
        if self.read.as_ref().is_none_or(|(revision, _)| revision.0 != document.number()) {
            return;
        }
        self.commit_arms(document, except);
        if let Some(question) = self.question.take_if(|_| except != Some(QUESTION)) {
            self.write(document, text::with_question(document.text(), &question));
        }
        for (id, mut draft) in std::mem::take(&mut self.drafts) {
            if draft.problem.is_none() && Some(id.as_str()) != except {
                let edit = match draft.typed.trim() {
                    same if same == draft.row.shown() => continue,
                    "" => Ok(Edit::Remove),
                    typed => draft.row.ron(typed).map(Edit::Set),
                };
                draft.problem = edit.and_then(|edit| self.edit(document, &draft.row, edit)).err();
                if draft.problem.is_none() {
                    continue;
                }
            }
            self.drafts.insert(id, draft);
        }
    }

    /// Changes a row in the text.
    ///
    /// # Errors
    /// Why the text is unchanged.
    pub fn edit(&mut self, document: &mut Document, row: &Row, edit: Edit) -> Result<(), String> {
        let before = document.text().to_owned();
        let after = match edit {
            Edit::Set(ron) => text::set(&before, &row.path, &ron)?,
            Edit::Remove => text::remove(&before, &row.path)?,
            // Fleets without a name are called after their preset, and no two may have the same.
            Edit::Append if row.path == "rollups" && !row.children.is_empty() => {
                let mut names = (row.children.len() + 1..).map(|number| format!("\"rollup-{number}\""));
                let name = names.find(|name| !before.contains(name)).expect("the text is finite");
                text::append(&before, &row.path, &format!("Fleet(name: {name})"))?
            }
            Edit::Append => text::append(&before, &row.path, &row.blank_item())?,
        };
        self.discard(row);
        self.write(document, after);
        Ok(())
    }

    /// Whether the last edit can be undone, and whether the last undone one can be redone. Neither may overwrite what has been
    /// written in the editor since.
    pub fn can_step(&self, document: &Document) -> (bool, bool) {
        let fits = |steps: &[Step]| steps.last().is_some_and(|[_, after]| after == document.text());
        (fits(&self.done), fits(&self.undone))
    }

    /// Undoes the last edit, or redoes the last undone one.
    pub fn step(&mut self, document: &mut Document, back: bool) {
        let (from, to) =
            if back { (&mut self.done, &mut self.undone) } else { (&mut self.undone, &mut self.done) };
        if let Some([before, after]) = from.pop_if(|[_, after]| after == document.text()) {
            document.set_text(before.clone());
            to.push([after, before]);
        }
    }
}
