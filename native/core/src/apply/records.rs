//! The RRsets of one name, and changes to them (`dns_node.cluster.operations.records`).

use std::collections::BTreeMap;

use super::rows::Value;
use super::usual::require;
use crate::name::{name_size, Owner};
use crate::rows;
use crate::rrtypes::{
    ANY, CDNSKEY, CDS, HTTPS, NAPTR, NSEC3, NSEC3PARAM, SSHFP, SVCB, TLSA, ZONEMD,
};
use crate::zone_file::encoding::{append_array, append_data, append_number, append_octets, NONE};
use crate::zone_file::sieve::{self, Limits};
use crate::zone_file::{node, staged};

/// The definition refuses an RRset that grows beyond about 5,400 records, even for a moment.
const RECORDS_MAX: usize = 5000;

/// All records of one type at one name, without capitals.
#[derive(Clone, PartialEq)]
#[allow(missing_docs)]
pub struct RRset {
    pub rrtype: u16,
    pub ttl_s: u32,
    pub rdatas: Vec<Vec<u8>>,
    pub signatures: Vec<Vec<u8>>,
}

/// The RRsets of one name, by type.
pub type Node = BTreeMap<u16, RRset>;

impl RRset {
    pub(crate) fn new(rrtype: u16, ttl_s: u32, rdatas: &[&[u8]], signatures: &[&[u8]]) -> RRset {
        let copy = |data: &[&[u8]]| data.iter().map(|octets| octets.to_vec()).collect();
        RRset { rrtype, ttl_s, rdatas: copy(rdatas), signatures: copy(signatures) }
    }
}

pub enum Edit<'e> {
    Add(NewRecords<'e>),
    Replace(NewRecords<'e>),
    /// These records, or all.
    Remove(Option<Vec<&'e [u8]>>),
}

pub struct NewRecords<'e> {
    pub ttl_s: Option<u32>,
    pub rdatas: Vec<&'e [u8]>,
    pub default_ttl_s: u32,
}

/// Return whether *rdata* surely has the form of its type.
pub fn is_well_formed(rrtype: u16, rdata: &[u8]) -> bool {
    match rrtype {
        HTTPS | SVCB => rdata.get(2..).and_then(name_size).is_some(),
        CDNSKEY | CDS | NAPTR | NSEC3 | NSEC3PARAM | SSHFP | TLSA | ZONEMD => true,
        _ => staged::is_well_formed(rrtype, rdata),
    }
}

/// Make *edit* in *node*.  None if any part of it changes nothing, or if adding changes a TTL: the
/// user gets a note then.
pub fn edit_node(node: &mut Node, rrtype: u16, edit: &Edit<'_>) -> Option<()> {
    if rrtype == ANY {
        require(matches!(edit, Edit::Remove(_)) && !node.is_empty())?;
        node.clear();
        return Some(());
    }
    let old = node.remove(&rrtype);
    let old_ttl_s = old.as_ref().map(|old| old.ttl_s);
    let had: Vec<&[u8]> = old.iter().flat_map(|old| &old.rdatas).map(Vec::as_slice).collect();
    require(had.is_sorted_by(|one, next| one < next))?;
    let is_there = |rdata: &&[u8]| had.binary_search(rdata).is_ok();
    let (ttl_s, rdatas) = match edit {
        Edit::Add(new) => {
            let ttl_s = new.ttl_s.or(old_ttl_s).unwrap_or(new.default_ttl_s);
            require(old_ttl_s.is_none_or(|old| old == ttl_s) && !new.rdatas.iter().any(is_there))?;
            (ttl_s, sorted([had.as_slice(), &new.rdatas].concat()))
        }
        Edit::Replace(new) => {
            (new.ttl_s.or(old_ttl_s).unwrap_or(new.default_ttl_s), sorted(new.rdatas.clone()))
        }
        Edit::Remove(None) => (old_ttl_s?, Vec::new()),
        Edit::Remove(Some(gone)) => {
            require(gone.iter().all(is_there))?;
            let gone = sorted(gone.clone());
            let kept = had.iter().filter(|rdata| gone.binary_search(rdata).is_err());
            (old_ttl_s?, kept.copied().collect())
        }
    };
    require((Some(ttl_s) != old_ttl_s || rdatas != had) && rdatas.len() <= RECORDS_MAX)?;
    if !rdatas.is_empty() {
        node.insert(rrtype, RRset::new(rrtype, ttl_s, &rdatas, &[]));
    }
    Some(())
}

fn sorted(mut rdatas: Vec<&[u8]>) -> Vec<&[u8]> {
    rdatas.sort_unstable();
    rdatas.dedup();
    rdatas
}

/// Return the key of *name* in table `names`.
pub fn name_key(zone_id: u32, name: &[u8]) -> Option<Vec<u8>> {
    let mut owner = Owner::default();
    require(owner.set(name))?;
    Some(owner.name_key(zone_id, owner.depth()).to_vec())
}

/// Return the RRsets in a *row* of table `names`; None if it has capitals.
pub fn parse_node(row: &Value) -> Option<Node> {
    let Some(row) = row else { return Some(Node::new()) };
    require(row.first()? & rows::SPELLED == 0)?;
    let mut node = Node::new();
    for rrset in rows::Node::new(row).ok()?.each() {
        let rrset = rrset.ok()?;
        let data: Vec<&[u8]> = rrset.each().map(Result::ok).collect::<Option<_>>()?;
        let (rdatas, signatures) = data.split_at_checked(rrset.rdatas.into())?;
        require(!rdatas.is_empty() && signatures.len() == usize::from(rrset.signatures))?;
        node.insert(rrset.rrtype, RRset::new(rrset.rrtype, rrset.ttl_s, rdatas, signatures));
    }
    require(!node.is_empty()).map(|()| node)
}

/// Return the row of *owner* with the RRsets of *node*, None if that is empty.
pub fn compose_node(owner: &[u8], node: &Node) -> Value {
    require(!node.is_empty())?;
    let mut row = Vec::new();
    borrowed(node).compose_row(owner, &mut row);
    Some(row)
}

/// Return whether `check_node` surely finds nothing in *node*.
pub fn is_sound(node: &Node, is_apex: bool, limits: Limits) -> bool {
    sieve::is_sound(&borrowed(node), is_apex, limits)
}

fn borrowed(node: &Node) -> node::Node<'_> {
    let mut found = node::Node::default();
    for rrset in node.values() {
        found.add(rrset.rrtype, rrset.ttl_s, slices(&rrset.rdatas), slices(&rrset.signatures));
    }
    found
}

fn slices(data: &[Vec<u8>]) -> impl Iterator<Item = &[u8]> {
    data.iter().map(Vec::as_slice)
}

/// Append *rrset* as the history has it.
pub fn append_rrset(rrset: Option<&RRset>, out: &mut Vec<u8>) {
    let Some(rrset) = rrset else { return out.push(NONE) };
    append_array(6, out);
    append_number(rrset.rrtype, out);
    append_number(rrset.ttl_s, out);
    append_data(&rrset.rdatas, out);
    append_data(&rrset.signatures, out);
    append_octets(b"", out);
    append_array(0, out);
}
