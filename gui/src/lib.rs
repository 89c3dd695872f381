//! Lightcone's desktop app, which also runs in a browser. It maps a metric over two inputs, starts experiments from a form, and shows a
//! running scenario, with controls for interventions and a seekable timeline.
//!
//! [`sim_core::live`] computes what a live run shows, and this crate draws it. Each module may import only those listed before it.
//!
//! | module | contents |
//! |---|---|
//! | `theme`, `paint`, `map` | all colours and sizes; batching of small shapes into one mesh; coastlines and projection |
//! | `widgets`, `chart`, `bars`, `nodes`, `numbers` | what several panels draw: labels and tables, charts, times by cause, nodes, and a plot's data |
//! | `wire`, `browser` | the messages of Web Workers; what replaces files and threads in a browser |
//! | `job` | work on a background thread or in a Web Worker |
//! | `notice`, `settings`, `export` | notifications; the user's settings; writes PNG, SVG and CSV files |
//! | `worker` | the thread that owns the simulation: it receives orders and publishes immutable frames through one `Arc`; pacing, checkpoints, undo |
//! | `session` | the GUI's end of that thread, and the runs that measure a change or the bottleneck |
//! | `check`, `form` | what is wrong with a scenario's text; that text, its rows, and edits that keep its comments |
//! | `files` | opening, atomic saving, and recovery after a crash |
//! | `task`, `results` | an experiment as its command would be given it; runs, sweeps, searches and comparisons as one page shows them, and their history |
//! | `experiments` | comparisons and searches in the background |
//! | `explorer` | the map of a metric over two inputs, which is a sweep whose selected cell is the open scenario |
//! | `command`, `palette` | the list of commands, from which menus and shortcuts are built; the search for one |
//! | `view` | what panels and pages see, and the actions that they return |
//! | `panels`, `layout` | the views of a live run, which are listed in `REGISTRY`; their positions, saved between sessions |
//! | `pages` | the map, the questions, and the form with its experiments |
//! | `app` | the main window, which carries out commands and actions |
//! | `launch`, `web` | the entry points on a desktop and in a browser |
//!
//! Must never be true: that drawing waits for the simulation, that a panel changes anything but itself, or that a
//! colour is written down outside `theme`.
//!
//! # Life of a frame
//!
//! The worker simulates for a few milliseconds at a time, as far as the clock and the selected speed allow. At most 30 times per
//! second it publishes a frame with a `Snapshot`, in which closed blocks are shared and open ones are recounted. The GUI draws the
//! latest frame 60 times per second, and nothing while the picture stands still. It lags slightly in simulated time, so it knows
//! which copies will arrive and can draw them in flight. `CONTRIBUTING.md` gives the cost of a frame.
//!
//! Rewinding restores the nearest checkpoint and replays. When a replay reaches a time that was visited before, the digests are
//! compared. Undo edits the list of interventions and replays from the first difference.
//!
//! # Unsaved work
//!
//! Unsaved work is kept in the scenario text. An intervention is added to the text when it is made and removed when it is undone,
//! so saving only writes the text. File access, parsing and system dialogs run on another thread and never block the GUI. The
//! form is the exception: it parses the text on the UI thread.
//!
//! # In a browser
//!
//! The worker is a Web Worker, and frames are serialised. Shared memory would need a nightly compiler and HTTP headers that many
//! static hosts cannot send. A Web Worker gets orders only when it yields, so the worker's loop is asynchronous; on a thread it
//! never yields.

pub mod app;
mod bars;
mod browser;
mod chart;
mod check;
mod command;
mod experiments;
mod explorer;
mod export;
mod files;
mod form;
mod job;
#[cfg(not(target_family = "wasm"))]
mod launch;
mod layout;
mod map;
mod nodes;
mod notice;
mod numbers;
mod pages;
mod paint;
mod palette;
mod panels;
mod results;
mod session;
mod settings;
mod task;
mod theme;
mod view;
#[cfg(target_family = "wasm")]
mod web;
mod widgets;
#[cfg(any(test, target_family = "wasm"))]
mod wire;
mod worker;

#[cfg(not(target_family = "wasm"))]
pub use launch::main;
