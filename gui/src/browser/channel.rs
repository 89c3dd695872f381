//! The page's end of a Web Worker.

use crate::wire;
use serde::Serialize;
use serde::de::DeserializeOwned;
use wasm_bindgen::prelude::*;

#[wasm_bindgen(js_namespace = host)]
extern "C" {
    #[wasm_bindgen(js_name = Channel)]
    type Port;
    #[wasm_bindgen(constructor, js_class = Channel)]
    fn new() -> Port;
    #[wasm_bindgen(method, js_class = Channel)]
    fn send(this: &Port, kind: &str, json: &str);
    #[wasm_bindgen(method, js_class = Channel)]
    fn take(this: &Port, kind: &str) -> Option<Vec<u8>>;
    #[wasm_bindgen(method, js_class = Channel)]
    fn failure(this: &Port) -> Option<String>;
    #[wasm_bindgen(method, js_class = Channel)]
    fn close(this: &Port);
}

/// A Web Worker. Each of its messages has the page drawn again. Dropping it stops the worker at once and frees its memory.
pub struct Channel(Port);

impl Channel {
    /// Starts a Web Worker.
    pub fn open() -> Self {
        Self(Port::new())
    }

    /// Sends a message of a kind that `web::worker::receive` knows.
    pub fn send(&self, kind: &str, message: &impl Serialize) {
        self.0.send(kind, &wire::request(message));
    }

    /// The oldest unread message of a kind.
    pub fn take<T: DeserializeOwned>(&self, kind: &str) -> Option<T> {
        self.0.take(kind).map(|bytes| wire::read_reply(&bytes))
    }

    /// Why the worker has stopped, if it has.
    pub fn failure(&self) -> Option<String> {
        self.0.failure()
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        self.0.close();
    }
}
