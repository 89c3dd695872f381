//! The same app in a browser, which has neither threads nor files.
//!
//! The page draws. The live run and every background run have a Web Worker with its own instance of this module, and exchange
//! [messages](crate::wire) with the page. Nothing shares memory, so any static web server will do. The scripts are in `gui/web`.
//!
//! - `channel`: the page's end of a Web Worker; `host`: the functions of the scripts. The entry points are in `web`.
//!
//! Must never be true: that the page simulates, or that text from a link becomes markup or an address that is requested.

#[cfg(target_family = "wasm")]
pub mod channel;
#[cfg(target_family = "wasm")]
pub mod host;

use sim_core::live::format::quoted;

/// What a browser offers in place of files.
pub trait Browser {
    /// Offers a file as a download.
    fn download(&self, name: &str, bytes: &[u8]);

    /// Asks for a scenario file, which is opened when it has been read.
    fn choose_file(&self);

    /// The address of the page.
    fn address(&self) -> String;
}

/// The browser that runs the app, if one does.
pub fn browser() -> Option<&'static dyn Browser> {
    #[cfg(target_family = "wasm")]
    return Some(&host::Host);
    #[cfg(not(target_family = "wasm"))]
    None
}

/// How to run a scenario that a browser cannot run.
pub fn instead(name: &str) -> String {
    let file = quoted(&format!("{name}.ron"));
    format!("The scenario is kept: download it with File > Save, and run `lightcone run {file}`.")
}
