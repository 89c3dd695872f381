//! The command line of Lightcone.
//!
//! Shape: `args` holds the arguments as typed, `task` what they mean; each command is a file in `commands`
//! that writes to the output it is given and returns a [`Failure`] with one readable message.
//!
//! Exit codes: 0 fine, 1 a run or writing its results failed, 2 bad input, 3 a sweep finished but some of its runs
//! failed, 130 a run was interrupted.
//!
//! The binary `lightcone` does nothing but call [`main`].
//!
//! `import` fetches blocks and state from a real node:
//!
//! | file in `import` | job |
//! |---|---|
//! | `client.rs`, `batch.rs` | send JSON-RPC requests, singly and in batches |
//! | `secrets.rs` | removes a provider's key from messages and files |
//! | `state.rs` | serves reads from an execution witness (`witness.rs`) or from the node |
//! | `prefetch.rs` | finds a block's reads by speculative execution |
//! | `proof.rs` | proves accounts and storage slots against a state root |
//! | `root.rs` | collects the trie nodes from which `parallel-evm/src/trie` computes a state root |

mod allocator;
mod args;
mod calibrate;
mod commands;
mod failure;
mod import;
mod memory;
mod new_file;
mod prices;
mod shell;
mod task;
mod terminal;
mod wrap;

use failure::Failure;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;
use terminal::Shown;

#[global_allocator]
static ALLOCATOR: allocator::Allocator = allocator::Allocator;

/// The program, called by `name`. A program of your own calls it after registering its
/// [extensions](sim_core::extension).
pub fn main(name: &str) -> ExitCode {
    let task = match args::parse(name) {
        Ok(task) => task,
        Err(error) => return args::refuse(&error),
    };
    let mut out = wrap::Wrapped::new(Shown::new(std::io::stdout().lock(), task.leaves_files()), task.width());
    let done = commands::execute(task, &mut out).and_then(|()| out.flush().map_err(Failure::from));
    match done {
        Ok(()) | Err(Failure::ReaderGone) => ExitCode::SUCCESS,
        Err(failure) => {
            // If even this cannot be written, the exit code still reports the failure.
            let _ = writeln!(terminal::stderr(), "error: {failure}");
            ExitCode::from(failure.exit_code())
        }
    }
}

/// The program's path for job files.
fn program() -> PathBuf {
    std::env::current_exe().unwrap_or_else(|_| PathBuf::from("lightcone"))
}
