//! What `gui/web/page.js` offers the page, and `gui/web/worker.js` a Web Worker.

use super::Browser;
use crate::wire;
use serde::Serialize;
use std::time::Duration;
use wasm_bindgen::prelude::*;

#[wasm_bindgen(js_namespace = host)]
extern "C" {
    fn download(name: &str, bytes: &[u8]);
    #[wasm_bindgen(js_name = chooseFile)]
    fn choose_file();
    pub fn address() -> String;
    #[wasm_bindgen(js_name = setFragment)]
    pub fn set_fragment(fragment: &str, is_unsaved: bool);
    pub fn announce(title: &str, status: &str);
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

#[wasm_bindgen(js_namespace = host)]
extern "C" {
    #[wasm_bindgen(js_name = post)]
    fn post_bytes(kind: &str, bytes: &[u8], replaces: bool);
    #[wasm_bindgen(js_name = pause)]
    async fn pause_ms(ms: Option<f64>);
    pub fn panicked(message: &str);
}

/// The kind of the message that ends a background run.
pub const OUTCOME: &str = "outcome";
/// The kind of the messages before it.
pub const INTERIM: &str = "interim";

/// Sends a message to the page. If it `replaces`, the page drops unread ones of its kind.
pub fn post(kind: &str, message: &impl Serialize, replaces: bool) {
    post_bytes(kind, &wire::reply(message), replaces);
}

/// Lets messages in, and returns after the first or after `timeout`.
pub async fn pause(timeout: Option<Duration>) {
    pause_ms(timeout.map(|timeout| timeout.as_secs_f64() * 1e3)).await;
}
