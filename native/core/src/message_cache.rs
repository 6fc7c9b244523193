//! The message cache (L1): whole replies as octets; defined by `dns_node.resolver.cache.message_cache`,
//! whose rules this follows operation for operation.
//!
//! One hash of the name finds the first of its entries; the entries of one name (its types, DO, CD)
//! are a short chain.  So a name is flushed without a look at the others.

use std::cell::Cell;
use std::collections::hash_map::RandomState;
use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, Hasher};
use std::sync::Arc;

use crate::cached_reply::{CachedReply, Found, Key, Prefetch, PREFETCH};
use crate::resolver::cache::invalidations::Invalidations;

/// Used entries that one new entry passes over: putting never takes long.
pub const CHANCES_MAX: usize = 32;

const NONE: u32 = u32::MAX;

struct Entry {
    reply: CachedReply,
    stamp: Cell<u32>,
    is_used: bool,
    older: u32,
    newer: u32,
    next_of_name: u32,
}

/// The message cache of one worker.
pub struct MessageCache {
    /// The invalidations against which entries are checked.
    pub invalidations: Arc<Invalidations>,
    /// How long what is over stays.
    pub stale_s: u32,
    /// When replies are due for a refresh.
    pub prefetch: Prefetch,
    /// How often the replies with each tag were found; the index is the tag.
    pub tag_uses: Vec<u64>,
    size_octets_max: usize,
    size_octets: usize,
    slots: Vec<Option<Entry>>,
    free: Vec<u32>,
    /// The first slot of the entries whose name has this hash.
    names: HashMap<u64, u32, BuildHasherDefault<AsItIs>>,
    hasher: RandomState,
    oldest: u32,
    newest: u32,
    next_slot: usize,
}

impl MessageCache {
    /// An empty cache that holds at most *size_octets_max*.
    pub fn new(size_octets_max: usize) -> Self {
        MessageCache {
            invalidations: Arc::default(),
            stale_s: 0,
            prefetch: PREFETCH,
            tag_uses: Vec::new(),
            size_octets_max,
            size_octets: 0,
            slots: Vec::new(),
            free: Vec::new(),
            names: HashMap::default(),
            hasher: RandomState::new(),
            oldest: NONE,
            newest: NONE,
            next_slot: 0,
        }
    }

    /// What it may hold.
    pub fn size_octets_max(&self) -> usize {
        self.size_octets_max
    }

