//! Decides whether a cache entry has been withdrawn. `dns_node.resolver.cache.invalidations`
//! explains generations and stamps, and compiles the rules.

use std::collections::HashMap;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{PoisonError, RwLock};

use crate::name::name_size;
use crate::resolver::question::{ancestors, Name, ROOT};

/// The bit of a stamp that marks data which may come from a reserve upstream.
const PROVISIONAL: u32 = 1;

/// The number of a table. Those of the shared store are the kinds of their records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Table(pub u8);

impl Table {
    pub(crate) const RRSET: Self = Table(1);
    pub(crate) const DELEGATION: Self = Table(2);
    pub(crate) const ADDRESS: Self = Table(3);
    pub(crate) const ZONE_STATUS: Self = Table(4);
    pub(crate) const SERVER: Self = Table(5);
    pub(crate) const REPLY: Self = Table(6);
    pub(crate) const PROOF: Self = Table(7);
    pub(crate) const FAILURE: Self = Table(8);
}

/// The table, the type (None: any), whether the names below are covered too, and the generation.
pub type Rule = (u8, Option<u16>, bool, u32);

/// The compiled list of invalidations.
#[derive(Default)]
pub struct Rules {
    /// The rules at each name.
    pub by_name: HashMap<Name, Vec<Rule>>,
    /// All entries of earlier generations are invalid.
    pub floor: u32,
    /// The provisional entries of earlier generations are invalid.
    pub reserve_ended: u32,
}

/// The invalidations that one worker has applied.
#[derive(Default)]
pub struct Invalidations {
    rules: RwLock<Rules>,
    latest: AtomicU32,
    provisional_before: AtomicU32,
    stamp: AtomicU32,
}

impl Invalidations {
    /// Replace the rules by those of the generation *latest*. The caller must then `enter` one.
    pub fn update(&self, rules: Rules, latest: u32, provisional_before: u32) {
        *self.rules.write().unwrap_or_else(PoisonError::into_inner) = rules;
        self.latest.store(latest, Relaxed);
        self.provisional_before.store(provisional_before, Relaxed);
    }

    /// Return the latest generation.
    pub fn latest(&self) -> u32 {
        self.latest.load(Relaxed)
    }

    /// Read and write entries in *generation* from now on; return the previous one.
    pub fn enter(&self, generation: u32) -> u32 {
        let is_provisional = generation < self.provisional_before.load(Relaxed);
        let previous = self.stamp() >> 1;
        self.stamp.store((generation << 1) | u32::from(is_provisional), Relaxed);
        previous
    }

    /// Return the stamp for a new entry.
    pub fn stamp(&self) -> u32 {
        self.stamp.load(Relaxed)
    }

    /// Return the stamp for a new entry of *table*.
    pub fn stamp_for(&self, table: Table) -> u32 {
        if table == Table::SERVER {
            self.latest() << 1
        } else {
            self.stamp()
        }
    }

    /// Return whether the entry of *table* with *stamp* is valid. Its *key* is in two parts.
    #[inline]
    pub fn is_valid(&self, stamp: u32, table: Table, key: [&[u8]; 2]) -> bool {
        stamp == self.stamp_for(table) || self.has_survived(stamp, table, key)
    }

    fn has_survived(&self, stamp: u32, table: Table, key: [&[u8]; 2]) -> bool {
        let (own, generation) = (self.stamp_for(table), stamp >> 1);
        let is_provisional = stamp & PROVISIONAL != 0;
        if generation >= own >> 1 {
            return !is_provisional || own & PROVISIONAL != 0;
        }
        let rules = self.rules.read().unwrap_or_else(PoisonError::into_inner);
        let has_ended = own & PROVISIONAL == 0 || generation < rules.reserve_ended;
        if generation < rules.floor || (is_provisional && has_ended) {
            return false;
        }
        let (table, owner, rrtype) = parse_key(table, key);
        !ancestors(owner).any(|name| {
            let covers = |&(of_table, of_type, is_subtree, made): &Rule| {
                generation < made
                    && of_table == table.0
                    && (is_subtree || name.len() == owner.len())
                    && (of_type.is_none() || of_type == rrtype)
            };
            rules.by_name.get(name).is_some_and(|found| found.iter().any(covers))
        })
    }
}

/// Return the table whose rules apply to a key, and the key's name and type.
fn parse_key(table: Table, [head, tail]: [&[u8]; 2]) -> (Table, &[u8], Option<u16>) {
    let Some(size) = name_size(head).filter(|_| table != Table::SERVER) else {
        return (table, ROOT, None);
    };
    match (&head[size..], tail) {
        ([], []) => (table, head, None),
        (&[high, low], []) | ([], &[high, low]) => {
            (table, &head[..size], Some(u16::from_be_bytes([high, low])))
        }
        _ => (Table::FAILURE, ROOT, None),
    }
}
