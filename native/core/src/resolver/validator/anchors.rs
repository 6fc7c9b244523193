//! The trust anchors and negative trust anchors in force. Python maintains both.

use std::collections::BTreeMap;

use crate::domain_sets::DomainSets;
use crate::resolver::fallback::Result;
use crate::resolver::question::{ancestors, Name, OwnedRRset};
use crate::resolver::validator::claim::require;
use crate::resolver::validator::records::DsRecord;

/// Maximum number of DNSKEY RRsets that wait for Python.
const OBSERVATIONS_MAX: usize = 64;

/// The anchors of a validator.
#[derive(Default)]
pub struct Anchors {
    /// The trust anchors of each zone.
    pub trusted: BTreeMap<Name, Vec<DsRecord>>,
    /// The expiry time of each negative trust anchor (RFC 7646); None for a permanent one.
    pub negative: BTreeMap<Name, Option<f64>>,
    /// The domains of those negative trust anchors that are keys of sets.
    pub sets: DomainSets,
    /// The DNSKEY RRsets that the core has verified with a trust anchor, and when. Python takes
    /// them to update the anchors (RFC 5011).
    pub observations: Vec<(OwnedRRset, f64)>,
}

impl Anchors {
    /// Return the closest zone with a trust anchor at or above *name*.
    pub(super) fn closest<'n>(&self, name: &'n [u8]) -> Option<&'n [u8]> {
        ancestors(name).find(|above| self.trusted.contains_key(*above))
    }

    /// Return the closest active negative trust anchor at or above *name*.
    pub(super) fn closest_negative<'n>(&self, name: &'n [u8], now_s: f64) -> Option<&'n [u8]> {
        let is_active = |until_s: &Option<f64>| until_s.is_none_or(|until_s| now_s < until_s);
        if self.negative.is_empty() {
            return None;
        }
        let is_anchor = |key: &[u8]| self.negative.get(key).is_some_and(is_active);
        ancestors(name)
            .find(|above| is_anchor(above) || self.sets.set_of(above).is_some_and(is_anchor))
    }

    /// Queue the verified RRset *dnskeys* for Python, or fall back if the queue is full.
    pub(super) fn observe(&mut self, dnskeys: OwnedRRset, now_s: f64) -> Result<()> {
        require(self.observations.len() < OBSERVATIONS_MAX)?;
        self.observations.push((dnskeys, now_s));
        Ok(())
    }
}
