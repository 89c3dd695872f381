//! `exec`: execution with a block-level access list (BAL, EIP-7928), and the list for `--access-list`.

use super::{difference, median};
use crate::task::ListForm;
use parallel_evm::evm_block::LoadedBlock;
use parallel_evm::{BlockAccessList, BlockOutput, ExecuteError, Executor};
use std::time::{Duration, Instant};

/// A block's executions with its access list.
pub struct Listed<'l> {
    loaded: &'l LoadedBlock,
    list: BlockAccessList,
    times: Vec<Duration>,
    /// Why the list was rejected, or that the results are not the serial ones.
    pub wrong: Option<String>,
}

/// The table's columns for the access-list engine.
pub fn columns(source: &str, ms: &str, speed_up: &str) -> String {
    format!("{source:>5} {ms:>9} {speed_up:>12}")
}

fn decode(encoded: &[u8]) -> Result<BlockAccessList, ExecuteError> {
    BlockAccessList::decode(encoded)
        .map_err(|fault| ExecuteError::AccessList { index: None, fault: fault.into() })
}

impl<'l> Listed<'l> {
    /// Takes the file's list, or builds one.
    pub fn new(loaded: &'l LoadedBlock) -> Result<Self, ExecuteError> {
        let list = match &loaded.block_access_list {
            Some(list) => list.clone(),
            None => decode(&parallel_evm::access_list(&loaded.block, &loaded.pre_state)?)?,
        };
        Ok(Self { loaded, list, times: Vec::new(), wrong: None })
    }

    /// Executes the block once more. The time includes decoding the list, as it does in a node.
    pub fn measure(&mut self, executor: &Executor, serial: &BlockOutput) {
        if self.wrong.is_some() {
            return;
        }
        let (block, state) = (&self.loaded.block, &self.loaded.pre_state);
        let started = Instant::now();
        executor.announce(block);
        let output =
            decode(self.list.encoded()).and_then(|list| executor.execute_listed(block, state, &list));
        self.times.push(started.elapsed());
        self.wrong = match output {
            Ok(output) => difference(&output, serial),
            Err(error @ ExecuteError::AccessList { .. }) => Some(error.to_string()),
            Err(error) => Some(format!("with the access list, {error}")),
        };
    }

    /// The list's source, the median time, and the speed-up over serial execution.
    pub fn columns(&self, serial_took: Duration) -> String {
        let source = if self.loaded.block_access_list.is_some() { "file" } else { "built" };
        if self.wrong.is_some() {
            return columns(source, "-", "-");
        }
        let took_s = median(&self.times, |took| *took).as_secs_f64();
        let speed_up = serial_took.as_secs_f64() / took_s.max(1e-9);
        columns(source, &format!("{:.3}", took_s * 1e3), &format!("{speed_up:.2}"))
    }

    /// A line that describes the list, and a line with the list.
    pub fn printed(&self, form: ListForm) -> String {
        let source = match self.loaded.block_access_list {
            Some(_) => "from its file",
            None => "built, without system calls and withdrawals",
        };
        let (encoded, hash) = (self.list.encoded(), self.list.hash());
        let list = match form {
            ListForm::Json => self.list.to_json(),
            ListForm::Rlp => encoded.to_string(),
        };
        format!(
            "access list of {} ({source}): {} bytes, hash {hash}\n{list}",
            self.loaded.name,
            encoded.len()
        )
    }
}
