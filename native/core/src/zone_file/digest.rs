//! The digest of rows: the sum of their hashes, whatever their order (`dns_node.store.layout`).

use std::ops::Range;
use std::thread::{available_parallelism, scope, Builder};

use sha2::{Digest as _, Sha256};

use crate::zone_file::contents::Contents;
use crate::zone_file::node::{digested, Node};
use crate::zone_file::order::Order;

/// Fewer rows are not worth a thread.
const ROWS_PER_THREAD: usize = 20_000;
const THREADS_MAX: usize = 4;

/// A sum of SHA-256 hashes, modulo 2^256.
#[derive(Clone, Copy, Default, Debug, PartialEq, Eq)]
pub struct Digest {
    /// The number, its lowest part first.
    parts: [u64; 4],
}

impl Digest {
    /// Add the row of an owner.
    pub fn add_row(&mut self, owner_key: &[u8], row: &[u8]) {
        let mut hasher = Sha256::new();
        hasher.update((owner_key.len() as u16).to_be_bytes());
        hasher.update(owner_key);
        hasher.update(digested(row));
        self.add(Digest::from_octets(hasher.finalize().into()));
    }

    /// Return the digest that is the big-endian *number*.
    pub fn from_octets(number: [u8; 32]) -> Digest {
        let mut parts = [0; 4];
        for (part, octets) in parts.iter_mut().zip(number.rchunks_exact(8)) {
            *part = u64::from_be_bytes(octets.try_into().expect("8 octets"));
        }
        Digest { parts }
    }

    /// Add *other*.
    pub fn add(&mut self, other: Digest) {
        let mut carry = false;
        for (part, term) in self.parts.iter_mut().zip(other.parts) {
            let (sum, is_over) = part.overflowing_add(term);
            let (sum, is_over_again) = sum.overflowing_add(u64::from(carry));
            *part = sum;
            carry = is_over || is_over_again;
        }
    }

    /// Return the digest of all rows of *contents*; many are shared among threads.
    pub fn of(contents: &Contents, order: &Order) -> Digest {
        if order.len() <= ROWS_PER_THREAD {
            return Digest::of_rows(contents, order, 0..order.len());
        }
        let threads = available_parallelism().map_or(1, |count| count.get().min(THREADS_MAX));
        let size = order.len().div_ceil(threads).max(ROWS_PER_THREAD);
        let parts = (0..order.len().div_ceil(size)).map(|number| {
            let start = number * size;
            start..order.len().min(start + size)
        });
        let mut parts: Vec<Range<usize>> = parts.collect();
        let own = parts.pop().unwrap_or_default();
        scope(|scope| {
            let mut sum = Digest::default();
            let mut others = Vec::new();
            for part in parts {
                let rows = part.clone();
                let work = move || Digest::of_rows(contents, order, rows);
                match Builder::new().spawn_scoped(scope, work) {
                    Ok(other) => others.push(other),
                    Err(_) => sum.add(Digest::of_rows(contents, order, part)),
                }
            }
            sum.add(Digest::of_rows(contents, order, own));
            for other in others {
                sum.add(other.join().expect("adding up does not fail"));
            }
            sum
        })
    }

    fn of_rows(contents: &Contents, order: &Order, rows: Range<usize>) -> Digest {
        let (mut node, mut row, mut digest) = (Node::default(), Vec::new(), Digest::default());
        for at in rows {
            let (owner, key) = order.get(at);
            contents.fill(owner, &mut node);
            row.clear();
            node.compose_row(contents.name(owner), &mut row);
            digest.add_row(key, &row);
        }
        digest
    }

    /// Return the number, big-endian.
    pub fn octets(&self) -> [u8; 32] {
        let mut octets = [0; 32];
        for (part, place) in self.parts.iter().zip(octets.rchunks_exact_mut(8)) {
            place.copy_from_slice(&part.to_be_bytes());
        }
        octets
    }
}
