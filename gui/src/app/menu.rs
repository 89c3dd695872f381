//! The bar at the top: menus, the open scenario, the palette's button.

use super::App;
use crate::browser;
use crate::command::{Command, Menu, Page};
use crate::files::shipped::Shipped;
use crate::theme::{Tokens, size};
use eframe::egui::text::LayoutJob;
use eframe::egui::{Button, FontId, Frame, Label, Margin, MenuBar, Panel, RichText, Sense, Ui};
use sim_core::live::format;

impl App {
    pub(super) fn menu_bar(&mut self, ui: &mut Ui, tokens: &Tokens, commands: &mut Vec<Command>) {
        let frame =
            Frame::new().fill(tokens.window).inner_margin(Margin { left: 12, right: 12, top: 6, bottom: 4 });
        Panel::top("menu").frame(frame).show_separator_line(false).show(ui, |ui| {
            MenuBar::new().ui(ui, |ui| {
                ui.label(RichText::new("Lightcone").size(16.0).color(tokens.ink).strong());
                ui.add_space(6.0);
                for menu in Menu::ALL {
                    ui.menu_button(menu.name(), |ui| self.menu(ui, menu, tokens, commands));
                }
                ui.separator();
                self.page_tabs(ui, commands);
                ui.separator();
                if self.files.document.number() > 0 || self.files.busy().is_some() {
                    self.open_file(ui, tokens, commands);
                }
                ui.with_layout(eframe::egui::Layout::right_to_left(eframe::egui::Align::Center), |ui| {
                    let theme = RichText::new(if tokens.is_dark() { "Light" } else { "Dark" })
                        .size(size::SMALL)
                        .color(tokens.faint);
                    if ui.button(theme).on_hover_text(Command::ToggleTheme.info().name).clicked() {
                        commands.push(Command::ToggleTheme);
                    }
                    let keys = Command::Palette.keys_text(ui.ctx());
                    let find = Button::new(
                        RichText::new(format!("Find a command   {keys}"))
                            .size(size::SMALL)
                            .color(tokens.faint),
                    );
                    if ui.add(find).clicked() {
                        commands.push(Command::Palette);
                    }
                });
            });
        });
    }

    fn page_tabs(&self, ui: &mut Ui, commands: &mut Vec<Command>) {
        let running = self.pages.experiments.iter().filter(|experiment| experiment.is_running()).count();
        for page in Page::ALL {
            let name = match page {
                Page::Experiments if running > 0 => format!("{} ({running} running)", page.name()),
                _ => page.name().to_owned(),
            };
            let tab = ui.selectable_label(self.pages.shown == page, name);
            if tab.on_hover_text(Command::Show(page).keys_text(ui.ctx())).clicked() {
                commands.push(Command::Show(page));
            }
        }
    }

    /// What is open, whether it is saved, and what is being read or written.
    fn open_file(&mut self, ui: &mut Ui, tokens: &Tokens, commands: &mut Vec<Command>) {
        let document = &self.files.document;
        let mark = if document.is_dirty() { "* " } else { "" };
        let name = RichText::new(format!("{mark}{}", document.name())).color(tokens.ink).strong();
        let response = ui.add(Label::new(name).sense(Sense::click()));
        let saved = match &document.path {
            Some(path) => path.display().to_string(),
            None => "not saved to a file yet".to_owned(),
        };
        let unsaved = if document.is_dirty() { "\nwith unsaved changes" } else { "" };
        if response.on_hover_text(format!("{saved}{unsaved}")).clicked() {
            commands.push(Command::Editor);
        }
        if let Some(what) = self.files.busy() {
            ui.spinner();
            ui.label(RichText::new(what).color(tokens.faint));
            if ui.small_button("Cancel").clicked() {
                commands.push(Command::Cancel);
            }
            return;
        }
        let Some(opened) = self.session.opened.as_ref().filter(|_| self.pages.shown == Page::Live) else {
            return;
        };
        let question = format::line(opened.scenario.question().unwrap_or_default(), 300);
        let (text, colour) = if document.has_run() {
            (question.clone(), tokens.faint)
        } else {
            let name = opened.scenario.path.file_stem().unwrap_or_default().to_string_lossy();
            let other = if question.is_empty() { format::name(&name) } else { question.clone() };
            (format!("is not running. This run: {other}"), tokens.warning)
        };
        // The buttons at the right keep their room. A long question takes two lines of smaller text.
        let width = (ui.available_width() - 210.0).max(40.0);
        let laid_out = |size: f32, rows: usize| {
            let mut job = LayoutJob::simple(text.clone(), FontId::proportional(size), colour, width);
            job.wrap.max_rows = rows;
            ui.painter().layout_job(job)
        };
        let galley =
            Some(laid_out(size::BODY, 1)).filter(|one| !one.elided).unwrap_or_else(|| laid_out(10.5, 2));
        ui.add(Label::new(galley).show_tooltip_when_elided(false)).on_hover_text(question);
    }

    fn menu(&mut self, ui: &mut Ui, menu: Menu, tokens: &Tokens, commands: &mut Vec<Command>) {
        ui.set_min_width(250.0);
        let listed = Command::listed(self);
        for command in Command::ALL.into_iter().filter(|c| c.info().menu == menu) {
            self.item(ui, command, tokens, commands);
            if command == Command::Open {
                for kind in [Command::OpenRecent(0), Command::OpenShipped(0)] {
                    let same = |c: &Command| std::mem::discriminant(c) == std::mem::discriminant(&kind);
                    let of_kind: Vec<Command> = listed.iter().copied().filter(same).collect();
                    ui.add_enabled_ui(!of_kind.is_empty(), |ui| {
                        ui.menu_button(kind.info().name, |ui| {
                            of_kind.iter().for_each(|c| self.item(ui, *c, tokens, commands));
                        });
                    });
                }
            }
        }
        if menu == Menu::File && browser::browser().is_none() {
            ui.separator();
            let name = "Use the system file dialogs";
            ui.checkbox(&mut self.settings.system_dialogs, name);
        }
        if menu == Menu::View {
            ui.separator();
            for (index, (_, title, mut shown)) in self.layout.list().into_iter().enumerate() {
                if ui.checkbox(&mut shown, title).clicked() {
                    commands.push(Command::TogglePanel(u8::try_from(index).unwrap_or(u8::MAX)));
                }
            }
        }
    }

    fn item(&self, ui: &mut Ui, command: Command, tokens: &Tokens, commands: &mut Vec<Command>) {
        let keys = RichText::new(command.keys_text(ui.ctx())).color(tokens.faint);
        let button = Button::new(command.title(self)).right_text(keys);
        let mut response = ui.add_enabled(command.is_enabled(self), button);
        if let Command::OpenShipped(n) = command
            && let Some(question) = Shipped::all().nth(usize::from(n)).and_then(Shipped::question)
        {
            response = response.on_hover_text(question);
        }
        if response.clicked() {
            commands.push(command);
            ui.close();
        }
    }
}
