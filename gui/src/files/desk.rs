//! A thread for slow operations: disk access, parsing, explaining. Jobs run in order; each has one
//! answer. The GUI never waits for it.

use super::chooser::{Listing, Purpose};
use super::disk::Unwritten;
use super::recovery::Kept;
use super::system::Asked;
use crate::check::Checked;
use crate::{browser, job};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;

/// The result of a job.
#[derive(Debug)]
pub enum Answer {
    /// A file was read to be opened.
    Read { path: PathBuf, text: Result<(String, Checked), String> },
    /// A text was checked, that of the document in a version or else what runs; it is to be run, if it was
    /// checked for that.
    Checked { number: u64, version: Option<u64>, run: Option<String>, checked: Checked },
    /// A file was written, or writing failed.
    Written { path: PathBuf, text: String, result: Result<(), Unwritten> },
    /// A folder was listed.
    Listed(Listing),
    /// A native dialog was answered.
    Asked { purpose: Purpose, asked: Asked },
    /// Unsaved work of former windows.
    Found(Vec<Kept>),
    /// Unsaved work could not be backed up.
    NotKept(String),
    /// Done, with nothing to report.
    Done,
    /// A job panicked.
    Panicked(String),
}

type Job = Box<dyn FnOnce() -> Answer + Send>;

fn answer_of(job: impl FnOnce() -> Answer) -> Answer {
    catch_unwind(AssertUnwindSafe(job))
        .unwrap_or_else(|panic| Answer::Panicked(job::words(panic.as_ref()).to_owned()))
}

/// The GUI's handle to the thread.
pub struct Desk {
    jobs: Option<Sender<Job>>,
    answers: Receiver<Answer>,
    outbox: Sender<Answer>,
    wake: Arc<dyn Fn() + Send + Sync>,
    thread: Option<JoinHandle<()>>,
}

impl Desk {
    /// Starts the thread; `wake` is called from it when there is an answer.
    pub fn start(wake: impl Fn() + Send + Sync + 'static) -> Self {
        let (jobs, inbox) = channel::<Job>();
        let (outbox, answers) = channel();
        let wake: Arc<dyn Fn() + Send + Sync> = Arc::new(wake);
        let thread = {
            let (outbox, wake) = (outbox.clone(), Arc::clone(&wake));
            let name = std::thread::Builder::new().name("files".to_owned());
            name.spawn(move || {
                for job in inbox {
                    let _ = outbox.send(answer_of(job));
                    wake();
                }
            })
        };
        Self { jobs: Some(jobs), answers, outbox, wake, thread: thread.ok() }
    }

    /// Submits a job.
    pub fn ask(&self, job: impl FnOnce() -> Answer + Send + 'static) {
        if browser::browser().is_some() {
            // A page has no thread, and no disk to wait for.
            let _ = self.outbox.send(answer_of(job));
            return (self.wake)();
        }
        let sent = self.jobs.as_ref().is_some_and(|jobs| jobs.send(Box::new(job)).is_ok());
        if !sent {
            let _ = self.outbox.send(Answer::Panicked("the file thread has stopped".to_owned()));
        }
    }

    /// Runs a job on its own thread, because it waits for the user.
    pub fn ask_apart(&self, job: impl FnOnce() -> Answer + Send + 'static) {
        let (outbox, wake) = (self.outbox.clone(), Arc::clone(&self.wake));
        std::thread::spawn(move || {
            let _ = outbox.send(answer_of(job));
            wake();
        });
    }

    /// The next answer; `None` if there is none yet.
    pub fn answer(&self) -> Option<Answer> {
        self.answers.try_recv().ok()
    }
}

impl Drop for Desk {
    fn drop(&mut self) {
        // Pending jobs are finished, so that closing the window loses no save.
        self.jobs = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}
