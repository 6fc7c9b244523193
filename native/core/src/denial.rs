//! The records that prove what a signed zone does not hold (`dns_node.dns.answer.denial`): its NSEC
//! records (RFC 4035 section 3.1.3), or its NSEC3 records (RFC 5155 section 7.2).

use crate::data_file::Damage;
use crate::name::{append_name, Owner, KEY_ROOM};
use crate::nsec3::Chain;
use crate::overlay::Overlay;
use crate::rows::Node;
use crate::rrtypes::NSEC;
use crate::sections::{Sections, AUTHORITY};
use crate::snapshot::Zone;

/// The label of a wildcard.
const WILDCARD: &[u8] = b"\x01*";

/// An NSEC3 record says that a name exists which does not: Python says SERVFAIL.
const COLLISION: Damage = Damage("a chain of NSEC3 records");

enum Kind<'a> {
    Unsigned,
    /// With the size of the key of the apex.
    Nsec(usize),
    Nsec3(Chain<'a>),
}

/// Puts the proofs of one zone into the authority section; of an unsigned one there are none.
/// The names are that of *owner* and those above it, told by their depth.
pub struct Prover<'v, 'a, 'o> {
    view: &'v Overlay<'v, 'a>,
    zone: &'v Zone,
    owner: &'o mut Owner,
    kind: Kind<'a>,
}

impl<'v, 'a, 'o> Prover<'v, 'a, 'o> {
    /// Return what proves absence in *zone*, in which *owner* is, by what its apex says.
    pub fn new(
        view: &'v Overlay<'v, 'a>,
        zone: &'v Zone,
        owner: &'o mut Owner,
    ) -> Result<Self, Damage> {
        let kind = match view.apex(zone, owner)? {
            Some(node) => match Chain::of(&node)? {
                Some(chain) => Kind::Nsec3(chain),
                None if node.has(NSEC)? => {
                    Kind::Nsec(owner.name_key(zone.header.zone_id, zone.depth).len())
                }
                None => Kind::Unsigned,
            },
            None => Kind::Unsigned,
        };
        Ok(Prover { view, zone, owner, kind })
    }

    /// Prove which types the name at *depth* has; an empty non-terminal has no node.
    pub fn deny_types(
        &mut self,
        sections: &mut Sections<'a, '_>,
        depth: usize,
        node: Option<Node<'a>>,
    ) -> Result<(), Damage> {
        match self.kind {
            Kind::Unsigned => Ok(()),
            Kind::Nsec(apex) => {
                let key = self.owner.name_key(self.zone.header.zone_id, depth);
                put_nsec(self.view, self.zone, sections, key, node, apex)
            }
            Kind::Nsec3(_) => {
                if !self.put_at(sections, b"", depth)? && depth > self.zone.depth {
                    // Opt-out leaves it out (sections 7.2.4 and 7.2.7).
                    self.put_closest_encloser(sections, depth, depth - 1)?;
                }
                Ok(())
            }
        }
    }

    /// Prove that neither the owner exists, nor a wildcard that it could be answered from.
    pub fn deny_name(
        &mut self,
        sections: &mut Sections<'a, '_>,
        closest: usize,
    ) -> Result<(), Damage> {
        let depth = self.owner.depth();
        match self.kind {
            Kind::Unsigned => {}
            Kind::Nsec(apex) => {
                self.put_across_owner(sections, apex)?;
                if self.owner.name_at(closest).len() <= 253 {
                    let mut room = [0; KEY_ROOM];
                    let key = self.owner.wildcard_key(self.zone.header.zone_id, closest, &mut room);
                    put_across(self.view, self.zone, sections, key, apex)?;
                }
            }
            Kind::Nsec3(_) => {
                let encloser = self.put_closest_encloser(sections, depth, closest)?;
                if self.owner.name_at(encloser).len() <= 253 {
                    self.put_covering(sections, WILDCARD, encloser)?;
                }
            }
        }
        Ok(())
    }

    /// Prove that the owner does not exist, and which types the wildcard has that answers for it.
    pub fn deny_wildcard_types(
        &mut self,
        sections: &mut Sections<'a, '_>,
        closest: usize,
        node: Option<Node<'a>>,
    ) -> Result<(), Damage> {
        let depth = self.owner.depth();
        match self.kind {
            Kind::Unsigned => {}
            Kind::Nsec(apex) => {
                let mut room = [0; KEY_ROOM];
                let key = self.owner.wildcard_key(self.zone.header.zone_id, closest, &mut room);
                put_nsec(self.view, self.zone, sections, key, node, apex)?;
                self.put_across_owner(sections, apex)?;
            }
            Kind::Nsec3(_) => {
                self.put_closest_encloser(sections, depth, closest)?;
                self.put_at(sections, WILDCARD, closest)?;
            }
        }
        Ok(())
    }

