//! The index of the domain sets. `dns_node.dns.answer.domain_sets` describes the format.

use std::fmt;
use std::sync::Arc;

use sha2::{Digest, Sha256};

use crate::resolver::policy::rpz_table::Octets;

const ENTRY_OCTETS: usize = 12;

/// The entries of all sets, and the keys of their routes by number. The default has no sets.
#[derive(Clone, Default)]
pub struct DomainSets(Option<Arc<(Octets, Vec<Vec<u8>>)>>);

impl DomainSets {
    /// Return the index with *entries*, which are not copied.
    pub fn new(entries: Octets, keys: Vec<Vec<u8>>) -> Self {
        DomainSets((!keys.is_empty()).then(|| Arc::new((entries, keys))))
    }

    /// Return the key of the set that has exactly *name*.
    pub fn set_of(&self, name: &[u8]) -> Option<&[u8]> {
        let (octets, keys) = self.0.as_deref().filter(|_| name.len() > 1)?;
        let entries = (**octets).as_ref();
        let crc = crc32fast::hash(name);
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
            .chunks_exact(ENTRY_OCTETS)
            .take_while(|entry| crc_of(entry) == Some(crc))
            .find(|entry| entry[4..10] == Sha256::digest(name)[..6])?;
        keys.get(usize::from(u16::from_be_bytes(*entry.last_chunk()?))).map(Vec::as_slice)
    }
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
