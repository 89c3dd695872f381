//! This example as release 0.4.0 had it, compiled against today's libraries (see `build.rs`). If it no longer compiles, they
//! have broken the extension API.

#![allow(warnings, clippy::all)]

include!(concat!(env!("OUT_DIR"), "/d97e6862/program.rs"));
