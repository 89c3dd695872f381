//! The entry points of the page, which `gui/web/page.js` calls.

use super::Browser;
use crate::app::App;
use crate::files::Intent;
use crate::notice::About;
use crate::pages::Page;
use eframe::egui::{Context, Ui};
use sim_core::link::Link;
use sim_scenario::reader::MAX_BYTES;
use std::cell::{OnceCell, RefCell};
use std::path::Path;
use wasm_bindgen::prelude::*;

#[wasm_bindgen(js_namespace = host)]
extern "C" {
    fn download(name: &str, bytes: &[u8]);
    #[wasm_bindgen(js_name = chooseFile)]
    fn choose_file();
    fn address() -> String;
    #[wasm_bindgen(js_name = setFragment)]
    fn set_fragment(fragment: &str);
    fn announce(title: &str, status: &str);
}

/// The browser, through `page.js`.
pub struct Host;

impl Browser for Host {
    fn download(&self, name: &str, bytes: &[u8]) {
        download(name, bytes);
    }

    fn choose_file(&self) {
        choose_file();
    }

    fn address(&self) -> String {
        address()
    }
}

/// Something that the user has opened.
enum Opened {
    Link(String),
    File { name: String, text: String },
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
        app.turn_to(Page::Start);
        Ok(Box::new(Hosted { app, addressed: 0, announced: Default::default() }) as Box<dyn eframe::App>)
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
pub fn open_link(url: String) {
    OPENED.set(Some(Opened::Link(url)));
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
    /// The version of the document that the address carries.
    addressed: u64,
    announced: [String; 2],
}

impl Hosted {
    fn open(&mut self, opened: Opened) {
        match opened {
            Opened::Link(url) => {
                self.app.open_link(&url);
                // If the link is not taken, the address must carry the open scenario again.
                if self.app.files.document.number() > 0 {
                    self.addressed = u64::MAX;
                }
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
        if document.version() == self.addressed || self.app.files.is_waiting() {
            return;
        }
        self.addressed = document.version();
        if !Link::parse(&address()).is_ok_and(|link| link.text() == document.text()) {
            let fragment = self.app.files.link().url("").unwrap_or_else(|error| {
                self.app.notices.warning(format!("A reload would lose this scenario, because {error}"));
                String::new()
            });
            set_fragment(&fragment);
        }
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
