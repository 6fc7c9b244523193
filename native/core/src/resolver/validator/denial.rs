//! Evaluates verified NSEC records (`dns_node.dns.dnssec.denial`, RFC 4035 section 5.4).

use crate::name::is_at_or_below;
use crate::resolver::question::{ancestors, ROOT};
use crate::resolver::validator::names::{canonical_key, wildcard_at};
use crate::resolver::validator::records::{Nsec, Types};
use crate::rrtypes::{CNAME, DNAME, DS, NS, SOA};

/// The kind of denial: NXDOMAIN or NODATA.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Absence {
    Name,
    Type,
}

/// The result of a successful NSEC or NSEC3 proof.
#[derive(Clone, Copy)]
pub struct Proof {
    pub absence: Absence,
    /// An unsigned delegation may still exist, so the result is insecure (RFC 5155 section 9.2).
    pub is_opt_out: bool,
    /// The record at the name shows a delegation.
    pub is_cut: bool,
}

impl Proof {
    /// Return a proof without opt-out or delegation.
    pub fn of(absence: Absence) -> Self {
        Proof { absence, is_opt_out: false, is_cut: false }
    }

    /// Return whether this proof, taken as the denial of a DS, shows an unsigned delegation.
    pub fn is_insecure_cut(self) -> bool {
        self.is_opt_out || self.is_cut
    }
}

/// Return what the *records* of *zone* prove about *qname* and *qtype*.
pub fn prove_absence(qname: &[u8], qtype: u16, zone: &[u8], records: &[Nsec]) -> Option<Proof> {
    let matching = |name: &[u8]| within_zone(records, zone).find(|record| record.owner == name);
    let covering = |name: &[u8]| within_zone(records, zone).find(|each| covers(each, name, zone));
    if let Some(record) = matching(qname) {
        return prove_at(record.types, qname, qtype);
    }
    let record = covering(qname)?;
    if is_empty_non_terminal(record, qname) {
        return Some(Proof::of(Absence::Type));
    }
    let wildcard = wildcard_at(closest_encloser(record, qname));
    if let Some(record) = matching(&wildcard) {
        return allows_absence(record.types, &wildcard, qtype).then_some(Proof::of(Absence::Type));
    }
    let has_wildcard = is_empty_non_terminal(covering(&wildcard)?, &wildcard);
    Some(Proof::of(if has_wildcard { Absence::Type } else { Absence::Name }))
}

/// Return whether *qname* may be answered from the wildcard below *encloser*: neither the name
/// itself nor a closer one exists (RFC 4035 section 5.3.4).
pub fn permits_wildcard(qname: &[u8], encloser: &[u8], zone: &[u8], records: &[Nsec]) -> bool {
    within_zone(records, zone).find(|record| covers(record, qname, zone)).is_some_and(|record| {
        !is_empty_non_terminal(record, qname) && closest_encloser(record, qname) == encloser
    })
}

/// Return whether the record that covers *name* shows a name below it.
pub fn is_empty_non_terminal(covering: &Nsec, name: &[u8]) -> bool {
    is_at_or_below(&covering.next_name, name)
}

/// Return the closest encloser of *name*, given the record that covers it.
pub fn closest_encloser<'n>(covering: &Nsec, name: &'n [u8]) -> &'n [u8] {
    let exists = |above: &&[u8]| {
        is_at_or_below(covering.owner, above) || is_at_or_below(&covering.next_name, above)
    };
    ancestors(name).skip(1).find(exists).unwrap_or(ROOT)
}

/// Return whether *name* lies in the gap after *record*.
pub fn covers(record: &Nsec, name: &[u8], zone: &[u8]) -> bool {
    let is_hidden = hides_descendants(record.types) && is_at_or_below(name, record.owner);
    if is_hidden || !is_at_or_below(name, zone) {
        return false;
    }
    let wanted = canonical_key(name);
    canonical_key(record.owner) < wanted
        && (record.next_name == zone || wanted < canonical_key(&record.next_name))
}

/// A record at a delegation or DNAME proves nothing about the names below (RFC 6840 section 4.1).
pub fn hides_descendants(types: Types) -> bool {
    types.has(DNAME) || is_delegation(types)
}

/// Return the proof that *name*, which has *types*, has no *qtype*.
pub fn prove_at(types: Types, name: &[u8], qtype: u16) -> Option<Proof> {
    let proof = Proof { is_cut: types.has(NS), ..Proof::of(Absence::Type) };
    allows_absence(types, name, qtype).then_some(proof)
}

/// Return whether a record at *name* denies *qtype*, which is not ANY. At a zone cut, the parent
/// can deny only DS, and the child only the other types (RFC 6840 section 4.4).
pub fn allows_absence(types: Types, name: &[u8], qtype: u16) -> bool {
    let is_authoritative = match qtype {
        DS => !types.has(SOA) || name == ROOT,
        _ => !is_delegation(types),
    };
    is_authoritative && !types.has(qtype) && !types.has(CNAME)
}

fn is_delegation(types: Types) -> bool {
    types.has(NS) && !types.has(SOA)
}

fn within_zone<'a>(records: &'a [Nsec], zone: &'a [u8]) -> impl Iterator<Item = &'a Nsec<'a>> {
    let is_inside = move |name| is_at_or_below(name, zone);
    records.iter().filter(move |record| is_inside(record.owner) && is_inside(&record.next_name))
}
