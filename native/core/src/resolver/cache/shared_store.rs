//! A hash table in memory that all workers of a node map. It has no locks, and may lose any entry.
//! `dns_node.resolver.cache.shared_store` describes the layout.

use std::hash::Hasher;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::Arc;

use siphasher::sip::SipHasher24;

use crate::resolver::cache::invalidations::{Invalidations, Table};

const BUCKET: usize = 8;
const INDEX_SHARE: usize = 16;
const RECORD_WORDS_MAX: usize = 8400;
const TAG_BITS: u32 = 16;
const TAG: u64 = (1 << TAG_BITS) - 1;
const KIND: u64 = 7;
const POSITION: u64 = (1 << 48) - 1;
/// The checksum and the sizes.
const HEADER_OCTETS: usize = 16;
/// The kind and the group, with which every key begins.
const PREFIX_OCTETS: usize = 9;
const KEY_AT: usize = HEADER_OCTETS + PREFIX_OCTETS;
/// The stamp, with which every value begins.
const STAMP_OCTETS: usize = 4;
const SAMPLE: usize = 1000;

/// The records of one kind and group.
#[derive(Clone)]
pub struct SharedTable {
    /// The invalidations against which entries are checked.
    pub invalidations: Arc<Invalidations>,
    head: &'static AtomicU64,
    index: &'static [AtomicU64],
    ring: &'static [AtomicU64],
    hasher: SipHasher24,
    prefix: [u8; PREFIX_OCTETS],
}

impl std::fmt::Debug for SharedTable {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("SharedTable").finish_non_exhaustive()
    }
}

impl SharedTable {
    /// Return the table of *kind* and *group* in the store at *words*; None if that is too small.
    pub fn new(
        words: &'static [AtomicU64],
        secret: &[u8; 16],
        kind: u8,
        group: [u8; 8],
    ) -> Option<Self> {
        let (index, ring) = words.split_at(words.len() / INDEX_SHARE / BUCKET * BUCKET);
        let mut prefix = [kind; PREFIX_OCTETS];
        prefix[1..].copy_from_slice(&group);
        let hasher = SipHasher24::new_with_key(secret);
        (ring.len() > RECORD_WORDS_MAX).then(|| SharedTable {
            invalidations: Arc::default(),
            head: &index[0],
            index: &index[BUCKET..],
            ring,
            hasher,
            prefix,
        })
    }

    /// Return a hasher whose results only the workers of this node can compute.
    pub fn hasher(&self) -> SipHasher24 {
        self.hasher
    }

    /// Return the value under the key that consists of *name* and *suffix*.
    pub fn get(&self, name: &[u8], suffix: &[u8]) -> Option<Vec<u8>> {
        let (slots, tag) = self.locate(name, suffix);
        slots.iter().find_map(|slot| {
            let word = Some(slot.load(Acquire)).filter(|word| word & TAG == tag)?;
            let (mut record, value_at) = self.read(word)?;
            let key = record[HEADER_OCTETS..value_at].strip_prefix(&self.prefix)?;
            key.strip_prefix(name)
                .filter(|rest| *rest == suffix && self.is_valid(&record, value_at))?;
            if self.age(word) > self.ring_words() / 2 {
                // This fails if the record has been replaced in the meantime.
                let _ = slot.compare_exchange(word, self.append(&record) | tag, Release, Relaxed);
            }
            record.drain(..value_at + STAMP_OCTETS);
            Some(record)
        })
    }

    /// Store *value* under the key that consists of *name* and *suffix*, unless it is too large.
    pub fn put(&self, name: &[u8], suffix: &[u8], value: &[u8]) {
        let sizes = (PREFIX_OCTETS + name.len() + suffix.len()) as u64
            | ((STAMP_OCTETS + value.len()) as u64) << 32;
        let stamp = self.invalidations.stamp_for(Table(self.prefix[0])).to_le_bytes();
        let mut record =
            [&[0; 8][..], &sizes.to_le_bytes(), &self.prefix, name, suffix, &stamp, value].concat();
        if record.len() > RECORD_WORDS_MAX * 8 {
            return;
        }
        let checksum = self.hasher.hash(&record[8..]);
        record[..8].copy_from_slice(&checksum.to_le_bytes());
        let (slots, tag) = self.locate(name, suffix);
        let words = slots.iter().map(|slot| (slot, slot.load(Acquire)));
        let same = words.clone().find(|(_, word)| word & TAG == tag);
        let fits = |word| {
            self.age(word) <= self.ring_words() / 2 && self.place(word)[1].load(Relaxed) == sizes
        };
        if let Some((_, word)) = same.filter(|&(_, word)| fits(word)) {
            write(self.place(word), &record);
        } else if let Some((slot, _)) =
            same.or_else(|| words.rev().max_by_key(|&(_, word)| self.age(word)))
        {
            slot.store(self.append(&record) | tag, Release);
        }
    }

