//! The nodes that a change leaves in a zone with NSEC records (`nsec_chain.SignedZone.sign`).

use super::chain::{append_types, Chain, Links};
use super::zone::{add_once, Name, Neighbour, Zone};
use super::Node;
use crate::name::name_size;
use crate::rrtypes::{NSEC, RRSIG};

struct Nsec;

impl Links for Nsec {
    fn before(zone: &mut Zone<'_>, name: &[u8]) -> Option<Name> {
        let mut found = zone.neighbour(Neighbour::Previous, name)??;
        while !zone.look(&found)?.before.contains_key(&NSEC) {
            found = zone.neighbour(Neighbour::Previous, &found)??;
        }
        Some(found)
    }

    fn after(zone: &mut Zone<'_>, link: &[u8]) -> Option<Name> {
        let rdata = zone.look(link)?.before.get(&NSEC)?.rdatas.first()?;
        Some(rdata[..name_size(rdata)?].to_vec())
    }
}

/// Return the nodes to write, not yet signed; an empty one is to be removed.
pub fn link(zone: &mut Zone<'_>) -> Option<Vec<(Name, Node)>> {
    let (changed, mut chain) = (zone.changed.clone(), Chain::default());
    for owner in &changed {
        match (zone.look(owner)?.before.contains_key(&NSEC), zone.is_member(owner)?) {
            (false, true) => chain.added.push(owner.clone()),
            (true, false) => chain.gone.push(owner.clone()),
            _ => (),
        }
    }
    let (mut found, mut linked) = (Vec::new(), Vec::new());
    for owner in &changed {
        match zone.is_member(owner)? {
            true => add_once(&mut linked, owner),
            false => found.push((owner.clone(), zone.records(owner)?)),
        }
        if chain.added.contains(owner) || chain.gone.contains(owner) {
            add_once(&mut linked, &chain.previous::<Nsec>(zone, owner)?);
        }
    }
    for owner in linked {
        let mut rdata = chain.next::<Nsec>(zone, &owner)?;
        append_types([zone.shown_types(&owner)?, vec![RRSIG, NSEC]].concat(), &mut rdata);
        let mut node = zone.records(&owner)?;
        node.insert(NSEC, zone.denial(NSEC, &rdata)?);
        found.push((owner, node));
    }
    Some(found)
}
