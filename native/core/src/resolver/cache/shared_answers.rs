//! The shared-memory table with the latest answers of a node's workers. Its format is described in
//! `dns_node.resolver.cache.shared_answers`.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::resolver::cache::rrset_entry::{Key, Kind, RRsetEntry, State};
use crate::resolver::question::Security;
use crate::siphash::siphash24;

const SLOT_OCTETS: usize = 256;
const WORD_OCTETS: usize = 8;
const SLOT_WORDS: usize = SLOT_OCTETS / WORD_OCTETS;

const TIME_AT: usize = 8;
const STATE_AT: usize = 16;
const SIZE_AT: usize = 17;
const IS_DIGEST_AT: usize = 18;
const DATA_AT: usize = 19;

/// One worker's access to the table.
pub struct SharedAnswers {
    /// The table, which has at least one slot.
    pub table: &'static [AtomicU64],
    /// The secret of the node.
    pub hash_key: [u8; 16],
    /// The ID of the cache-sharing group. Answers of other groups are not read.
    pub group: Vec<u8>,
    /// When the cache of this worker was last flushed. Earlier answers are not read.
    pub since_s: f64,
    /// Whether only validated answers are posted.
    pub needs_validated: bool,
}

impl SharedAnswers {
    /// Publish *entry*, an answer or a tombstone, unless the table has a newer one.
    pub fn post(&self, entry: &RRsetEntry) {
        if self.needs_validated && entry.state.security == Security::Indeterminate {
            return;
        }
        let (key, learnt_s) = (entry.key(), entry.learnt_s());
        let slot = self.slot(key);
        let posted_s = f64::from_bits(slot[TIME_AT / WORD_OCTETS].load(Ordering::Relaxed));
        if posted_s > learnt_s && self.verified_data(key, &load(slot)).is_some() {
            return;
        }
        let digest = (entry.packed().len() > SLOT_OCTETS - DATA_AT).then(|| self.digest(entry));
        let data = digest.as_ref().map_or(entry.packed(), |digest| digest);
        let head = [entry.state.to_bits(), data.len() as u8, digest.is_some().into()];
        let body = [&learnt_s.to_le_bytes()[..], &head, data].concat();
        store(slot, &self.hash(key, &body));
        store(&slot[TIME_AT / WORD_OCTETS..], &body);
    }

    /// Return the entry that a worker posted under *key*. If only a digest was posted, return a
    /// tombstone, or None if the digest matches *own*, this worker's entry.
    pub fn find(&self, key: Key<'_>, own: Option<&RRsetEntry>, now_s: f64) -> Option<RRsetEntry> {
        let copy = load(self.slot(key));
        let data = self.verified_data(key, &copy)?;
        let learnt_s = f64::from_le_bytes(*copy[TIME_AT..].first_chunk()?);
        let (state, is_digest) = (State::from_bits(copy[STATE_AT])?, copy[IS_DIGEST_AT] != 0);
        // The upper bound is for a clock that was set back.
        if !(self.since_s..=now_s + 1.0).contains(&learnt_s) {
            return None;
        }
        if is_digest && own.is_some_and(|own| !own.is(Kind::Tombstone) && self.digest(own) == data)
        {
            return None;
        }
        if is_digest || data.is_empty() {
            return Some(RRsetEntry::tombstone(key, state, learnt_s));
        }
        let mut entry = RRsetEntry::parse(key, data, state, learnt_s)?;
        entry.expires_s += f64::from(entry.ttl_s);
        Some(entry)
    }

    /// Return the data in the *copy* of a slot, or None if it is damaged or has another key.
    fn verified_data<'a>(&self, key: Key<'_>, copy: &'a [u8; SLOT_OCTETS]) -> Option<&'a [u8]> {
        let used = copy.get(..DATA_AT + usize::from(copy[SIZE_AT]))?;
        let (checksum, body) = used.split_at(TIME_AT);
        (self.hash(key, body) == checksum).then_some(&used[DATA_AT..])
    }

    fn slot(&self, key: Key<'_>) -> &[AtomicU64] {
        let slots = (self.table.len() / SLOT_WORDS) as u64;
        let number = u64::from_le_bytes(self.hash(key, b"")) % slots;
        &self.table[number as usize * SLOT_WORDS..][..SLOT_WORDS]
    }

    /// Return a digest of the records of *entry*, without TTLs, signatures and proofs.
    fn digest(&self, entry: &RRsetEntry) -> [u8; 8] {
        let rrset = entry.is(Kind::RRset).then(|| entry.unpack(0)?.answer.pop()).flatten();
        let mut rdatas = rrset.unwrap_or_default().rdatas;
        rdatas.iter_mut().for_each(|rdata| rdata.make_ascii_lowercase());
        rdatas.sort_unstable();
        siphash24(&self.hash_key, &[&self.group[..], &rdatas.concat()].concat()).to_le_bytes()
    }

    fn hash(&self, (name, rrtype): Key<'_>, body: &[u8]) -> [u8; 8] {
        let octets = [&self.group[..], name, &rrtype.to_be_bytes(), body].concat();
        siphash24(&self.hash_key, &octets).to_le_bytes()
    }
}

/// Copy *slot*, which another worker may be writing.
fn load(slot: &[AtomicU64]) -> [u8; SLOT_OCTETS] {
    let mut copy = [0; SLOT_OCTETS];
    for (part, word) in copy.chunks_exact_mut(WORD_OCTETS).zip(slot) {
        part.copy_from_slice(&word.load(Ordering::Relaxed).to_le_bytes());
    }
    copy
}

/// Write *octets* to the start of *words*, padded with zeros to a whole word.
fn store(words: &[AtomicU64], octets: &[u8]) {
    for (word, part) in words.iter().zip(octets.chunks(WORD_OCTETS)) {
        let mut padded = [0; WORD_OCTETS];
        padded[..part.len()].copy_from_slice(part);
        word.store(u64::from_le_bytes(padded), Ordering::Relaxed);
    }
}
