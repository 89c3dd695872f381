//! A flood on the simulated network of `commonware-p2p`. `validation/peers/main.rs` describes its input and output.

use commonware_cryptography::Signer;
use commonware_cryptography::ed25519::{PrivateKey, PublicKey};
use commonware_p2p::simulated::{Config, Link, Network, Sender};
use commonware_p2p::{Receiver, Recipients, Sender as _};
use commonware_runtime::deterministic::{self, Context};
use commonware_runtime::{Clock, IoBuf, Quota, Runner, Spawner, Supervisor};
use commonware_utils::channel::mpsc;
use commonware_utils::probability;
use std::error::Error;
use std::ffi::c_long;
use std::num::{NonZeroU32, NonZeroUsize};
use std::time::Duration;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

unsafe extern "C" {
    /// The CPU time of the process, in microseconds on POSIX systems.
    safe fn clock() -> c_long;
}

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Every step of the runtime takes this long. With the default of 1 ms, each hop would be several milliseconds late.
const CYCLE: Duration = Duration::from_nanos(10);
/// The network truncates latencies to milliseconds. Adding this makes it round them.
const ROUNDING: Duration = Duration::from_micros(500);
/// A message begins with its number.
const NUMBER_BYTES: usize = size_of::<usize>();

struct Flood {
    wire_bytes: usize,
    interval: Duration,
    /// The uplink and downlink of each node.
    bytes_per_s: Vec<[usize; 2]>,
    /// The neighbours of each node, with the latency to them.
    neighbours: Vec<Vec<(usize, Duration)>>,
    publishers: Vec<usize>,
}

impl Flood {
    fn parse(text: &str) -> Result<Self> {
        let mut words = text.split_whitespace();
        let mut next = || -> Result<usize> { Ok(words.next().ok_or("the flood is incomplete")?.parse()?) };
        let nanoseconds = |count: usize| Duration::from_nanos(count as u64);
        let (nodes, messages, wire_bytes, interval) = (next()?, next()?, next()?, nanoseconds(next()?));
        let (mut bytes_per_s, mut neighbours) = (Vec::new(), Vec::new());
        for _ in 0..nodes {
            bytes_per_s.push([next()? / 8, next()? / 8]);
            let own = (0..next()?).map(|_| Ok((next()?, nanoseconds(next()?))));
            neighbours.push(own.collect::<Result<_>>()?);
        }
        let publishers = (0..messages).map(|_| next()).collect::<Result<_>>()?;
        Ok(Self { wire_bytes, interval, bytes_per_s, neighbours, publishers })
    }

    /// Divides the message size and all bandwidths by a common factor. No transfer time changes, but the runtime,
    /// which copies and hashes every byte, has far less to do.
    fn shrink(&mut self) {
        let divisor = self.bytes_per_s.iter().flatten().copied().fold(self.wire_bytes, gcd);
        let multiple = NUMBER_BYTES.div_ceil(self.wire_bytes / divisor);
        for bytes in self.bytes_per_s.iter_mut().flatten().chain([&mut self.wire_bytes]) {
            *bytes = *bytes / divisor * multiple;
        }
    }
}

fn gcd(a: usize, b: usize) -> usize {
    if b == 0 { a } else { gcd(b, a % b) }
}

#[derive(Clone)]
struct Node {
    sender: Sender<PublicKey, Context>,
    neighbours: Vec<PublicKey>,
}

impl Node {
    fn forward(&mut self, message: IoBuf, source: Option<&PublicKey>) {
        let others: Vec<_> = self.neighbours.iter().filter(|key| Some(*key) != source).cloned().collect();
        let count = others.len();
        let accepted = self.sender.send(Recipients::Some(others), message, false);
        assert_eq!(accepted.len(), count, "the rate limit dropped a copy");
    }
}

/// The time from publication to arrival, by message and node.
async fn run(context: Context, flood: Flood) -> Result<Vec<Vec<Duration>>> {
    let (count, messages) = (flood.neighbours.len(), flood.publishers.len());
    let keys: Vec<_> = (0..count as u64).map(|seed| PrivateKey::from_seed(seed).public_key()).collect();
    let config = Config {
        max_size: flood.wire_bytes.max(size_of::<PublicKey>()).try_into()?,
        max_peers_per_set: count.try_into()?,
        disconnect_on_block: false,
        tracked_peer_sets: NonZeroUsize::MIN,
    };
    let (network, oracle) = Network::new_with_peers(context.child("network"), config, keys.clone()).await;
    network.start();

    let quota = Quota::per_second(NonZeroU32::try_from(u32::try_from(messages)?)?);
    let (report, mut reports) = mpsc::unbounded_channel();
    let mut nodes = Vec::new();
    for (index, key) in keys.iter().enumerate() {
        let [up, down] = flood.bytes_per_s[index];
        oracle.limit_bandwidth(key.clone(), Some(up), Some(down)).await?;
        for &(other, latency) in &flood.neighbours[index] {
            let link =
                Link { latency: latency + ROUNDING, jitter: Duration::ZERO, success_rate: probability!(1.0) };
            oracle.add_link(key.clone(), keys[other].clone(), link).await?;
        }
        let (sender, mut receiver) = oracle.control(key.clone()).register(0, quota).await?;
        let neighbours = flood.neighbours[index].iter().map(|(other, _)| keys[*other].clone()).collect();
        let (mut node, report) = (Node { sender, neighbours }, report.clone());
        nodes.push(node.clone());
        let mut has: Vec<_> = flood.publishers.iter().map(|publisher| *publisher == index).collect();
        context.child("node").spawn(move |context| async move {
            while let Ok((source, message)) = receiver.recv().await {
                let number = message.as_ref().first_chunk().expect("a message holds its number");
                let number = usize::from_le_bytes(*number);
                if !std::mem::replace(&mut has[number], true) {
                    node.forward(message, Some(&source));
                    report.send((number, index, context.current())).expect("an arrival is awaited");
                }
            }
        });
    }

    let mut published = Vec::new();
    for (number, publisher) in flood.publishers.iter().enumerate() {
        // The first pause lets the links complete their handshakes.
        context.sleep(flood.interval).await;
        let mut message = number.to_le_bytes().to_vec();
        message.resize(flood.wire_bytes, 0);
        published.push(context.current());
        nodes[*publisher].forward(message.into(), None);
    }
    let mut arrivals = vec![vec![Duration::ZERO; count]; messages];
    for _ in 0..messages * (count - 1) {
        let (number, node, time) = reports.recv().await.ok_or("a message never arrived")?;
        arrivals[number][node] = time.duration_since(published[number])?;
    }
    Ok(arrivals)
}

fn main() -> Result<()> {
    let path = std::env::args_os().nth(1).ok_or("usage: commonware-flood FLOOD")?;
    let mut flood = Flood::parse(&std::fs::read_to_string(path)?)?;
    flood.shrink();
    let started_us = clock();
    let runner = deterministic::Runner::new(deterministic::Config::new().with_cycle(CYCLE));
    let (arrivals, ended_us) = runner.start(|context| async { (run(context, flood).await, clock()) });
    println!("{}", ended_us - started_us);
    for message in arrivals? {
        println!("{}", message.iter().map(|time| time.as_nanos().to_string()).collect::<Vec<_>>().join(" "));
    }
    Ok(())
}
