//! The status line at the bottom of the window: the latest notice, and the run's digest.

use super::App;
use crate::command::Page;
use crate::theme::{Tokens, size};
use eframe::egui::{Align, Frame, Layout, Margin, Panel, RichText, Ui};
use sim_core::live::format;

/// Height of the line.
const HEIGHT: f32 = 24.0;

impl App {
    /// Draws it.
    pub(super) fn status_line(&mut self, ui: &mut Ui, tokens: &Tokens) {
        let frame = Frame::new().fill(tokens.panel).inner_margin(Margin::symmetric(14, 2));
        let panel = Panel::bottom("status").exact_size(HEIGHT).frame(frame).show_separator_line(false);
        panel.show(ui, |ui| {
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                if self.pages.shown == Page::Live {
                    self.digest(ui, tokens);
                }
                let experiment = self.pages.experiments.iter().find(|experiment| experiment.is_running());
                let busy =
                    self.results.busy().map(|(what, _)| what).filter(|_| self.pages.shown != Page::Results);
                if let Some(what) =
                    busy.or_else(|| experiment.map(|experiment| format!("{} is running", experiment.title)))
                {
                    ui.label(RichText::new(what).size(size::SMALL).color(tokens.accent));
                }
                ui.with_layout(Layout::left_to_right(Align::Center), |ui| self.notices.line(ui, tokens));
            });
        });
    }

    /// The run's digest once it is over, before that its state hash; and whether a replay matched.
    fn digest(&self, ui: &mut Ui, tokens: &Tokens) {
        let frame = &self.session.frame;
        let (name, digest, meaning) = match self.session.digests().first() {
            Some(digest) => ("digest", digest.clone(), "Digest of the run, as printed on the command line"),
            None => {
                let state = frame.snapshot.digest.to_string();
                (
                    "digest so far",
                    state,
                    "Hash of all nodes' histories so far; the final digest appears when the run ends",
                )
            }
        };
        let short = &digest[..digest.len().min(12)];
        let text = RichText::new(format!("{name} {short}")).monospace().size(size::SMALL).color(tokens.faint);
        ui.label(text).on_hover_text(format!("{meaning}: {digest}"));
        if let Some((at_ns, equal)) = frame.verified {
            let (text, colour) =
                if equal { ("replay equal", tokens.good) } else { ("replay differs", tokens.error) };
            let at = format::clock(at_ns);
            ui.label(RichText::new(text).size(size::SMALL).color(colour))
                .on_hover_text(format!("The digest at {at} was compared with the original run's"));
        }
    }
}
