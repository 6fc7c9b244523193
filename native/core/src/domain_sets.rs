//! The index of the domain sets. `dns_node.dns.answer.domain_sets` describes the format.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use sha2::{Digest, Sha256};

use crate::resolver::policy::rpz_table::Octets;

const ENTRY_OCTETS: usize = 12;
const RECENT_MAX: usize = 256;

/// The index of all sets. The default has none.
#[derive(Clone, Default)]
pub struct DomainSets(Option<Arc<Index>>);

struct Index {
    entries: Octets,
    /// The keys of the routes, by the numbers of their sets.
    keys: Vec<Vec<u8>>,
    /// The latest results by CRC. Each step of a resolution looks up the same few names.
    recent: Mutex<Vec<(Vec<u8>, Option<u16>)>>,
}

impl DomainSets {
    /// Return the index with *entries*, which are not copied.
    pub fn new(entries: Octets, keys: Vec<Vec<u8>>) -> Self {
        DomainSets(
            (!keys.is_empty()).then(|| Arc::new(Index { entries, keys, recent: Mutex::default() })),
        )
    }

    /// Return the key of the set that has exactly *name*.
    pub fn set_of(&self, name: &[u8]) -> Option<&[u8]> {
        let index = self.0.as_deref().filter(|_| name.len() > 1)?;
        let crc = crc32fast::hash(name);
        let mut recent = index.recent.lock().unwrap_or_else(PoisonError::into_inner);
        recent.resize_with(RECENT_MAX, Default::default);
        let (known, number) = &mut recent[crc as usize % RECENT_MAX];
        if known != name {
            *number = search((*index.entries).as_ref(), name, crc);
            name.clone_into(known);
        }
        index.keys.get(usize::from((*number)?)).map(Vec::as_slice)
    }
}

/// Return the number of the set that has *name*, whose CRC-32 is *crc*.
fn search(entries: &[u8], name: &[u8], crc: u32) -> Option<u16> {
    let crc_of = |entry: &[u8]| entry.first_chunk().copied().map(u32::from_be_bytes);
    let (mut low, mut high) = (0, entries.len() / ENTRY_OCTETS);
    while low < high {
        let middle = (low + high) / 2;
        if crc_of(&entries[middle * ENTRY_OCTETS..]) < Some(crc) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    let entry = entries[low * ENTRY_OCTETS..]
        .as_chunks::<ENTRY_OCTETS>()
        .0
        .iter()
        .take_while(|entry| crc_of(*entry) == Some(crc))
        .find(|entry| entry[4..10] == Sha256::digest(name)[..6])?;
    entry.last_chunk().copied().map(u16::from_be_bytes)
}

impl fmt::Debug for DomainSets {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("DomainSets").finish_non_exhaustive()
    }
}

/// The domains of some routes, including those in sets.
#[derive(Clone, Copy)]
pub struct RoutedDomains<'r> {
    /// The keys of the routes, sorted.
    pub keys: &'r [Vec<u8>],
    /// The index of all sets.
    pub sets: &'r DomainSets,
}

impl RoutedDomains<'_> {
    /// Whether there are no routes.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Whether exactly *name* has a route.
    pub fn contains(&self, name: &[u8]) -> bool {
        let has = |key: &[u8]| self.keys.binary_search_by(|each| each.as_slice().cmp(key)).is_ok();
        has(name) || self.sets.set_of(name).is_some_and(has)
    }
}
