//! Notifications. They cover nothing: errors appear in full above the transport bar, and stay until they are
//! resolved or closed; the others appear for a while on a line at the bottom of the window.

use crate::theme::{Tokens, size};
use eframe::egui::{
    Frame, Label, Margin, Panel, Popup, RichText, Role, ScrollArea, Sense, Ui, WidgetInfo, vec2,
};
use sim_core::live::format;
use std::time::Duration;
use web_time::Instant;

/// How important a notice is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grade {
    /// Something went well.
    Info,
    /// Something to check.
    Warning,
    /// Something is wrong.
    Error,
}

/// The subject of a notice; its errors are cleared when it works again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum About {
    /// Something that is not tried again.
    Other,
    /// Reading a file.
    Reading,
    /// Writing a file.
    Writing,
    /// The scenario's text.
    Scenario,
    /// The run.
    Run,
    /// A change of the running simulation.
    Change,
    /// Runs side by side.
    Comparison,
    /// Finished result folders.
    Results,
}

/// A notice.
#[derive(Clone, Debug, PartialEq)]
pub struct Notice {
    /// Its severity.
    pub grade: Grade,
    /// Its subject.
    pub about: About,
    /// What happened.
    pub text: String,
    added: Instant,
}

/// All current notices, oldest first.
#[derive(Debug, Default)]
pub struct Notices {
    list: Vec<Notice>,
}

/// How long notices other than errors stay.
const STAYS: Duration = Duration::from_secs(8);
/// More than this many are not kept.
const KEPT_MAX: usize = 20;
/// The maximum height of the errors, points.
const HEIGHT_MAX: f32 = 96.0;
/// Longest text in the line at the bottom, characters.
const LINE_MAX: usize = 300;

impl Notices {
    /// Something went well.
    pub fn info(&mut self, text: impl Into<String>) {
        self.add(Grade::Info, About::Other, &text.into());
    }

    /// Something to check.
    pub fn warning(&mut self, text: impl Into<String>) {
        self.add(Grade::Warning, About::Other, &text.into());
    }

    /// Something is wrong.
    pub fn error(&mut self, about: About, text: impl Into<String>) {
        self.add(Grade::Error, about, &text.into());
    }

    /// Clears the errors about a subject that works again.
    pub fn clear_errors(&mut self, about: About) {
        self.list.retain(|n| n.grade != Grade::Error || n.about != about);
    }

    /// Reports the outcome of writing a file.
    pub fn written(&mut self, written: Result<String, String>) {
        match written {
            Ok(what) => {
                self.clear_errors(About::Writing);
                self.info(format!("Saved {what}"));
            }
            Err(why) => self.error(About::Writing, format!("Not saved: {why}")),
        }
    }

    /// Clears the errors about what has been replaced since.
    pub fn forget_errors(&mut self) {
        self.list.retain(|n| n.grade != Grade::Error);
    }

    fn add(&mut self, grade: Grade, about: About, text: &str) {
        let text = format::message(text);
        self.list.retain(|n| n.text != text);
        self.list.push(Notice { grade, about, text, added: Instant::now() });
        let excess = self.list.len().saturating_sub(KEPT_MAX);
        self.list.drain(..excess);
    }

    /// What is shown.
    #[cfg(any(test, target_family = "wasm"))]
    pub fn list(&self) -> &[Notice] {
        &self.list
    }

    /// Expires notices other than errors.
    pub fn update(&mut self, ui: &Ui) {
        self.list.retain(|n| n.grade == Grade::Error || n.added.elapsed() < STAYS);
        if let Some(oldest) = self.list.iter().find(|n| n.grade != Grade::Error) {
            ui.ctx().request_repaint_after(STAYS.saturating_sub(oldest.added.elapsed()));
        }
    }

    /// Draws the errors in their own area above the bottom bars.
    pub fn errors(&mut self, ui: &mut Ui, tokens: &Tokens) {
        if !self.list.iter().any(|n| n.grade == Grade::Error) {
            return;
        }
        let mut closed = None;
        let frame = Frame::new().fill(tokens.raised).inner_margin(Margin::symmetric(12, 6));
        Panel::bottom("errors").frame(frame).show_separator_line(false).show(ui, |ui| {
            ScrollArea::vertical().id_salt("errors").max_height(HEIGHT_MAX).show(ui, |ui| {
                let errors = self.list.iter().enumerate().rev().filter(|(_, n)| n.grade == Grade::Error);
                for (index, notice) in errors {
                    ui.horizontal_top(|ui| {
                        if ui.small_button("Close").clicked() {
                            closed = Some(index);
                        }
                        one(ui, tokens, notice);
                    });
                }
            });
        });
        closed.into_iter().for_each(|index| _ = self.list.remove(index));
    }

    /// Draws the newest of the others on one line; a click shows all there are.
    pub fn line(&self, ui: &mut Ui, tokens: &Tokens) {
        let others = || self.list.iter().rev().filter(|n| n.grade != Grade::Error);
        let Some(newest) = others().next() else { return };
        mark(ui, tokens, newest.grade);
        let more = others().count() - 1;
        let text = format::line(&newest.text, LINE_MAX);
        let text = if more > 0 { format!("{text}   (and {more} more)") } else { text };
        let label = Label::new(RichText::new(text).size(size::SMALL).color(tokens.ink));
        let response = ui.add(label.truncate().sense(Sense::click()));
        response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &newest.text));
        Popup::menu(&response).width(560.0).show(|ui| others().for_each(|notice| one(ui, tokens, notice)));
    }
}

fn mark(ui: &mut Ui, tokens: &Tokens, grade: Grade) {
    let colour = match grade {
        Grade::Info => tokens.good,
        Grade::Warning => tokens.warning,
        Grade::Error => tokens.error,
    };
    let (mark, _) = ui.allocate_exact_size(vec2(10.0, 16.0), Sense::hover());
    ui.painter().circle_filled(mark.center(), 4.0, colour);
}

/// A notice in full.
fn one(ui: &mut Ui, tokens: &Tokens, notice: &Notice) {
    ui.horizontal_top(|ui| {
        mark(ui, tokens, notice.grade);
        let text = RichText::new(&notice.text).color(tokens.ink);
        // File excerpts mark positions by column.
        let lines = notice.text.contains('\n');
        ui.add(Label::new(if lines { text.monospace().size(11.0) } else { text.size(12.5) }).wrap());
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_go_when_what_they_are_about_works_again() {
        let mut notices = Notices::default();
        notices.error(About::Writing, "no room");
        notices.error(About::Scenario, "a slip");
        notices.written(Ok("a.svg".to_owned()));
        let left: Vec<&str> = notices.list().iter().map(|n| n.text.as_str()).collect();
        assert_eq!(left, ["a slip", "Saved a.svg"]);
        notices.clear_errors(About::Scenario);
        assert_eq!(notices.list().len(), 1);
    }
}