    /// The size of all entries together.
    pub fn size_octets(&self) -> usize {
        self.size_octets
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Whether there is no entry.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Keep *message*, a reply without OPT to the question of *key*, for at most *ttl_s*; false,
    /// with nothing kept under the key, when it is none, lives for no second or is larger than a
    /// quarter of the cache.
    pub fn put(
        &mut self,
        key: &Key,
        message: &[u8],
        ttl_s: u32,
        now_s: f64,
        error: Option<u16>,
    ) -> bool {
        self.keep(key, CachedReply::new(key, message, ttl_s, now_s, error, false))
    }

    /// As `put`, for a *reply* whose uses are counted under *tag*.
    pub fn put_tagged(&mut self, key: &Key, mut reply: Option<CachedReply>, tag: u32) -> bool {
        if let Some(reply) = &mut reply {
            reply.tag = tag;
        }
        self.count_uses(tag, 0);
        self.keep(key, reply)
    }

    /// Count *number* replies with *tag* that were sent without `find`.
    pub fn count_uses(&mut self, tag: u32, number: usize) {
        if self.tag_uses.len() <= tag as usize {
            self.tag_uses.resize(tag as usize + 1, 0);
        }
        if tag != 0 {
            self.tag_uses[tag as usize] += number as u64;
        }
    }

    /// Take back the use that `find` has just counted for a reply with *tag*.
    pub fn discount_use(&mut self, tag: u32) {
        if tag != 0 {
            self.tag_uses[tag as usize] -= 1;
        }
    }

    fn keep(&mut self, key: &Key, reply: Option<CachedReply>) -> bool {
        if let Some(slot) = self.slot_of(key) {
            self.remove(slot);
        }
        let Some(reply) = reply else { return false };
        let size_octets = reply.size_octets();
        if size_octets > self.size_octets_max / 4 {
            return false;
        }
        self.make_room(size_octets);
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            (self.slots.len() - 1) as u32
        });
        let hash = self.hasher.hash_one(key.qname);
        let next_of_name = self.names.insert(hash, slot).unwrap_or(NONE);
        self.slots[slot as usize] = Some(Entry {
            reply,
            stamp: self.invalidations.stamp().into(),
            is_used: false,
            older: NONE,
            newer: NONE,
            next_of_name,
        });
        self.enqueue(slot);
        self.size_octets += size_octets;
        true
    }

    /// The entry of *key*; None when there is none, or it has expired.
    pub fn find(&mut self, key: &Key, now_s: f64) -> Option<Found<'_>> {
        let slot = self.valid_slot_of(key)?;
        let reply = &self.entry(slot).reply;
        if reply.is_over(now_s) {
            if reply.is_gone(now_s, self.stale_s) {
                self.remove(slot);
            }
            return None;
        }
        let (prefetch, tag) = (self.prefetch, reply.tag);
        if tag != 0 {
            self.tag_uses[tag as usize] += 1;
        }
        let entry = self.entry_mut(slot);
        entry.is_used = true;
        Some(entry.reply.at(now_s, prefetch))
    }

    /// Return the live reply under *key*, without counting a use.
    pub fn peek(&self, key: &Key, now_s: f64) -> Option<&CachedReply> {
        Some(&self.entry(self.valid_slot_of(key)?).reply).filter(|reply| !reply.is_over(now_s))
    }

    /// Forget all replies about *qname*; return how many there were.
    pub fn flush_name(&mut self, qname: &[u8]) -> usize {
        let mut slots = Vec::new();
        let hash = self.hasher.hash_one(qname);
        let mut slot = self.names.get(&hash).copied().unwrap_or(NONE);
        while slot != NONE {
            let entry = self.entry(slot);
            if entry.reply.qname() == qname {
                slots.push(slot);
            }
            slot = entry.next_of_name;
        }
        slots.sort_unstable();
        self.remove_all(&slots)
    }

    /// Forget everything; return how many replies that were.
    pub fn flush_all(&mut self) -> usize {
        let number = self.len();
        let (stale_s, prefetch) = (self.stale_s, self.prefetch);
        let (tag_uses, empty) =
            (std::mem::take(&mut self.tag_uses), Self::new(self.size_octets_max));
        let invalidations = self.invalidations.clone();
        *self = MessageCache { invalidations, stale_s, prefetch, tag_uses, ..empty };
        number
    }

    /// Forget what is over in the next *slots_max* slots; return how many entries that were.
    pub fn sweep(&mut self, now_s: f64, slots_max: usize) -> usize {
        let mut gone = 0;
        for _ in 0..slots_max.min(self.slots.len()) {
            let slot = self.next_slot % self.slots.len();
            let is_gone =
                |entry: &Entry| entry.reply.is_gone(now_s, self.stale_s) || !self.is_valid(entry);
            if self.slots[slot].as_ref().is_some_and(is_gone) {
                self.remove(slot as u32);
                gone += 1;
            }
            self.next_slot = slot + 1;
        }
        gone
    }

    fn entry(&self, slot: u32) -> &Entry {
        self.slots[slot as usize].as_ref().expect("a slot that is linked to holds an entry")
    }

    fn entry_mut(&mut self, slot: u32) -> &mut Entry {
        self.slots[slot as usize].as_mut().expect("a slot that is linked to holds an entry")
    }

    /// Return whether *entry* is valid. If so, renew its stamp, so that it is checked only once.
    fn is_valid(&self, entry: &Entry) -> bool {
        let stamp = self.invalidations.stamp();
        if entry.stamp.get() != stamp
            && entry.reply.is_valid(entry.stamp.get(), &self.invalidations)
        {
            entry.stamp.set(stamp);
        }
        entry.stamp.get() == stamp
    }

    fn valid_slot_of(&self, key: &Key) -> Option<u32> {
        self.slot_of(key).filter(|&slot| self.is_valid(self.entry(slot)))
    }

    fn slot_of(&self, key: &Key) -> Option<u32> {
        let mut slot = *self.names.get(&self.hasher.hash_one(key.qname))?;
        while slot != NONE {
            let entry = self.entry(slot);
            if entry.reply.is_under(key) {
                return Some(slot);
            }
            slot = entry.next_of_name;
        }
        None
    }

    fn make_room(&mut self, size_octets: usize) {
        let mut chances = CHANCES_MAX;
        while self.size_octets + size_octets > self.size_octets_max {
            let oldest = self.oldest;
            if self.entry(oldest).is_used && chances > 0 {
                chances -= 1;
                self.entry_mut(oldest).is_used = false;
                self.dequeue(oldest);
                self.enqueue(oldest);
            } else {
                self.remove(oldest);
            }
        }
    }

    fn remove_all(&mut self, slots: &[u32]) -> usize {
        for &slot in slots {
            self.remove(slot);
        }
        slots.len()
    }

    fn remove(&mut self, slot: u32) {
        self.dequeue(slot);
        let entry = self.slots[slot as usize].take().expect("who removes has found");
        let hash = self.hasher.hash_one(entry.reply.qname());
        let first = self.names[&hash];
        if first == slot {
            if entry.next_of_name == NONE {
                self.names.remove(&hash);
            } else {
                self.names.insert(hash, entry.next_of_name);
            }
        } else {
            let mut before = first;
            while self.entry(before).next_of_name != slot {
                before = self.entry(before).next_of_name;
            }
            self.entry_mut(before).next_of_name = entry.next_of_name;
        }
        self.free.push(slot);
        self.size_octets -= entry.reply.size_octets();
    }

    fn enqueue(&mut self, slot: u32) {
        let newest = self.newest;
        let entry = self.entry_mut(slot);
        entry.older = newest;
        entry.newer = NONE;
        if newest == NONE {
            self.oldest = slot;
        } else {
            self.entry_mut(newest).newer = slot;
        }
        self.newest = slot;
    }

    fn dequeue(&mut self, slot: u32) {
        let entry = self.entry(slot);
        let (older, newer) = (entry.older, entry.newer);
        if older == NONE {
            self.oldest = newer;
        } else {
            self.entry_mut(older).newer = newer;
        }
        if newer == NONE {
            self.newest = older;
        } else {
            self.entry_mut(newer).older = older;
        }
    }
}

/// The key is a keyed hash already.
#[derive(Default)]
pub(crate) struct AsItIs(u64);

impl Hasher for AsItIs {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, _: &[u8]) {
        unreachable!("the keys are u64");
    }

    fn write_u64(&mut self, number: u64) {
        self.0 = number;
    }
}
