//! The numbered slots of the RRset cache, with an index by key.
//!
//! The index is a chained hash table of slot numbers. A `HashMap` would need a second copy of each
//! key, and would hash all keys again whenever it grows.

use std::hash::{BuildHasher, RandomState};
use std::iter::successors;
use std::mem::replace;
use std::ops::{Index, IndexMut};
use std::sync::Arc;

use crate::resolver::cache::invalidations::{Invalidations, Table};
use crate::resolver::cache::rrset_entry::{Key, RRsetEntry};
use crate::rrtypes::DNAME;

/// The end of a chain.
const END: u32 = u32::MAX;

/// A slot's place in the index. Links are stored apart from the entries, so that a search touches
/// little memory.
#[derive(Clone, Copy, Default)]
struct Link {
    hash: u32,
    next: u32,
}

/// The entries of a cache and their totals.
#[derive(Default)]
pub struct EntryTable {
    /// The invalidations against which entries are checked.
    pub invalidations: Arc<Invalidations>,
    slots: Vec<Option<RRsetEntry>>,
    links: Vec<Link>,
    free: Vec<u32>,
    /// The first slot of each chain. The length is 0 or a power of two.
    buckets: Vec<u32>,
    hasher: RandomState,
    size_octets: usize,
    nxdomains: usize,
    dnames: usize,
}

impl EntryTable {
    /// Return the number of entries.
    pub fn count(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Return the sum of the entries' sizes.
    pub fn size_octets(&self) -> usize {
        self.size_octets
    }

    /// Return whether any entry is an NXDOMAIN.
    pub fn has_nxdomains(&self) -> bool {
        self.nxdomains > 0
    }

    /// Return whether any entry has the type DNAME.
    pub fn has_dnames(&self) -> bool {
        self.dnames > 0
    }

    /// Return all slots, including the free ones.
    pub fn slots(&self) -> &[Option<RRsetEntry>] {
        &self.slots
    }

    /// Return the entry under *key*: live, expired or a tombstone.
    pub fn get(&self, key: Key<'_>) -> Option<&RRsetEntry> {
        self.find(key).map(|slot| &self[slot])
    }

    /// Return whether *entry* has not been withdrawn.
    pub fn is_valid(&self, entry: &RRsetEntry) -> bool {
        self.invalidations.is_valid(
            entry.stamp,
            Table::RRSET,
            [entry.key().0, &entry.rrtype.to_be_bytes()],
        )
    }

    /// Return the slot of the valid entry under *key*.
    pub fn find(&self, key: Key<'_>) -> Option<usize> {
        self.find_any(key).filter(|&slot| self.is_valid(&self[slot]))
    }

    /// Return the slot of the entry under *key*, even if it has been withdrawn.
    pub fn find_any(&self, key: Key<'_>) -> Option<usize> {
        let hash = self.hash(key);
        self.chain(hash).find(|&slot| self.links[slot].hash == hash && self[slot].key() == key)
    }

    /// Return the slot of the entry under *key* if the entry meets *condition*.
    pub fn find_if(&self, key: Key<'_>, condition: impl Fn(&RRsetEntry) -> bool) -> Option<usize> {
        self.find(key).filter(|&slot| condition(&self[slot]))
    }

    /// Put *entry*, whose key must be new, into the slot that was freed last, or into a new slot.
    pub fn insert(&mut self, mut entry: RRsetEntry) {
        entry.stamp = self.invalidations.stamp();
        let slot = self.free.pop().map_or_else(|| self.add_slot(), |slot| slot as usize);
        self.size_octets += entry.size_octets();
        self.nxdomains += usize::from(entry.hides());
        self.dnames += usize::from(entry.rrtype == DNAME);
        self.links[slot].hash = self.hash(entry.key());
        self.slots[slot] = Some(entry);
        self.link(slot);
    }

    /// Remove and return the entry in *slot*, which must be occupied.
    pub fn remove(&mut self, slot: usize) -> RRsetEntry {
        let entry = self.slots[slot].take().expect("the slot is occupied");
        self.size_octets -= entry.size_octets();
        self.nxdomains -= usize::from(entry.hides());
        self.dnames -= usize::from(entry.rrtype == DNAME);
        self.unlink(slot);
        self.free.push(slot as u32);
        entry
    }

    /// Append a slot and return its number. All existing slots must be occupied.
    fn add_slot(&mut self) -> usize {
        let slot = self.slots.len();
        if slot * 2 >= self.buckets.len() {
            self.buckets = vec![END; self.buckets.len().max(1) * 2];
            (0..slot).for_each(|occupied| self.link(occupied));
        }
        self.slots.push(None);
        self.links.push(Link::default());
        slot
    }

    fn link(&mut self, slot: usize) {
        let bucket = self.bucket(self.links[slot].hash);
        self.links[slot].next = replace(&mut self.buckets[bucket], slot as u32);
    }

    fn unlink(&mut self, slot: usize) {
        let Link { hash, next } = self.links[slot];
        let bucket = self.bucket(hash);
        let previous = self.chain(hash).take_while(|&other| other != slot).last();
        match previous {
            Some(previous) => self.links[previous].next = next,
            None => self.buckets[bucket] = next,
        }
    }

    fn chain(&self, hash: u32) -> impl Iterator<Item = usize> + '_ {
        let to_slot = |number: u32| (number != END).then_some(number as usize);
        let first = self.buckets.get(self.bucket(hash)).copied().and_then(to_slot);
        successors(first, move |&slot| to_slot(self.links[slot].next))
    }

    fn bucket(&self, hash: u32) -> usize {
        hash as usize & self.buckets.len().saturating_sub(1)
    }

    fn hash(&self, key: Key<'_>) -> u32 {
        self.hasher.hash_one(key) as u32
    }
}

impl Index<usize> for EntryTable {
    type Output = RRsetEntry;

    fn index(&self, slot: usize) -> &RRsetEntry {
        self.slots[slot].as_ref().expect("the slot is occupied")
    }
}

/// For changing the flags of an entry. Its key and kind must stay the same.
impl IndexMut<usize> for EntryTable {
    fn index_mut(&mut self, slot: usize) -> &mut RRsetEntry {
        self.slots[slot].as_mut().expect("the slot is occupied")
    }
}
