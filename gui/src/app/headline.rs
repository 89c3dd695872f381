//! The status bar of the live run: the answer so far in one sentence, and below it the state of the latest blocks and the
//! bottleneck. Their details are tooltips, so its height never changes.

use super::App;
use crate::theme::{Tokens, size};
use eframe::egui::{FontId, Frame, Label, Margin, Panel, RichText, Sense, Ui, vec2};
use sim_core::live::findings::{self, Finding, Tone};
use sim_core::live::format;

/// The height of the bar, and of its sentence, points.
const HEIGHT: f32 = 48.0;
const SENTENCE: f32 = 24.0;

impl App {
    pub(super) fn headline(&mut self, ui: &mut Ui, tokens: &Tokens) {
        let varied = self.files.variation().filter(|_| self.files.document.has_run());
        let sentence = findings::sentence(&self.session, varied.and_then(|varied| varied.former.as_deref()));
        let mut findings = findings::findings(&self.session);
        let frame = Frame::new().fill(tokens.window).inner_margin(Margin::symmetric(12, 0));
        Panel::top("headline").exact_size(HEIGHT).frame(frame).show_separator_line(false).show(ui, |ui| {
            ui.spacing_mut().item_spacing = vec2(6.0, 0.0);
            ui.spacing_mut().interact_size.y = 16.0;
            let [lead, details] =
                sentence.clone().unwrap_or_else(|| [findings[0].headline.clone(), findings[0].text.clone()]);
            let lead = format::prose(&format::line(&lead, 600));
            let width =
                ui.painter().layout_no_wrap(lead.clone(), FontId::proportional(16.0), tokens.ink).size().x;
            let text = RichText::new(lead).size(if width > ui.available_width() { 12.5 } else { 16.0 });
            ui.horizontal(|ui| {
                ui.set_height(SENTENCE);
                ui.add(Label::new(text.color(tokens.ink)).truncate()).on_hover_text(format::advice(&details));
                if sentence.is_some() && self.session.comparison.is_none() {
                    let note = Label::new(RichText::new("one seed").size(size::SMALL).color(tokens.faint));
                    ui.add(note.truncate())
                        .on_hover_text("A live run has one seed. An answer is the mean over all seeds.");
                }
            });
            ui.horizontal(|ui| {
                if sentence.is_none() {
                    let text = RichText::new(format::advice(&format::line(&details, 600)));
                    ui.add(Label::new(text.size(size::SMALL).color(tokens.faint)).truncate());
                    return;
                }
                findings.extend(findings::bottleneck(&self.session));
                if findings.iter().filter(|finding| show(ui, tokens, finding)).count() > 0 {
                    self.reveal("health");
                }
                if let Some(whole) = self.session.whole() {
                    let text = RichText::new(&whole.summary.answer.model_error).size(size::SMALL);
                    ui.add(Label::new(text.color(tokens.faint)).truncate());
                }
            });
        });
    }
}

/// Draws a finding on one line, and returns whether it was clicked.
fn show(ui: &mut Ui, tokens: &Tokens, finding: &Finding) -> bool {
    let colour = match finding.tone {
        Tone::Faint => tokens.faint,
        Tone::Good => tokens.good,
        Tone::Warning => tokens.warning,
        Tone::Error => tokens.error,
        Tone::Cause(kind) => tokens.cause_kind(kind),
        Tone::Resource(resource) => tokens.resource(resource),
    };
    let (mark, _) = ui.allocate_exact_size(vec2(9.0, 9.0), Sense::hover());
    ui.painter().rect_filled(mark, 2, colour);
    let ink = if finding.tone == Tone::Error { colour } else { tokens.ink };
    let label = Label::new(RichText::new(&finding.headline).size(12.5).color(ink)).sense(Sense::click());
    let response = ui.add(label.truncate()).on_hover_text(format::advice(&finding.text));
    ui.add(Label::new(RichText::new(&finding.when).size(size::SMALL).color(tokens.faint)).truncate());
    ui.add_space(12.0);
    response.clicked()
}
