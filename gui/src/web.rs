//! The entry points that the scripts in `gui/web` call: those of the `page`, and those of a Web `worker`.

mod page;
mod worker;
