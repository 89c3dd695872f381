//! The rows of `node_blocks` in a quarter of their size, as a streaming run keeps them on disk until it ends.
//!
//! Most parts of a breakdown are zero and the other numbers are small, so each is stored in as few bytes as it needs (LEB128).

use sim_model::records::record::{Breakdown, NodeBlockRecord};
use sim_model::records::spool::file::{Segment, SpoolFile};
use std::io;

/// The rows of one block.
#[derive(Clone)]
pub(super) struct PackedRows {
    segment: Segment,
    len: usize,
}

impl PackedRows {
    pub fn new(rows: &[NodeBlockRecord], file: &mut SpoolFile) -> io::Result<Self> {
        let mut bytes = Vec::new();
        let mut put = |mut number: u64| {
            while number >= 0x80 {
                bytes.push(number as u8 | 0x80);
                number >>= 7;
            }
            bytes.push(number as u8);
        };
        for row in rows {
            let &NodeBlockRecord {
                block,
                node,
                arrived_ns,
                accepted_ns,
                verified_ns,
                final_ns,
                sender,
                hops,
                executing_ns,
                offline_ns,
                blobs_ns,
                late_ns,
                censored,
                ref to_verified,
                ref to_final,
            } = row;
            let optional = [arrived_ns, accepted_ns, verified_ns, final_ns, sender.map(u64::from), late_ns];
            let flags = optional.iter().map(Option::is_some).chain([censored, to_final.is_some()]);
            put(flags.rev().fold(0, |bits, flag| bits << 1 | u64::from(flag)));
            for number in optional.iter().flatten() {
                put(*number);
            }
            for number in [block.into(), node.into(), hops.into(), executing_ns, offline_ns, blobs_ns] {
                put(number);
            }
            for parts in std::iter::once(to_verified).chain(to_final) {
                for ns in &parts.0 {
                    put(*ns);
                }
            }
        }
        Ok(Self { segment: file.append(&bytes)?, len: rows.len() })
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn rows(&self, file: &SpoolFile) -> impl Iterator<Item = NodeBlockRecord> {
        let mut bytes = file.read(self.segment).into_iter();
        let mut take = move || {
            let mut number = 0;
            for (shift, byte) in (0..).step_by(7).zip(&mut bytes) {
                number |= u64::from(byte & 0x7f) << shift;
                if byte < 0x80 {
                    break;
                }
            }
            number
        };
        (0..self.len).map(move |_| {
            let flags = take();
            let is_set = |flag: usize| flags >> flag & 1 == 1;
            let [arrived_ns, accepted_ns, verified_ns, final_ns, sender, late_ns] =
                std::array::from_fn(|flag| is_set(flag).then(&mut take));
            let [block, node, hops] = [take() as u32, take() as u32, take() as u32];
            let [executing_ns, offline_ns, blobs_ns] = [take(), take(), take()];
            let mut parts = || {
                let mut parts = Breakdown::default();
                for ns in &mut parts.0 {
                    *ns = take();
                }
                parts
            };
            let (to_verified, to_final) = (parts(), is_set(7).then(parts));
            NodeBlockRecord {
                block,
                node,
                arrived_ns,
                accepted_ns,
                verified_ns,
                final_ns,
                sender: sender.map(|node| node as u32),
                hops,
                executing_ns,
                offline_ns,
                blobs_ns,
                late_ns,
                censored: is_set(6),
                to_verified,
                to_final,
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_come_back_as_they_were() {
        let row = |flags: u32| {
            let number = |field: u32| u64::MAX >> ((flags + 5 * field) % 64) >> (field % 2);
            let optional = |flag: u32| (flags >> flag & 1 == 1).then(|| number(flag));
            NodeBlockRecord {
                block: flags,
                node: u32::MAX - flags,
                arrived_ns: optional(0),
                accepted_ns: optional(1),
                verified_ns: optional(2),
                final_ns: optional(3),
                sender: optional(4).map(|node| node as u32),
                hops: flags / 3,
                executing_ns: number(8),
                offline_ns: number(9),
                blobs_ns: number(10),
                late_ns: optional(5),
                censored: optional(6).is_some(),
                to_verified: Breakdown(std::array::from_fn(|part| number(11 + part as u32))),
                to_final: optional(7).map(|ns| Breakdown(std::array::from_fn(|part| ns >> (3 * part)))),
            }
        };
        let rows: Vec<_> = (0..256).map(row).collect();
        let mut file = SpoolFile::new(&std::env::temp_dir());
        let packed = [&rows[..100], &rows[100..]].map(|part| PackedRows::new(part, &mut file).unwrap());
        assert_eq!(packed.iter().flat_map(|part| part.rows(&file)).collect::<Vec<_>>(), rows);
    }
}
