//! The arguments of `import-block` and `import-state`.

use super::ScenarioArgs;
use crate::import::AMSTERDAM;
use crate::task::{ImportStateTask, ImportTask};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Args, value_parser};
use parallel_evm::evm_block::FORKS;
use sim_model::model::limits::REPLICATIONS_MAX;
use std::ffi::OsStr;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Debug, Args)]
pub struct ImportArgs {
    /// URL of a node that has the pre-state of the blocks
    #[arg(long, value_name = "URL", required_unless_present = "witness")]
    rpc: Option<String>,
    /// Block numbers, inclusive ranges such as 100..110, or `latest`
    #[arg(required_unless_present = "witness", value_parser = RangeParser)]
    numbers: Vec<[Option<u64>; 2]>,
    /// Import the blocks of these files, each with a result of debug_executionWitness
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with = "numbers")]
    witness: Vec<PathBuf>,
    /// Fork whose rules apply; required for chains other than Ethereum mainnet
    #[arg(long, value_parser = PossibleValuesParser::new(FORKS.into_iter().chain([AMSTERDAM])))]
    fork: Option<String>,
    /// Blob base fee update fraction, if it differs from the fork's default (EIP-7892)
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    blob_fee_fraction: Option<u64>,
    /// Write a block even if the node's proofs fail or contradict its header
    #[arg(long)]
    allow_unproven: bool,
    /// Also store the trie nodes with which `exec` verifies the state root. A block whose root cannot be verified is not written
    #[arg(long)]
    state_root: bool,
    /// Folder for the files; blocks that are already there are skipped
    #[arg(long, default_value = ".")]
    dir: PathBuf,
    /// Maximum number of calls per request; lowered automatically if the node refuses
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = value_parser!(u16).range(1..=1000))]
    batch_size: u16,
    /// Timeout per request, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 30, value_parser = value_parser!(u64).range(1..=3600))]
    timeout: u64,
    /// Timeout for the whole import, in seconds; unfinished blocks are skipped
    #[arg(long, value_name = "SECONDS", value_parser = value_parser!(u64).range(1..=604_800))]
    total_timeout: Option<u64>,
    /// Number of retries for an unanswered or rate-limited request
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u32).range(0..=10))]
    retries: u32,
    /// Do not show progress
    #[arg(long)]
    quiet: bool,
}

impl ImportArgs {
    pub fn into_task(self) -> ImportTask {
        ImportTask {
            rpc: self.rpc,
            ranges: self.numbers,
            witnesses: self.witness,
            allow_unproven: self.allow_unproven,
            state_root: self.state_root,
            batch_size: self.batch_size.into(),
            fork: self.fork,
            blob_fee_fraction: self.blob_fee_fraction,
            dir: self.dir,
            timeout: Duration::from_secs(self.timeout),
            total_timeout: self.total_timeout.map(Duration::from_secs),
            retries: self.retries,
            quiet: self.quiet,
        }
    }
}

#[derive(Debug, Args)]
pub struct ImportStateArgs {
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// URL of a node that has the state of the block
    #[arg(long, value_name = "URL")]
    rpc: String,
    /// File that the scenario names as its application's `state`; an existing fork is extended
    #[arg(long, value_name = "FILE")]
    state: PathBuf,
    /// Block whose state is forked [default: the file's, or the newest]
    #[arg(long, value_name = "N")]
    block: Option<u64>,
    /// Fetch what this many seeds read [default: the seeds that `run` uses]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=REPLICATIONS_MAX.cast_signed()))]
    replications: Option<u32>,
    /// Timeout per request, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 30, value_parser = value_parser!(u64).range(1..=3600))]
    timeout: u64,
    /// Number of retries for an unanswered or rate-limited request
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u32).range(0..=10))]
    retries: u32,
    /// Another command whose reads are fetched too, such as `-- find ...`
    #[arg(last = true, value_name = "COMMAND")]
    pub then: Vec<String>,
}

impl ImportStateArgs {
    pub fn into_task(self) -> ImportStateTask {
        let Self { scenario, rpc, state, block, replications, timeout, retries, then: _ } = self;
        let (file, changes) = scenario.meant();
        ImportStateTask {
            file,
            changes,
            replications,
            rpc,
            block,
            state,
            then: None,
            timeout: Duration::from_secs(timeout),
            retries,
        }
    }
}

/// Reads a block or a range. Clap's own message would repeat a misplaced URL, with its key.
#[derive(Clone)]
struct RangeParser;

impl TypedValueParser for RangeParser {
    type Value = [Option<u64>; 2];

    fn parse_ref(
        &self,
        command: &clap::Command,
        _: Option<&clap::Arg>,
        text: &OsStr,
    ) -> Result<Self::Value, clap::Error> {
        range(&text.to_string_lossy()).map_err(|what| command.clone().error(ErrorKind::ValueValidation, what))
    }
}

fn range(text: &str) -> Result<[Option<u64>; 2], String> {
    let block = |text: &str| if text == "latest" { Ok(None) } else { text.parse().map(Some) };
    let (first, last) = text.split_once("..").unwrap_or((text, text));
    match (block(first), block(last)) {
        (Ok(Some(first)), Ok(Some(last))) if first > last => {
            Err(format!("the range {text} ends before it begins"))
        }
        (Ok(first), Ok(last)) => Ok([first, last]),
        _ if text.contains('/') => Err("a URL must follow --rpc, and a file --witness".to_owned()),
        _ => Err(format!("{text:?} is not a block number, a range such as 100..110, or `latest`")),
    }
}
