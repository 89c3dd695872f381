//! The entry points of the page, which `gui/web/page.js` calls.

use crate::app::App;
use crate::browser::host::{address, announce, set_fragment};
use crate::command::Page;
use crate::experiments::Experiment;
use crate::files::Intent;
use crate::notice::About;
use eframe::egui::{Context, Ui};
use sim_core::link::Link;
use sim_scenario::reader::MAX_BYTES;
use std::cell::{OnceCell, RefCell};
use std::path::Path;
use wasm_bindgen::prelude::*;

/// Something that the user has opened.
enum Opened {
    /// A link, and whether it is this tab's own address with unsaved edits.
    Link(String, bool),
    File {
        name: String,
        text: String,
    },
}

thread_local! {
    static CONTEXT: OnceCell<Context> = const { OnceCell::new() };
    static OPENED: RefCell<Option<Opened>> = const { RefCell::new(None) };
}

/// Starts the app on a canvas.
///
/// # Errors
/// The browser has no WebGL.
#[wasm_bindgen]
pub async fn start(canvas: web_sys::HtmlCanvasElement) -> Result<(), JsValue> {
    let create = |creation: &eframe::CreationContext<'_>| {
        CONTEXT.with(|context| _ = context.set(creation.egui_ctx.clone()));
        let mut app = App::new(creation);
        app.turn_to(Page::Map);
        Ok(Box::new(Hosted { app, addressed: None, announced: Default::default() }) as Box<dyn eframe::App>)
    };
    eframe::WebRunner::new().start(canvas, eframe::WebOptions::default(), Box::new(create)).await
}

/// Has the page drawn again.
#[wasm_bindgen]
pub fn wake() {
    CONTEXT.with(|context| context.get().map(Context::request_repaint));
}

/// Opens the scenario of a link.
#[wasm_bindgen(js_name = openLink)]
pub fn open_link(url: String, is_unsaved: bool) {
    OPENED.set(Some(Opened::Link(url, is_unsaved)));
    wake();
}

/// Opens the text of a file.
#[wasm_bindgen(js_name = openFile)]
pub fn open_file(name: String, text: String) {
    OPENED.set(Some(Opened::File { name, text }));
    wake();
}

/// The app, with the page's address and status following it.
struct Hosted {
    app: App,
    /// The version of the document that the address carries, and whether it is unsaved.
    addressed: Option<(u64, bool)>,
    announced: [String; 2],
}

impl Hosted {
    fn open(&mut self, opened: Opened) {
        match opened {
            Opened::Link(url, is_unsaved) => {
                let number = self.app.files.document.number();
                self.app.open_link(&url);
                if is_unsaved && self.app.files.document.number() != number {
                    self.app.files.counts_as_edited();
                }
                // If the link is not taken, the address must carry the open scenario again.
                self.addressed = None;
            }
            Opened::File { name, text } if text.len() > MAX_BYTES || text.contains('\0') => {
                let most = MAX_BYTES >> 10;
                let why = format!("{name}: a scenario is a text file of at most {most} KiB");
                self.app.notices.error(About::Reading, why);
            }
            Opened::File { name, text } => {
                let name = Path::new(&name).file_stem().unwrap_or_default().to_string_lossy().into_owned();
                self.app.request(Intent::Text { name, text });
            }
        }
    }

    /// The address carries the open scenario, so that neither a reload nor a crash of the tab loses it.
    fn follow_in_address(&mut self) {
        let document = &self.app.files.document;
        let now = Some((document.version(), document.is_dirty()));
        if self.app.files.is_waiting() || std::mem::replace(&mut self.addressed, now) == now {
            return;
        }
        let (address, is_unsaved) = (address(), document.is_dirty());
        // A link of another version keeps its warning.
        let kept = address
            .find('#')
            .filter(|_| Link::parse(&address).is_ok_and(|link| link.text() == document.text()));
        let fragment = kept.map_or_else(|| self.app.files.link().url(""), |at| Ok(address[at..].to_owned()));
        let fragment = fragment.unwrap_or_else(|error| {
            self.app.notices.warning(format!("A reload would lose this scenario, because {error}"));
            String::new()
        });
        set_fragment(&fragment, is_unsaved);
    }

    /// The notices and the result as text, because a screen reader cannot read the canvas.
    fn status(&self) -> String {
        let app = &self.app;
        let mut lines: Vec<String> = app.notices.list().iter().map(|notice| notice.text.clone()).collect();
        match (app.pages.shown, app.results.shown_folder()) {
            (Page::Live, _) => {
                lines.extend(app.session.digests().iter().map(|digest| format!("digest {digest}")))
            }
            (Page::Results, Some(folder)) => {
                let answer = &folder.summary.answer;
                lines.extend([answer.sentence.clone(), answer.model_error.clone()]);
                lines.extend(answer.has_bottleneck.then(|| answer.bottleneck.clone()));
                lines.extend(folder.summary.table.cells.iter().map(|row| row.join(" ")));
            }
            (Page::Map, _) => {
                let view = app.pages.explorer.view().filter(|view| view.figure.is_some());
                let cells =
                    view.map(|view| view.cells.iter().map(|cell| cell.text.as_str()).collect::<Vec<_>>());
                let setting = app.pages.explorer.plan.setting(&app.files.document.reference());
                lines.extend(cells.map(|cells| format!("{setting}: {}", cells.join(", "))));
            }
            (Page::Experiments, _) => lines.extend(app.pages.experiments.iter().map(Experiment::in_words)),
            _ => {}
        }
        lines.join("\n")
    }
}

impl eframe::App for Hosted {
    fn ui(&mut self, ui: &mut Ui, _: &mut eframe::Frame) {
        if let Some(opened) = OPENED.take() {
            self.open(opened);
        }
        self.app.show(ui);
        self.follow_in_address();
        let now = [self.app.title.clone(), self.status()];
        if now != self.announced {
            announce(&now[0], &now[1]);
            self.announced = now;
        }
    }

    fn save(&mut self, storage: &mut dyn eframe::Storage) {
        eframe::App::save(&mut self.app, storage);
    }
}
