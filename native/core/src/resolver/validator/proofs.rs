//! Finds the zone that signed a record, and evaluates verified NSEC and NSEC3 records.

use std::rc::Rc;

use crate::name::is_at_or_below;
use crate::resolver::budget::Budget;
use crate::resolver::fallback::Result;
use crate::resolver::question::{ancestors, parent, OwnedRRset};
use crate::resolver::validator::claim::{require, require_headroom};
use crate::resolver::validator::denial::{self, Absence, Proof};
use crate::resolver::validator::names::label_count;
use crate::resolver::validator::nsec3_proofs::Nsec3Proofs;
use crate::resolver::validator::records::{parse_nsec, parse_nsec3, Nsec, Nsec3};
use crate::resolver::validator::signature::{is_expanded, parse_signatures};
use crate::rrtypes::{NSEC, NSEC3, NXNAME, SOA};

/// Return the signer that the RRSIGs of *owned* name: *preferred*, or else the closest. It is at or
/// above the owner, and strictly above with *is_of_parent*. Nothing is verified.
pub fn signer_of<'o>(
    owned: &'o OwnedRRset,
    is_of_parent: bool,
    preferred: Option<&[u8]>,
) -> Option<&'o [u8]> {
    let zones = || ancestors(&owned.owner).skip(is_of_parent.into());
    parse_signatures(owned)
        .filter_map(|signature| zones().find(|zone| signature.signer == *zone))
        .max_by_key(|signer| (Some(*signer) == preferred, signer.len()))
}

/// Return whether an RRSIG of *owned* names *zone* as its signer.
pub fn has_signer(owned: &OwnedRRset, zone: &[u8]) -> bool {
    signer_of(owned, false, Some(zone)) == Some(zone)
}

/// Return the RRsets of *authority* that a validator needs with the answer *owned*: its signer's
/// NSEC or NSEC3 records if it was expanded from a wildcard, and otherwise none.
pub fn wildcard_proofs(owned: &OwnedRRset, authority: &[OwnedRRset]) -> Vec<OwnedRRset> {
    let Some(signer) = is_expanded(owned).then(|| signer_of(owned, false, None)).flatten() else {
        return Vec::new();
    };
    let proofs = authority.iter().filter(|each| matches!(each.rrtype, NSEC | NSEC3));
    let mut found = Vec::new();
    for proof in proofs {
        if has_signer(proof, signer) && !found.contains(proof) {
            found.push(proof.clone());
        }
    }
    found
}

/// Return the zone that claims to have signed the proofs about *name*: that of the SOA, or else of
/// the first NSEC or NSEC3.
pub fn signer_of_proofs<'o>(
    authority: &'o [OwnedRRset],
    name: &[u8],
    is_of_parent: bool,
) -> Option<&'o [u8]> {
    let first_signer = |types: &[u16]| {
        authority
            .iter()
            .filter(|owned| types.contains(&owned.rrtype))
            .filter_map(|owned| signer_of(owned, false, None))
            .find(|signer| is_at_or_below(name, signer) && !(is_of_parent && *signer == name))
    };
    first_signer(&[SOA]).or_else(|| first_signer(&[NSEC, NSEC3]))
}

/// Return the record of *owned* if that is a single, well-formed NSEC.
pub fn nsec_of(owned: &OwnedRRset) -> Option<Nsec<'_>> {
    match &owned.rdatas[..] {
        [rdata] if owned.rrtype == NSEC => parse_nsec(&owned.owner, rdata),
        _ => None,
    }
}

/// Return the record of *owned* if that is a single, well-formed NSEC3 directly below *zone*.
pub fn nsec3_of<'o>(owned: &'o OwnedRRset, zone: &[u8]) -> Option<Nsec3<'o>> {
    match &owned.rdatas[..] {
        [rdata] if owned.rrtype == NSEC3 && parent(&owned.owner) == zone => {
            parse_nsec3(&owned.owner, rdata)
        }
        _ => None,
    }
}

/// The NSEC and NSEC3 RRsets of a zone in one response.
pub struct Proofs {
    pub zone: Rc<[u8]>,
    pub owned: Vec<OwnedRRset>,
}

impl Proofs {
    /// Return the proof that *qname* does not exist or has no records of *qtype*, if there is one.
    pub fn absence(&self, qname: &[u8], qtype: u16, budget: &Budget) -> Result<Option<Proof>> {
        match denial::prove_absence(qname, qtype, &self.zone, &self.nsecs()) {
            None => Ok(self.nsec3_proofs(qname, budget)?.prove_absence(qname, qtype)),
            proof => Ok(proof),
        }
    }

    /// Return the proof that *qname* may be answered from *wildcard*, if there is one.
    pub fn wildcard(
        &self,
        qname: &[u8],
        wildcard: &[u8],
        budget: &Budget,
    ) -> Result<Option<Proof>> {
        let encloser = parent(wildcard);
        if denial::permits_wildcard(qname, encloser, &self.zone, &self.nsecs()) {
            return Ok(Some(Proof::of(Absence::Name)));
        }
        Ok(self.nsec3_proofs(qname, budget)?.permits_wildcard(qname, encloser))
    }

    /// Return whether all records mark their names as nonexistent (RFC 9824). One is not enough: it
    /// could be that of another name, added to a real NODATA proof.
    pub fn are_compact_nxdomain(&self) -> bool {
        let nsecs = self.nsecs().into_iter().map(|record| record.types);
        let mut bit_maps = nsecs.chain(self.nsec3s().map(|record| record.types)).peekable();
        bit_maps.peek().is_some() && bit_maps.all(|types| types.has(NXNAME))
    }

    /// Return the lowest TTL.
    pub fn ttl_s(&self) -> u32 {
        self.owned.iter().map(|owned| owned.ttl_s).min().unwrap_or(0)
    }

    /// Return the highest cost of hashing one name; 0 without NSEC3 records.
    pub fn rounds(&self) -> usize {
        self.nsec3s().map(|record| usize::from(record.iterations) + 1).max().unwrap_or(0)
    }

    /// Fall back if a proof about *qname* might need too much hashing (RFC 9276 section 3.2).
    pub fn require_affordable(&self, qname: &[u8], budget: &Budget) -> Result<()> {
        let rounds = self.rounds();
        let names = label_count(qname).saturating_sub(label_count(&self.zone)) + 2;
        require(rounds <= budget.limits.nsec3_iterations_max + 1)?;
        require_headroom(&budget.hashes, names * rounds, budget.limits.nsec3_hashes_max)
    }

    fn nsecs(&self) -> Vec<Nsec<'_>> {
        self.owned.iter().filter_map(nsec_of).collect()
    }

    fn nsec3s(&self) -> impl Iterator<Item = Nsec3<'_>> {
        self.owned.iter().filter_map(|owned| nsec3_of(owned, &self.zone))
    }

    fn nsec3_proofs<'a>(&'a self, qname: &[u8], budget: &'a Budget) -> Result<Nsec3Proofs<'a>> {
        self.require_affordable(qname, budget)?;
        Ok(Nsec3Proofs::new(&self.zone, self.nsec3s().collect(), budget))
    }
}
