//! The RRset cache of one worker. Its rules are explained in `dns_node.resolver.cache.rrset_cache`.
//!
//! This file stores and removes entries; `lookup` finds them.

mod failures;
mod lookup;
mod shared_entries;

use std::collections::HashSet;
use std::sync::Arc;

use crate::cached_reply::PREFETCH;
use crate::resolver::cache::entry_table::EntryTable;
use crate::resolver::cache::invalidations::Invalidations;
use crate::resolver::cache::packing::{pack_negative, pack_rrset};
pub use crate::resolver::cache::rrset_entry::WHOLE_NAME;
use crate::resolver::cache::rrset_entry::{Kind, RRsetEntry, State};
use crate::resolver::cache::shared_store::SharedTable;
use crate::resolver::cache::stale_entries::find_superseded;
use crate::resolver::question::{Credibility, LookupResult, Name, OwnedRRset, Security};
use crate::resolver::settings::CacheSettings;

const RRSET_SIZE_OCTETS_MAX: usize = 65_536;
const PROOFS_SIZE_OCTETS_MAX: usize = 4096;
const SECOND_CHANCES_MAX: usize = 32;

/// What the cache has for a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cached {
    /// An unexpired result.
    Fresh(LookupResult),
    /// An unexpired result that is about to expire.
    Due(LookupResult),
    /// A result that only Python serves: stale data, or YXDOMAIN from a cached DNAME.
    Stale,
    /// Nothing usable.
    Missing,
}

/// A cache hit, valid until entries are stored or removed.
#[derive(Clone, Copy, Debug)]
pub struct Found {
    /// The slot of the entry in `RRsetCache::entries`.
    pub slot: usize,
    /// The remaining TTL, or the TTL for stale answers.
    pub ttl_s: u32,
    /// Whether the entry has expired.
    pub is_stale: bool,
    /// Whether the entry is about to expire, so that a prefetch renews it.
    pub is_due: bool,
}

/// RRsets, negative answers and resolution failures.
pub struct RRsetCache {
    /// The number of searches that found fresh data.
    pub hits: u64,
    /// The number of searches that found no fresh data.
    pub misses: u64,
    /// The number of entries removed for lack of room.
    pub evictions: u64,
    /// The last part of an entry's lifetime, in which a prefetch renews it.
    pub prefetch_percent: u32,
    /// The table shared with this node's other workers, if there are any.
    pub shared: Option<SharedTable>,
    /// The keys of new entries not yet published to Redis, or None if publishing is off.
    pub learnt: Option<HashSet<(Name, u16)>>,
    size_octets_max: usize,
    settings: CacheSettings,
    trusts_unproven_nxdomain: bool,
    entries: EntryTable,
    hand: usize,
    next_swept: usize,
}

impl RRsetCache {
    /// Return an empty cache. Unless *trusts_unproven_nxdomain* is set, an NXDOMAIN covers the
    /// names below it only if it is secure.
    pub fn new(
        size_octets_max: usize,
        settings: CacheSettings,
        trusts_unproven_nxdomain: bool,
    ) -> Self {
        RRsetCache {
            hits: 0,
            misses: 0,
            evictions: 0,
            prefetch_percent: PREFETCH.percent,
            shared: None,
            learnt: None,
            size_octets_max,
            settings,
            trusts_unproven_nxdomain,
            entries: EntryTable::default(),
            hand: 0,
            next_swept: 0,
        }
    }

    /// Check the entries against *invalidations*.
    pub fn set_invalidations(&mut self, invalidations: Arc<Invalidations>) {
        self.entries.invalidations = invalidations;
    }

    /// Return the entries as they are, including expired ones and tombstones.
    pub fn entries(&self) -> &EntryTable {
        &self.entries
    }

    /// Store an RRset, expiring no later than *until_s*; return whether it was stored. An RRset
    /// that was expanded from a wildcard expires with its *proofs*.
    pub fn put(
        &mut self,
        rrset: &OwnedRRset,
        proofs: &[OwnedRRset],
        credibility: Credibility,
        now_s: f64,
        until_s: f64,
    ) -> bool {
        let proof_ttls_s = proofs.iter().map(|proof| proof.ttl_s);
        let mut ttl_s = proof_ttls_s.fold(rrset.ttl_s.min(self.settings.ttl_max_s), u32::min);
        if rrset.security != Security::Secure {
            ttl_s = ttl_s.max(self.settings.ttl_min_s);
        }
        if until_s < now_s + f64::from(ttl_s) {
            ttl_s = (until_s - now_s) as u32;
        }
        if rrset.security == Security::Bogus || rrset.rdatas.is_empty() || ttl_s == 0 {
            return false;
        }
        let state = State { kind: Kind::RRset, credibility, security: rrset.security };
        let (key, packed) = ((&rrset.owner[..], rrset.rrtype), pack_rrset(rrset, proofs, ttl_s));
        self.store(RRsetEntry::new(key, &packed, state, ttl_s, now_s + f64::from(ttl_s)), now_s)
    }

