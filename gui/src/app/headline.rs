//! What limits the chain and what is wrong with it: over its latest blocks, and beside that over the whole run, in the
//! report's words.

use super::App;
use crate::format::{self, capital};
use crate::session::health::{Health, RECENT};
use crate::theme::{Tokens, size};
use eframe::egui::text::LayoutJob;
use eframe::egui::{
    Align, Color32, FontId, Frame, Label, Layout, Margin, Panel, RichText, Role, Sense, Ui, WidgetInfo, vec2,
};
use sim_core::observe::measure::ArmSummary;
use sim_core::observe::{metrics, saturation};
use sim_core::simulation::snapshot::Standing;

/// Height of the bar.
const HEIGHT: f32 = 80.0;
/// The share of the bar that the whole run takes, whose answer is the longer one.
const WHOLE: f32 = 0.6;

/// One of the two.
struct Words {
    colour: Color32,
    /// Of when.
    when: String,
    headline: String,
    text: String,
}

impl App {
    pub(super) fn headline(&mut self, ui: &mut Ui, tokens: &Tokens) {
        let frame =
            Frame::new().fill(tokens.window).inner_margin(Margin { left: 12, right: 12, top: 0, bottom: 4 });
        let panel = Panel::top("headline").exact_size(HEIGHT).frame(frame).show_separator_line(false);
        let (now, whole) = (self.now(tokens), self.whole(tokens));
        panel.show(ui, |ui| {
            let wide = ui.available_width();
            ui.with_layout(Layout::left_to_right(Align::Min), |ui| {
                let share = if whole.is_some() { 1.0 - WHOLE } else { 1.0 };
                for (words, share) in [(Some(now), share), (whole, WHOLE)] {
                    let Some(words) = words else { continue };
                    let room = vec2(wide * share - 8.0, HEIGHT - 6.0);
                    ui.allocate_ui_with_layout(room, Layout::left_to_right(Align::Min), |ui| {
                        ui.set_max_width(room.x);
                        if said(ui, tokens, &words) {
                            self.reveal("health");
                        }
                    });
                }
            });
        });
    }

    /// The latest blocks: what is wrong, or else the largest part of their delay.
    fn now(&self, tokens: &Tokens) -> Words {
        let (session, terms) = (&self.session, self.session.terms());
        let words = |colour: Color32, headline: &str, text: String| Words {
            colour,
            when: format!("last {RECENT} {}s", terms.step),
            headline: headline.to_owned(),
            text,
        };
        if let Some(reason) = &session.failed {
            return Words {
                when: String::new(),
                ..words(tokens.error, "This run has stopped", reason.clone())
            };
        }
        if session.plan().is_some_and(|plan| !plan.rollups.is_empty()) {
            return self.rollups(tokens);
        }
        let ready = session.is_ready();
        if let Some(stale) = self.stale_blocks(tokens).filter(|_| ready && terms.is_mined) {
            return stale;
        }
        let health = session.health().filter(|_| ready);
        let slot_ns = session.opened.as_ref().map_or(0, |opened| opened.slot_ns);
        let mut facts = health.as_ref().map(|health| health.facts(slot_ns)).unwrap_or_default();
        let wrong = health.as_ref().and_then(Health::headline);
        match (session.verdict().filter(|_| ready), wrong) {
            (found, Some(wrong)) => {
                let limit = found.map(|v| format!("{}: {}", v.headline(), v.explanation(terms)));
                let text = format!("{}. {}", capital(&facts.join("; ")), limit.unwrap_or_default());
                words(tokens.error, wrong, text)
            }
            (Some(found), None) => {
                facts.iter_mut().for_each(|fact| *fact = format!("{}. ", capital(fact)));
                let text = format!("{}{}", facts.concat(), found.explanation(terms));
                words(tokens.resource(found.resource), &found.headline(), text)
            }
            (None, None) => {
                let what = session.frame.busy.as_ref().map_or("No block has been executed yet", |b| b.what);
                let text = format!("Appears once two thirds of the {} have executed a block.", terms.weight);
                Words { when: String::new(), ..words(tokens.faint, what, text) }
            }
        }
    }

    /// What a mined chain loses to forks, before the largest part of its delay; `None` until a block has won or lost.
    fn stale_blocks(&self, tokens: &Tokens) -> Option<Words> {
        let blocks = &self.session.snapshot().blocks;
        let count =
            |standing| blocks.iter().filter(|own| own.measured && own.standing == standing).count() as u64;
        let (stale, canonical) = (count(Standing::Stale), count(Standing::Canonical));
        let delay = self.session.verdict().filter(|_| stale + canonical > 0)?;
        Some(Words {
            colour: if stale > 0 { tokens.warning } else { tokens.good },
            when: "since the warm-up".to_owned(),
            headline: format!("Stale blocks: {stale} of {}", format::count(stale + canonical)),
            text: format!("{}, {}", delay.headline(), delay.explanation(self.session.terms())),
        })
    }

