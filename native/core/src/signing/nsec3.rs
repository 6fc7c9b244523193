//! The nodes that a change leaves in a zone with NSEC3 records (`nsec3_chain.HashedZone.sign`).

use std::ops::Range;

use super::chain::{append_types, Chain, Links};
use super::zone::{add_once, parent, Name, Neighbour, Zone};
use super::Node;
use crate::apply::usual::require;
use crate::name::is_at_or_below;
use crate::nsec3::{hash_label, spell};
use crate::rrtypes::{DS, NS, NSEC3, RRSIG};

/// A spelled hash, with its length before it.
const LABEL_OCTETS: usize = 33;
/// Where the next hash is in the data of a record.
const NEXT: Range<usize> = 6..26;
/// No further rounds and no salt, as the records have it (RFC 9276).
const PARAMETERS: &[u8] = &[0, 0, 0];
/// Behind every hash.
const LAST: &[u8] = b"\x01w";

struct Nsec3;

impl Links for Nsec3 {
    fn before(zone: &mut Zone<'_>, name: &[u8]) -> Option<Name> {
        let list = [&[32][..], &hash_label(&[PARAMETERS, zone.apex], &[], 0), &[0]].concat();
        for label in [&name[..LABEL_OCTETS], LAST] {
            let found = zone.neighbour(Neighbour::PreviousListed, &[label, &list].concat())?;
            if let Some(found) = found.filter(|found| found.get(LABEL_OCTETS..) == Some(&list)) {
                return Some([&found[..LABEL_OCTETS], zone.apex].concat());
            }
        }
        None
    }

    fn after(zone: &mut Zone<'_>, link: &[u8]) -> Option<Name> {
        let label = spell(stored_rdata(zone, link)?[NEXT].try_into().ok()?);
        Some([&[32][..], &label, zone.apex].concat())
    }
}

/// Return the nodes to write, not yet signed; an empty one is to be removed.
pub fn link(zone: &mut Zone<'_>, has_opt_out: bool) -> Option<Vec<(Name, Node)>> {
    let (mut found, mut chain) = (Vec::new(), Chain::default());
    for owner in zone.changed.clone() {
        require(!zone.look(&owner)?.before.contains_key(&NSEC3))?;
        found.push((owner.clone(), zone.records(&owner)?));
    }
    let (mut linked, mut types) = (Vec::new(), Vec::new());
    for name in with_ancestors(zone) {
        let link = [&[32][..], &hash_label(&[&name], &[], 0), zone.apex].concat();
        require(link.len() <= 255)?;
        let was_there = zone.look(&link)?.before.contains_key(&NSEC3);
        if exists(zone, &name, has_opt_out)? {
            chain.added.extend((!was_there).then(|| link.clone()));
            linked.push(link);
            types.push(compose_types(zone, &name)?);
        } else if was_there {
            chain.gone.push(link);
        }
    }
    chain.added.sort();
    for link in chain.added.iter().chain(&chain.gone) {
        add_once(&mut linked, &chain.previous::<Nsec3>(zone, link)?);
    }
    for link in chain.gone.iter().chain(&linked) {
        // Nobody but an attacker has records at a name that is a hash too.
        require(zone.look(link)?.now.is_empty() && !zone.changed.contains(link))?;
    }
    found.extend(chain.gone.iter().map(|link| (link.clone(), Node::new())));
    for (at, link) in linked.into_iter().enumerate() {
        let next = read_hash(&chain.next::<Nsec3>(zone, &link)?);
        let mut rdata = [&[1, has_opt_out.into()], PARAMETERS, &[NEXT.len() as u8], &next].concat();
        match types.get(at) {
            Some(types) => rdata.extend(types),
            None => rdata.extend(&stored_rdata(zone, &link)?[NEXT.end..]),
        }
        found.push((link, Node::from([(NSEC3, zone.denial(NSEC3, &rdata)?)])));
    }
    Some(found)
}

/// Return the changed names and those above them, up to the apex, each once.
fn with_ancestors(zone: &Zone<'_>) -> Vec<Name> {
    let mut found = Vec::new();
    for owner in &zone.changed {
        let mut name = &owner[..];
        while name != zone.apex {
            add_once(&mut found, name);
            name = parent(name);
        }
        add_once(&mut found, name);
    }
    found
}

/// Return whether *name* has an NSEC3 record after the change.
fn exists(zone: &mut Zone<'_>, name: &[u8], has_opt_out: bool) -> Option<bool> {
    let is_denied = |zone: &mut Zone<'_>, owner: &[u8]| {
        Some(zone.is_member(owner)? && (!has_opt_out || zone.shown_types(owner)? != [NS]))
    };
    if zone.is_hidden(name)? {
        return Some(false); // And so is all below it.
    }
    for owner in [vec![name.to_vec()], zone.changed.clone()].concat() {
        if is_at_or_below(&owner, name) && is_denied(zone, &owner)? {
            return Some(true);
        }
    }
    let mut next = zone.neighbour(Neighbour::Next, name)?;
    while let Some(owner) = next.filter(|owner| is_at_or_below(owner, name)) {
        if is_denied(zone, &owner)? {
            return Some(true);
        }
        next = zone.neighbour(Neighbour::Next, &owner)?;
    }
    Some(false)
}

/// Return the type bit maps of *name*, which exists; an empty non-terminal has none.
fn compose_types(zone: &mut Zone<'_>, name: &[u8]) -> Option<Vec<u8>> {
    let (mut types, mut found) = (zone.shown_types(name)?, Vec::new());
    if !types.is_empty() && (!zone.is_cut(name)? || types.contains(&DS)) {
        types.push(RRSIG);
    }
    append_types(types, &mut found);
    Some(found)
}

/// Return the data of the record at *link*; None unless it has the parameters of this signer.
fn stored_rdata<'z>(zone: &'z mut Zone<'_>, link: &[u8]) -> Option<&'z [u8]> {
    let rdata = zone.look(link)?.before.get(&NSEC3)?.rdatas.first()?;
    require(rdata.len() >= NEXT.end && rdata[2..5] == *PARAMETERS).map(|()| &rdata[..])
}

/// Return the hash that the first label of *link* spells.
fn read_hash(link: &[u8]) -> Vec<u8> {
    let value = |letter: &u8| char::from(*letter).to_digit(32).map_or(0, u64::from);
    let octets = |letters: &[u8]| {
        let bits = letters.iter().fold(0, |bits, letter| bits << 5 | value(letter));
        bits.to_be_bytes().into_iter().skip(3)
    };
    link[1..LABEL_OCTETS].chunks(8).flat_map(octets).collect()
}