    /// Store a negative answer for *ttl_s* at most; return whether it was stored. *rrtype* is
    /// `WHOLE_NAME` for an NXDOMAIN.
    #[allow(clippy::too_many_arguments)]
    pub fn put_negative(
        &mut self,
        owner: &[u8],
        rrtype: u16,
        authority: &[OwnedRRset],
        security: Security,
        ttl_s: u32,
        credibility: Credibility,
        now_s: f64,
    ) -> bool {
        let ttl_s = ttl_s.min(self.settings.negative_ttl_max_s);
        if security == Security::Bogus || ttl_s == 0 {
            return false;
        }
        let (packed, expires_s) = (pack_negative(authority, ttl_s), now_s + f64::from(ttl_s));
        let state = State { kind: Kind::Negative, credibility, security };
        packed.len() <= PROOFS_SIZE_OCTETS_MAX
            && self.store(RRsetEntry::new((owner, rrtype), &packed, state, ttl_s, expires_s), now_s)
    }

    /// Record that an uncacheable answer was received, so that older entries are no longer served.
    pub fn put_tombstone(
        &mut self,
        owner: &[u8],
        rrtype: u16,
        credibility: Credibility,
        security: Security,
        now_s: f64,
    ) {
        let state = State { kind: Kind::Tombstone, credibility, security };
        self.store(RRsetEntry::tombstone((owner, rrtype), state, now_s), now_s);
    }

    /// Store an entry from a file or from Redis, unless it has expired or a newer tombstone has
    /// invalidated it. Return whether it was stored.
    pub fn load(&mut self, entry: RRsetEntry, now_s: f64) -> bool {
        let ends = |own: &RRsetEntry| own.is(Kind::Tombstone) && own.expires_s >= entry.learnt_s();
        let is_ended = self.entries.get(entry.key()).is_some_and(ends);
        let is_from_the_past = entry.expires_s <= now_s + f64::from(entry.ttl_s);
        entry.is_fresh(now_s) && is_from_the_past && !is_ended && self.store(entry, now_s)
    }

    /// Store a new *entry*, here and in the shared table.
    fn store(&mut self, entry: RRsetEntry, now_s: f64) -> bool {
        let is_accepted = self.make_room_for(&entry, now_s);
        if is_accepted {
            self.publish(&entry, now_s);
            self.entries.insert(entry);
        }
        is_accepted
    }

    /// Store an *entry* from the shared table.
    fn store_copy(&mut self, entry: RRsetEntry, now_s: f64) -> bool {
        self.make_room_for(&entry, now_s).then(|| self.entries.insert(entry)).is_some()
    }

    /// Return whether *entry* may be stored. If so, remove what it replaces or displaces.
    fn make_room_for(&mut self, entry: &RRsetEntry, now_s: f64) -> bool {
        if entry.size_octets() > RRSET_SIZE_OCTETS_MAX.min(self.size_octets_max / 4) {
            return false;
        }
        if let Some(slot) = self.entries.find_any(entry.key()) {
            let old = &self.entries[slot];
            if now_s < old.expires_s
                && old.strength() > entry.strength()
                && self.entries.is_valid(old)
            {
                return false;
            }
            self.entries.remove(slot);
        }
        for slot in find_superseded(&self.entries, entry) {
            let old = self.entries.remove(slot);
            let tombstone = RRsetEntry::tombstone(old.key(), old.state, old.learnt_s());
            self.publish(&tombstone, now_s);
            self.entries.insert(tombstone);
        }
        self.evict(entry.size_octets());
        true
    }

    /// Queue the key of an entry that was just received from servers for Redis.
    pub fn note_learnt(&mut self, owner: &[u8], rrtype: u16) {
        if let Some(learnt) = &mut self.learnt {
            learnt.insert((owner.to_vec(), rrtype));
        }
    }

    /// Remove the entries that are withdrawn, or too old even for a stale answer, from the next
    /// *slots_max* slots; return their number.
    pub fn sweep(&mut self, now_s: f64, slots_max: usize) -> usize {
        let (slots, stale_s) = (self.entries.slots().len(), f64::from(self.settings.stale_max_s));
        let is_too_old = |entry: &RRsetEntry| {
            now_s >= entry.expires_s + if entry.is(Kind::Failure) { 0.0 } else { stale_s }
        };
        let mut removed = 0;
        for _ in 0..slots_max.min(slots) {
            let slot = advance(&mut self.next_swept, slots);
            let entry = self.entries.slots()[slot].as_ref();
            if entry.is_some_and(|entry| is_too_old(entry) || !self.entries.is_valid(entry)) {
                self.entries.remove(slot);
                removed += 1;
            }
        }
        removed
    }

    /// Make room for *size_octets* with the CLOCK algorithm.
    fn evict(&mut self, size_octets: usize) {
        let mut skips_left = SECOND_CHANCES_MAX;
        while self.entries.size_octets() + size_octets > self.size_octets_max {
            let slot = advance(&mut self.hand, self.entries.slots().len());
            let Some(entry) = &self.entries.slots()[slot] else { continue };
            if entry.is_used && skips_left > 0 {
                skips_left -= 1;
                self.entries[slot].is_used = false;
            } else {
                self.evictions += 1;
                self.entries.remove(slot);
            }
        }
    }
}

/// Return the slot that *hand* points to, and move the hand to the next one.
fn advance(hand: &mut usize, slots: usize) -> usize {
    let slot = *hand % slots;
    *hand = slot + 1;
    slot
}
