//! The settings of which a [`Model`] consists. Take a model from a loaded scenario, and assign its fields.

pub use sim_model::chain::blob::{BlobPlan, Custody, Sampling};
pub use sim_model::chain::fee_market::blob::BlobMarket;
pub use sim_model::chain::fee_market::cap::AccountCap;
pub use sim_model::chain::fee_market::cap_and_local::CapAndLocal;
pub use sim_model::chain::fee_market::demand::{BlockDemand, DemandCurve};
pub use sim_model::chain::fee_market::eip1559::Eip1559;
pub use sim_model::chain::fee_market::local::LocalPrice;
pub use sim_model::chain::fee_market::resources::ResourceMarket;
pub use sim_model::chain::fee_market::windows::{Target, Windows};
pub use sim_model::chain::fee_market::{FeeMarketPlan, KeyedBy};
pub use sim_model::chain::fork::Fork;
pub use sim_model::chain::limits::{BlockLimits, GasCounted};
pub use sim_model::chain::schedule::ReplayedSlot;
pub use sim_model::consensus::beacon::{
    AttestationsPlan, BeaconPlan, BlobPoolPlan, ConsensusClient, DataColumnsPlan, EpochsPlan, ProversPlan,
    PublicationPlan, PublicationTime,
};
pub use sim_model::consensus::behaviour::Behaviour;
pub use sim_model::consensus::building::{BatchOrder, BuildersPlan, BuildingPlan};
pub use sim_model::consensus::measured_slots::{DrawnSlots, ReplayedSlots, RouteTimes};
pub use sim_model::consensus::params::{
    BftPlan, BroadcastPlan, ConsensusPlan, ExternalPlan, InclusionPlan, NakamotoPlan, PayloadPlan, SlotsPlan,
};
pub use sim_model::consensus::path::{
    AwaitedBy, PathModel, SidecarContents, SidecarModel, SidecarRule, SidecarSender, SidecarTopic, Trigger,
    Validation,
};
pub use sim_model::consensus::steps::{Step, StepPlace, StepResource};
pub use sim_model::consensus::voting_rules::{Optimistic, VotesTo, VotingRules};
pub use sim_model::execution::params::{Algorithm, ClientPlan, CostProfile, ExecutionPlan, Pipeline};
pub use sim_model::execution::state_model::{ConflictRule, Root, StateModel};
pub use sim_model::gossip::params::{
    AnnouncePlan, ChunksPlan, CodedPlan, ColumnsPlan, CompactPlan, ForwardRule, GossipPlan, GossipsubPlan,
    Pushing, Unasked,
};
pub use sim_model::gossip::proposals::{MeshAnnounce, MeshRules, Preamble, Rlnc, RlncRules};
pub use sim_model::kernel::ExtensionPlan;
pub use sim_model::kernel::random::Empirical;
pub use sim_model::kernel::shared_list::SharedList;
pub use sim_model::model::chain::ChainModel;
pub use sim_model::model::churn::{Churn, Times};
pub use sim_model::model::frontier::{Capacity, Curve, FrontierModel, FrontierRule, Point};
pub use sim_model::model::intervention::{Change, Intervention};
pub use sim_model::model::metrics::{Better, MetricDefinition, Statistic, Unit};
pub use sim_model::model::run::{PlacedPlan, RunPlan, StakePlan};
pub use sim_model::model::{Model, NetworkModel, NodesModel};
pub use sim_model::net::connections::{ConnectionsPlan, Stack};
pub use sim_model::net::hosts::{HostChanges, HostModel, HostRule};
pub use sim_model::net::message::Topic;
pub use sim_model::net::params::{
    ClassLoss, ClientMix, HardwareClass, JitterPlan, LatencyTable, LinkDiscipline, MachinesPlan, Region,
    Scope, TopologyPlan, TransportPlan,
};
pub use sim_model::net::selection::{Role, Selector, ShareOf};
pub use sim_model::rollup::bridge::params::{BridgeKind, BridgePlan, L1Stage, PolicyPlan, TravellersPlan};
pub use sim_model::rollup::economy::params::{
    ClassModel, EconomyModel, EquilibriumModel, L1VenueModel, LogNormalWei, Policy, VenueBridge, VenueModel,
};
pub use sim_model::rollup::economy::record::{EquilibriumRecord, SecondStart, Solution};
pub use sim_model::rollup::economy::state::{Start, State, VenueState};
pub use sim_model::rollup::liquidity::price::PricePlan;
pub use sim_model::rollup::model::{ChoicePlan, FleetModel};
pub use sim_model::rollup::params::{
    Atomic, BatcherPlan, DataPlan, FeesPlan, MarketPlan, Metering, OrderPlan, ProofPlan, ProvidersPlan,
    RulesPlan, SearchersPlan, SequencingPlan, SharesPlan, ThrottlePlan,
};
pub use sim_model::rollup::venue::data_layer::DataLayerModel;
pub use sim_model::rollup::venue::throttle::Controller;
pub use sim_model::workload::application::{
    AccountPlan, ApplicationPlan, CallPlan, CodePlan, ContractPlan, SentPlan, SetupBroadcastPlan,
};
pub use sim_model::workload::params::{
    BlocksPlan, BurstPlan, Delivery, FillPlan, FillWork, OpaquePlan, PoolsPlan, TradePlan, TxKind, UsersPlan,
    WorkloadPlan,
};