    /// Which resource of the rollups is saturated so far.
    fn rollups(&self, tokens: &Tokens) -> Words {
        let whole = self.session.whole().filter(|whole| whole.answer.is_some());
        let when = "rollups, so far".to_owned();
        let Some(run) = whole.and_then(|whole| whole.runs.get(self.session.lane())) else {
            let text = "Appears three slots after the first measured L1 slot.".to_owned();
            return Words {
                colour: tokens.faint,
                when,
                headline: "Nothing has been measured yet".to_owned(),
                text,
            };
        };
        let (colour, headline, shown) = match saturation::of(run) {
            Some((found, shown)) => {
                (tokens.resource(found.resource()), format!("Saturated: {}", found.name()), Some(shown))
            }
            None => (tokens.faint, "No rollup resource is saturated".to_owned(), None),
        };
        let figures = shown.into_iter().chain(figures(run, ["soft_p95_ms", "rollup_served_share"]));
        let l1 =
            self.session.health().as_ref().and_then(Health::headline).map(|wrong| format!("L1: {wrong}"));
        Words { colour, when, headline, text: figures.chain(l1).collect::<Vec<_>>().join(" · ") }
    }

    /// The whole run, as its report begins; `None` until something of it was measured.
    fn whole(&self, tokens: &Tokens) -> Option<Words> {
        let whole = self.session.whole()?;
        let (answer, run) = (whole.answer.as_ref()?, whole.runs.get(self.session.lane())?);
        let mut facts = vec![format!("{}gas/s on the canonical chain", format::prefixed(run.gas_per_second))];
        if run.stale_share > 0.0 {
            facts.push(format!("{} stale blocks", format::percent(run.stale_share)));
        }
        if run.missed_votes_share >= 0.01 {
            facts.push(format!("{} of votes late or missing", format::percent(run.missed_votes_share)));
        }
        if run.rollups.is_some() {
            facts = figures(run, ["rollup_tx_per_second"]).collect();
        }
        let when = if whole.finished { "whole run, as in the report" } else { "whole run until" };
        let until = if whole.finished { String::new() } else { format!(" {}", format::clock(whole.at_ns)) };
        if let Some(found) = self.session.bottleneck() {
            return Some(Words {
                colour: found.kind().map_or(tokens.faint, |resource| tokens.resource(resource)),
                when: format!("{when}{until}; bottleneck measured by probe runs"),
                headline: found.verdict(),
                text: format!("{} · {}", found.evidence(), facts.join(" · ")),
            });
        }
        let resource = match run.rollups {
            Some(_) => saturation::of(run).map(|(found, _)| found.resource()),
            None => run.verdict.leader().map(|(resource, _)| resource),
        };
        let colour = resource.map_or(tokens.faint, |resource| tokens.resource(resource));
        Some(Words {
            colour,
            when: format!("{when}{until}"),
            headline: answer.headline.clone(),
            text: format!("{} · {}", facts.join(" · "), answer.detail),
        })
    }
}

/// Metrics of a run with their labels.
fn figures<const N: usize>(run: &ArmSummary, names: [&str; N]) -> impl Iterator<Item = String> {
    names
        .into_iter()
        .filter_map(metrics::find)
        .map(move |metric| format!("{}: {}", metric.label, metric.text(run)))
}

/// Draws one of the two; whether it was clicked.
fn said(ui: &mut Ui, tokens: &Tokens, words: &Words) -> bool {
    let (mark, _) = ui.allocate_exact_size(vec2(5.0, HEIGHT - 14.0), Sense::hover());
    ui.painter().rect_filled(mark, 2, words.colour);
    let inner = ui.vertical(|ui| {
        ui.spacing_mut().item_spacing.y = 0.0;
        let when = RichText::new(&words.when).size(10.5).color(tokens.faint);
        ui.label(when);
        let wrapped = |ui: &Ui, text: &str, size: f32, colour, rows| {
            let font = FontId::proportional(size);
            let mut job = LayoutJob::simple(format::line(text, 600), font, colour, ui.available_width());
            job.wrap.max_rows = rows;
            ui.painter().layout_job(job)
        };
        let label = |galley| Label::new(galley).show_tooltip_when_elided(false).sense(Sense::click());
        // A long answer is said in smaller letters.
        let large = Some(wrapped(ui, &words.headline, 16.0, tokens.ink, 1)).filter(|own| !own.elided);
        let headline = large.unwrap_or_else(|| wrapped(ui, &words.headline, size::BODY, tokens.ink, 2));
        let rows = 4 - headline.rows.len();
        let headline = ui.add(label(headline));
        headline.widget_info(|| WidgetInfo::labeled(Role::Label, true, &words.headline));
        let text = ui.add(label(wrapped(ui, &words.text, 12.0, tokens.faint, rows)));
        let clicked = headline.clicked() || text.clicked();
        let all = format::message(&format!("{}\n{}", words.headline, words.text));
        headline.union(text).on_hover_text(all);
        clicked
    });
    inner.inner
}
