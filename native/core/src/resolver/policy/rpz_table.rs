//! Reads the rule table of a policy zone. `dns_node.resolver.policy.rpz_table` has the format.

use std::collections::BTreeMap;

use regex::bytes::{RegexSet, RegexSetBuilder};
use serde::de::DeserializeOwned;
use serde::Deserialize;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::policy::rpz_rules::{trigger, RRset};
use crate::resolver::question::{ancestors, ROOT};

const MAGIC: &[u8] = b"dns-node policy zone 1\n\0";
/// Begins the key of the filters for all names that an expression does not match.
const INVERTED: &[u8] = &[trigger::FILTER, b'!'];
/// Enough for the largest and deepest expressions that Python admits to a table.
const PROGRAM_SIZE_OCTETS_MAX: usize = 256 << 20;
const NESTING_MAX: u32 = 1000;
/// The limit for the cache of DFA states, which grows only as names need them.
const DFA_SIZE_OCTETS_MAX: usize = 16 << 20;

/// A mapped file, or a small table that was made from settings.
pub type Octets = Box<dyn AsRef<[u8]> + Send + Sync>;

#[derive(Deserialize)]
pub(super) struct Header {
    pub soa: RRset,
    slots: u32,
    actions_at: u32,
    lengths: BTreeMap<String, Vec<u8>>,
    counts: BTreeMap<u8, u64>,
    #[serde(default)]
    patterns: Vec<Vec<u8>>,
    #[serde(default)]
    filter_patterns: Vec<Vec<u8>>,
    #[serde(default)]
    pub has_client_filters: bool,
}

/// The rules of one policy zone. A lookup that meets damaged data falls back.
pub struct Table {
    pub(super) header: Header,
    octets: Octets,
    slots_at: usize,
    patterns: RegexSet,
    has_inverted: bool,
}

impl Table {
    /// Return the table in *octets*, or None if it is invalid. *expressions* are its patterns, as
    /// translated by `dns_node.resolver.policy.pattern_syntax`.
    pub fn new(octets: Octets, expressions: &[String]) -> Option<Self> {
        let encoded = sized((*octets).as_ref().strip_prefix(MAGIC)?, 4).ok()?;
        let header: Header = rmp_serde::from_slice(encoded).ok()?;
        let slots_at = MAGIC.len() + 8 + encoded.len();
        let patterns = RegexSetBuilder::new(expressions)
            .unicode(false)
            .nest_limit(NESTING_MAX)
            .size_limit(PROGRAM_SIZE_OCTETS_MAX)
            .dfa_size_limit(DFA_SIZE_OCTETS_MAX)
            .build()
            .ok()?;
        let has_inverted = header.filter_patterns.iter().any(|key| key.starts_with(INVERTED));
        let is_complete = patterns.len() == header.patterns.len() + header.filter_patterns.len();
        is_complete.then_some(Table { header, octets, slots_at, patterns, has_inverted })
    }

    /// Return whether there are rules with this *trigger*.
    pub(super) fn has(&self, trigger: u8) -> bool {
        self.header.counts.contains_key(&trigger)
    }

    /// Return whether there are rules about name servers.
    pub(super) fn has_servers(&self) -> bool {
        self.has(trigger::NSDNAME) || self.has(trigger::NSIP)
    }

    /// Return the prefix lengths of the *trigger* rules for the family of *address*, longest first.
    pub(super) fn lengths(&self, trigger: u8, address: &[u8]) -> &[u8] {
        self.header.lengths.get(&format!("{trigger}/{}", address.len())).map_or(&[], Vec::as_slice)
    }

    /// Return the action, or the list of filters, that is entered under *key*.
    pub(super) fn find<T: DeserializeOwned>(&self, key: &[u8]) -> Result<Option<T>> {
        let (octets, slots) = ((*self.octets).as_ref(), self.header.slots as usize);
        let (entries_at, hash) = (self.slots_at + 4 * slots, crc32fast::hash(key) as usize);
        for slot in hash..hash + slots {
            let at = match number(octets, self.slots_at + 4 * (slot & (slots - 1)))? {
                0 => return Ok(None),
                offset => entries_at + offset,
            };
            if octets.get(at + 8..at + 8 + number(octets, at)?) == Some(key) {
                let actions_at = entries_at + self.header.actions_at as usize;
                let value = sized(octets, actions_at + number(octets, at + 4)?)?;
                return rmp_serde::from_slice(value).map(Some).map_err(|_| Fallback::Policy);
            }
        }
        Err(Fallback::Policy)
    }

    /// Return the keys of the pattern rules and filters whose expressions match *name*.
    pub(super) fn find_patterns(&self, name: &[u8]) -> Vec<&[u8]> {
        if self.patterns.is_empty() {
            return Vec::new();
        }
        let found = self.patterns.matches(&labels(name).join(&b'.'));
        if !found.matched_any() && !self.has_inverted {
            return Vec::new();
        }
        let keys = self.header.patterns.iter().chain(&self.header.filter_patterns).enumerate();
        keys.filter(|(at, key)| found.matched(*at) != key.starts_with(INVERTED))
            .map(|(_, key)| key.as_slice())
            .collect()
    }
}

/// Return the labels of *name*, without that of the root.
pub(super) fn labels(name: &[u8]) -> Vec<&[u8]> {
    let names = ancestors(name).filter(|name| *name != ROOT);
    names.map(|name| &name[1..=usize::from(name[0])]).collect()
}

fn number(octets: &[u8], at: usize) -> Result<usize> {
    let four = octets.get(at..).and_then(<[u8]>::first_chunk).ok_or(Fallback::Policy)?;
    Ok(u32::from_le_bytes(*four) as usize)
}

/// Return the value that follows its own size at the offset *at*.
fn sized(octets: &[u8], at: usize) -> Result<&[u8]> {
    octets.get(at + 4..at + 4 + number(octets, at)?).ok_or(Fallback::Policy)
}
