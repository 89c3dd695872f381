//! Theory and published measurements against the simulator, with a stated tolerance and its reason.
//!
//! Most checks are closed forms; those of the family `reality` are measurements of real networks and programs. Each
//! [`check::Check`] asks one question, states the source of its formula and a justified tolerance, runs
//! the real simulator (through its facade where that is possible), and reports every number. [`registry::all`] lists the
//! checks; [`checks`] has one file per family.
//!
//! An expected value is never computed by the code under test, a tolerance is never chosen
//! by looking at the result, and a miss is never left out of the page.
//!
//! A closed form that holds shows that the simulator implements its model. Whether the model is realistic is
//! tested by `reality`.
//!
//! | path in the package | job |
//! |---|---|
//! | `src/reference` | sends the same messages in Lightcone and, packet by packet, over a real QUIC stack |
//! | `src/studies` | generates the studies in `docs/studies` and `report`, for the program `studies` |
//! | `specification` | replays logs of the fork choice in Ethereum's executable specification |
//! | `peers` | compares Lightcone with other simulators (`validation/report/other-simulators.md`); outside the default build |
//! | `gossipsub` | runs the real `libp2p-gossipsub`; outside the default build |

pub mod check;
pub mod checks;
pub mod console;
pub mod known_misses;
pub mod manual;
pub mod nets;
pub mod page;
pub mod plots;
pub mod pools;
pub mod reference;
pub mod registry;
pub mod run;
pub mod stats;
pub mod studies;
pub mod watch;
pub mod write;
