//! The rows of which a [`RunRecord`] consists.

pub use sim_model::chain::fee_market::FeeRecord;
pub use sim_model::consensus::measurement::{Ending, LimitedBlocks, Measurement, OversizedBlocks};
pub use sim_model::consensus::slot_record::{Sighting, SlotRecord};
pub use sim_model::execution::growth::StateGrowth;
pub use sim_model::execution::record::{ExecutionRecord, Paid};
pub use sim_model::execution::stages::{Stages, StateWork};
pub use sim_model::gossip::params::MeshRecord;
pub use sim_model::kernel::sorted::SortedMap;
pub use sim_model::kernel::stats::Sample;
pub use sim_model::net::message::MessageKind;
pub use sim_model::net::params::TopologyStats;
pub use sim_model::records::latency::Milestone;
pub use sim_model::records::physics::Bound;
pub use sim_model::records::record::{
    BlockRecord, Breakdown, NodeBlockRecord, NodeRecord, RunRecord, TransactionRecord,
};
pub use sim_model::records::spool::Spool;
pub use sim_model::records::spool::rollups::RollupSpool;
pub use sim_model::records::tally::{Bin, BlockTally};
pub use sim_model::records::usage::Usage;
pub use sim_model::records::warnings::RunWarning;
pub use sim_model::rollup::bridge::record::{
    BridgeRecord, CrossingRecord, InventoryRecord, Outcome, Stage, TripRecord,
};
pub use sim_model::rollup::dependencies::Awaited;
pub use sim_model::rollup::economy::forecast::RollupBottleneck;
pub use sim_model::rollup::economy::record::{ActionTotals, DemandRecord, VenueRecord};
pub use sim_model::rollup::liquidity::record::{Books, Moved, Trade};
pub use sim_model::rollup::record::{
    BatchRecord, BlobBlockRecord, ConservationRecord, DerivationRecord, Fate, FleetRecord, Party,
    RollupTxRecord, RollupsRecord,
};
pub use sim_model::rollup::settled::{Origin, Outcomes};
pub use sim_model::rollup::venue::paid::RollupPaid;
pub use sim_model::workload::application::record::{
    ApplicationRecord, CallRecord, ConflictRecord, ScheduledRecord,
};
pub use sim_model::workload::params::Group;