    fn is_valid(&self, record: &[u8], value_at: usize) -> bool {
        let (table, key) = (Table(self.prefix[0]), &record[KEY_AT..value_at]);
        record[value_at..].first_chunk().is_some_and(|&stamp| {
            self.invalidations.is_valid(u32::from_le_bytes(stamp), table, [key, b""])
        })
    }

    /// Return the slot, key and value of each record of this group, from *first_slot* on.
    pub fn items(&self, first_slot: usize) -> impl Iterator<Item = (usize, Vec<u8>, Vec<u8>)> + '_ {
        self.records(first_slot)
            .filter(|(_, record, _)| record[HEADER_OCTETS..].starts_with(&self.prefix))
            .filter(|(_, record, value_at)| self.is_valid(record, *value_at))
            .map(|(slot, record, value_at)| {
                (slot, record[KEY_AT..value_at].into(), record[value_at + STAMP_OCTETS..].into())
            })
    }

    /// Return the number of records in all groups, and their size in octets. For more than
    /// `SAMPLE` records, both are estimates.
    pub fn size(&self) -> (u64, u64) {
        let sample: Vec<_> = self.records(0).take(SAMPLE).collect();
        let slots = sample.get(SAMPLE - 1).map_or(self.index.len(), |(slot, ..)| slot + 1);
        let valid = sample.iter().filter(|(_, record, value_at)| self.is_valid(record, *value_at));
        let (count, octets) = valid
            .fold((0, 0), |(count, octets), (_, record, _)| (count + 1, octets + record.len()));
        let scale = |number: usize| number as u64 * self.index.len() as u64 / slots as u64;
        (scale(count), scale(octets))
    }

    /// Return the slot of each intact record of this kind, with the result of `read`.
    fn records(&self, first_slot: usize) -> impl Iterator<Item = (usize, Vec<u8>, usize)> + '_ {
        // Reading the index of an unused store would allocate its memory.
        let index = if self.head.load(Relaxed) == 0 { &[] } else { self.index };
        let words = index
            .iter()
            .enumerate()
            .skip(first_slot)
            .map(|(slot, word)| (slot, word.load(Acquire)));
        words.filter(|(_, word)| word & KIND == u64::from(self.prefix[0])).filter_map(
            |(slot, word)| self.read(word).map(|(record, value_at)| (slot, record, value_at)),
        )
    }

    fn locate(&self, name: &[u8], suffix: &[u8]) -> (&[AtomicU64], u64) {
        let mut hasher = self.hasher;
        [&self.prefix[..], name, suffix].iter().for_each(|part| hasher.write(part));
        let number = hasher.finish();
        let bucket = (number >> TAG_BITS) % (self.index.len() / BUCKET) as u64;
        (
            &self.index[bucket as usize * BUCKET..][..BUCKET],
            number & TAG & !KIND | u64::from(self.prefix[0]),
        )
    }

    fn ring_words(&self) -> u64 {
        (self.ring.len() - RECORD_WORDS_MAX) as u64
    }

    /// Return the number of words appended since the record that the index *word* points to.
    fn age(&self, word: u64) -> u64 {
        match word {
            0 => POSITION,
            _ => self.head.load(Relaxed).wrapping_sub(word >> TAG_BITS) & POSITION,
        }
    }

    fn place(&self, word: u64) -> &[AtomicU64] {
        &self.ring[((word >> TAG_BITS) % self.ring_words()) as usize..][..RECORD_WORDS_MAX]
    }

    /// Return a copy of the record that the index *word* points to, and the offset of its value.
    fn read(&self, word: u64) -> Option<(Vec<u8>, usize)> {
        let place = (self.age(word) <= self.ring_words()).then(|| self.place(word))?;
        let sizes = place[1].load(Relaxed);
        let value_at = HEADER_OCTETS.checked_add(sizes as u32 as usize)?;
        let size = value_at.checked_add((sizes >> 32) as usize)?;
        let words = place.get(..size.div_ceil(8))?;
        let mut record: Vec<u8> =
            words.iter().flat_map(|word| word.load(Relaxed).to_le_bytes()).collect();
        record.truncate(size);
        let is_intact = record[8..HEADER_OCTETS] == sizes.to_le_bytes()
            && record[..8] == self.hasher.hash(&record[8..]).to_le_bytes();
        is_intact.then_some((record, value_at))
    }

    /// Write *record* at the head, and return its index word without the tag.
    fn append(&self, record: &[u8]) -> u64 {
        let word = self.head.fetch_add(record.len().div_ceil(8) as u64, Relaxed) << TAG_BITS;
        write(self.place(word), record);
        word
    }
}

/// Write *octets* to the start of *words*, padded with zeros to a whole word.
fn write(words: &[AtomicU64], octets: &[u8]) {
    for (word, part) in words.iter().zip(octets.chunks(8)) {
        let whole = part
            .try_into()
            .unwrap_or_else(|_| std::array::from_fn(|at| part.get(at).copied().unwrap_or(0)));
        word.store(u64::from_le_bytes(whole), Relaxed);
    }
}
