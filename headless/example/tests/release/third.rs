//! This example as release 0.3.0 had it, compiled against today's libraries (see `build.rs`). If it no longer compiles, they
//! have broken the extension API.

#![allow(warnings, clippy::all)]

include!(concat!(env!("OUT_DIR"), "/edf2b83/program.rs"));
