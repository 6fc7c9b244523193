//! Evaluates verified NSEC3 records (RFC 5155 section 8), and charges the hashing to the budget.

use crate::name::is_at_or_below;
use crate::nsec3::{hash_label, Label};
use crate::resolver::budget::Budget;
use crate::resolver::question::{ancestors, parent};
use crate::resolver::validator::denial::{
    allows_absence, hides_descendants, prove_at, Absence, Proof,
};
use crate::resolver::validator::names::wildcard_at;
use crate::resolver::validator::records::Nsec3;
use crate::rrtypes::DS;

/// The NSEC3 records of one zone in one response. They prove nothing once the budget is used up.
pub struct Nsec3Proofs<'a> {
    zone: &'a [u8],
    records: Vec<Nsec3<'a>>,
    budget: &'a Budget,
}

impl<'a> Nsec3Proofs<'a> {
    /// Keep the *records* that have the parameters of the first one (section 8.2).
    pub fn new(zone: &'a [u8], mut records: Vec<Nsec3<'a>>, budget: &'a Budget) -> Self {
        let parameters = records.first().map(|first| (first.salt, first.iterations));
        records.retain(|record| Some((record.salt, record.iterations)) == parameters);
        Nsec3Proofs { zone, records, budget }
    }

    /// Return the proof that *qname* does not exist or has no records of *qtype*.
    pub fn prove_absence(&self, qname: &[u8], qtype: u16) -> Option<Proof> {
        let mut next_closer = None;
        for name in ancestors(qname).take_while(|name| is_at_or_below(name, self.zone)) {
            let hash = self.hash(name)?;
            match (self.matching(&hash), next_closer) {
                (None, _) => next_closer = Some((name, hash)),
                (Some(record), None) => return prove_at(record.types, qname, qtype),
                (Some(record), _) if hides_descendants(record.types) => return None,
                (Some(_), Some((name, hash))) => return self.prove_no_match(name, hash, qtype),
            }
        }
        None
    }

    /// Prove that *next_closer* does not exist, and that no wildcard answers in its place.
    fn prove_no_match(&self, next_closer: &[u8], hash: Label, qtype: u16) -> Option<Proof> {
        let is_opt_out = self.covering(&hash)?.is_opt_out;
        let wildcard = wildcard_at(parent(next_closer));
        let hash = if wildcard == next_closer { hash } else { self.hash(&wildcard)? };
        // A wildcard does not apply to an unsigned delegation that may be here (section 8.6).
        let may_be_cut = qtype == DS && is_opt_out;
        let absence = match self.matching(&hash) {
            Some(record) if !may_be_cut => {
                allows_absence(record.types, &wildcard, qtype).then_some(Absence::Type)?
            }
            _ if self.covering(&hash).is_some() => Absence::Name,
            // An empty non-terminal above only unsigned delegations has no record of its own.
            _ => is_opt_out.then_some(Absence::Type)?,
        };
        Some(Proof { is_opt_out, ..Proof::of(absence) })
    }

    /// Prove that *qname* may be answered from the wildcard below *encloser* (section 8.8).
    pub fn permits_wildcard(&self, qname: &[u8], encloser: &[u8]) -> Option<Proof> {
        let next_closer = ancestors(qname).find(|name| parent(name) == encloser)?;
        let covering = self.covering(&self.hash(next_closer)?)?;
        Some(Proof { is_opt_out: covering.is_opt_out, ..Proof::of(Absence::Name) })
    }

    fn matching(&self, hash: &Label) -> Option<&Nsec3<'a>> {
        self.records.iter().find(|record| record.owner_hash == *hash)
    }

    fn covering(&self, hash: &Label) -> Option<&Nsec3<'a>> {
        self.records.iter().find(|record| covers(record, hash))
    }

    fn hash(&self, name: &[u8]) -> Option<Label> {
        let first = self.records.first()?;
        self.budget.hashes.charge(usize::from(first.iterations) + 1).ok()?;
        Some(hash_label(&[name], first.salt, first.iterations))
    }
}

/// Return whether *hash* lies in the gap after *record*. The gap of the last record wraps around.
fn covers(record: &Nsec3, hash: &Label) -> bool {
    let (is_after, is_before) = (record.owner_hash < *hash, *hash < record.next_hash);
    if record.owner_hash < record.next_hash {
        is_after && is_before
    } else {
        is_after || is_before
    }
}