    /// Prove that no closer name than the wildcard exists for the owner.
    pub fn permit_wildcard(
        &mut self,
        sections: &mut Sections<'a, '_>,
        closest: usize,
    ) -> Result<(), Damage> {
        match self.kind {
            Kind::Unsigned => Ok(()),
            Kind::Nsec(apex) => self.put_across_owner(sections, apex),
            Kind::Nsec3(_) => self.deny_next_closer(sections, closest),
        }
    }

    fn put_across_owner(
        &mut self,
        sections: &mut Sections<'a, '_>,
        apex: usize,
    ) -> Result<(), Damage> {
        let depth = self.owner.depth();
        let key = self.owner.name_key(self.zone.header.zone_id, depth);
        put_across(self.view, self.zone, sections, key, apex)
    }

    /// Put the proof of section 7.2.1 for the name at *depth*; return the depth of the closest
    /// encloser that can be proved: *encloser*, or above it where opt-out left that out.
    fn put_closest_encloser(
        &mut self,
        sections: &mut Sections<'a, '_>,
        depth: usize,
        mut encloser: usize,
    ) -> Result<usize, Damage> {
        if encloser >= depth {
            return Err(Damage("a closest encloser"));
        }
        while !self.put_at(sections, b"", encloser)? && encloser > self.zone.depth {
            encloser -= 1;
        }
        self.deny_next_closer(sections, encloser)?;
        Ok(encloser)
    }

    fn deny_next_closer(
        &mut self,
        sections: &mut Sections<'a, '_>,
        encloser: usize,
    ) -> Result<(), Damage> {
        if encloser >= self.owner.depth() {
            return Err(Damage("a closest encloser"));
        }
        match self.put_covering(sections, b"", encloser + 1)? {
            true => Err(COLLISION),
            false => Ok(()),
        }
    }

    fn put_at(
        &mut self,
        sections: &mut Sections<'a, '_>,
        prefix: &[u8],
        depth: usize,
    ) -> Result<bool, Damage> {
        let Kind::Nsec3(chain) = &self.kind else { return Ok(false) };
        chain.put_at(self.view, self.zone, self.owner, prefix, depth, sections)
    }

    fn put_covering(
        &mut self,
        sections: &mut Sections<'a, '_>,
        prefix: &[u8],
        depth: usize,
    ) -> Result<bool, Damage> {
        let Kind::Nsec3(chain) = &self.kind else { return Ok(false) };
        chain.put_covering(self.view, self.zone, self.owner, prefix, depth, sections)
    }
}

/// Put the NSEC record at *key*, or the one across an empty non-terminal there.
fn put_nsec<'a>(
    view: &Overlay<'_, 'a>,
    zone: &Zone,
    sections: &mut Sections<'a, '_>,
    key: &[u8],
    node: Option<Node<'a>>,
    apex_key_octets: usize,
) -> Result<(), Damage> {
    if let Some(node) = node {
        if put(sections, key, node)? {
            return Ok(());
        }
    }
    put_across(view, zone, sections, key, apex_key_octets)
}

/// Put the NSEC record that goes across the name at *key*: it does not exist, or holds no record.
fn put_across<'a>(
    view: &Overlay<'_, 'a>,
    zone: &Zone,
    sections: &mut Sections<'a, '_>,
    key: &[u8],
    apex_key_octets: usize,
) -> Result<(), Damage> {
    let Some(preceding) = view.preceding(zone, key)? else { return Ok(()) };
    let mut place = [0; KEY_ROOM];
    let mut end = 4 + preceding.len();
    if end > place.len() {
        return Err(Damage("an owner key"));
    }
    place[..4].copy_from_slice(&key[..4]);
    place[4..end].copy_from_slice(preceding);
    loop {
        if let Some(node) = view.node_at(zone, &place[..end])? {
            if put(sections, &place[..end], node)? {
                return Ok(());
            }
        }
        if end <= apex_key_octets {
            return Ok(());
        }
        // What has no NSEC lies below a zone cut (glue): the NSEC across it is the cut's.
        let labels = &place[4..end - 1];
        end = 4 + labels.iter().rposition(|octet| *octet == 0).map_or(0, |at| at + 1);
    }
}

fn put<'a>(sections: &mut Sections<'a, '_>, key: &[u8], node: Node<'a>) -> Result<bool, Damage> {
    let Some(rrset) = node.get(NSEC)? else { return Ok(false) };
    let owner = sections
        .names
        .put_with(|octets| append_name(&key[4..], octets))
        .ok_or(Damage("an owner key"))?;
    sections.put(AUTHORITY, owner, rrset, true);
    Ok(true)
}
