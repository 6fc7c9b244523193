//! The store, with the rows that have been written so far (`dns_node.store.transaction`).

use std::collections::BTreeMap;

use sha2::{Digest as _, Sha256};

use crate::zone_file::digest::Digest;
use crate::zone_file::sieve::Limits;

/// The tables that usual commands read or write.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs)]
pub enum Table {
    Zones,
    Names,
    Kv,
    History,
    Operations,
    Members,
    Secrets,
}

impl Table {
    /// Return the name that the table has in the store.
    pub fn name(self) -> &'static str {
        ["zones", "names", "kv", "history", "operations", "members", "secrets"][self as usize]
    }
}

/// The value of a row, None when there is none.
pub type Value = Option<Vec<u8>>;

/// The store before the commands.  Each method returns None if the store can't be read.
pub trait Stored {
    /// Return the value of a row.
    fn get(&mut self, table: Table, key: &[u8]) -> Option<Value>;
    /// Return the limits for zone data.
    fn limits(&mut self) -> Option<Limits>;
    /// Return whether records of the zone at *apex* may have comments.
    fn has_notes(&mut self, apex: &[u8]) -> Option<bool>;
}

/// Asks the store each question once, and keeps what is written.
pub struct Rows<S> {
    /// The store.
    pub stored: S,
    /// The rows to write, by table and key.
    pub written: BTreeMap<Table, BTreeMap<Vec<u8>, Value>>,
    /// What these add to the digest of the store.
    pub digest: Digest,
    /// The size of the values that were read or written.
    pub(super) octets: usize,
    read: BTreeMap<Table, BTreeMap<Vec<u8>, Value>>,
    // Usual commands change neither settings nor notes.
    limits: Option<Limits>,
    without_notes: Vec<Vec<u8>>,
}

impl<S: Stored> Rows<S> {
    pub(super) fn new(stored: S) -> Rows<S> {
        Rows {
            stored,
            written: BTreeMap::new(),
            digest: Digest::default(),
            octets: 0,
            read: BTreeMap::new(),
            limits: None,
            without_notes: Vec::new(),
        }
    }

    pub(super) fn get(&mut self, table: Table, key: &[u8]) -> Option<Value> {
        let known = [&self.written, &self.read].into_iter().find_map(|of| of.get(&table)?.get(key));
        if let Some(value) = known {
            return Some(value.clone());
        }
        let value = self.stored.get(table, key)?;
        self.octets += value.as_ref().map_or(0, Vec::len);
        self.read.entry(table).or_default().insert(key.to_vec(), value.clone());
        Some(value)
    }

    pub(super) fn limits(&mut self) -> Option<Limits> {
        self.limits = self.limits.or_else(|| self.stored.limits());
        self.limits
    }

    /// None unless no record of the zone at *apex* has a comment.
    pub(super) fn require_no_notes(&mut self, apex: &[u8]) -> Option<()> {
        if !self.without_notes.iter().any(|known| known == apex) {
            super::usual::require(!self.stored.has_notes(apex)?)?;
            self.without_notes.push(apex.to_vec());
        }
        Some(())
    }

    /// Write a row that the digest of the store does not cover.
    pub(super) fn put(&mut self, table: Table, key: Vec<u8>, value: Value) {
        self.octets += value.as_ref().map_or(0, Vec::len);
        self.written.entry(table).or_default().insert(key, value);
    }

    /// Write a row that it covers; *old* is the one before.
    pub(super) fn set(&mut self, table: Table, key: Vec<u8>, old: Option<&[u8]>, value: Value) {
        let hash = |value: Option<&[u8]>| {
            let Some(value) = value else { return Digest::default() };
            let mut hasher = Sha256::new();
            let size = (key.len() as u16).to_be_bytes();
            for part in [table.name().as_bytes(), b"\0", &size, &key, value] {
                hasher.update(part);
            }
            Digest::from_octets(hasher.finalize().into())
        };
        self.digest.subtract(hash(old));
        self.digest.add(hash(value.as_deref()));
        self.put(table, key, value);
    }
}
