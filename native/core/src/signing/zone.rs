//! The names of a signed zone, before and after a change (`dns_node.dns.zone.nsec_chain`).

use std::collections::btree_map::{BTreeMap, Entry};

use super::{Node, Policy, RRset};
use crate::apply::command::{Command, Operation};
use crate::apply::records::{edit_node, is_sound};
use crate::apply::usual::require;
use crate::name::is_at_or_below;
use crate::rrtypes::{
    ANY, CDNSKEY, CDS, DNAME, DNSKEY, DS, NS, NSEC, NSEC3, NSEC3PARAM, RRSIG, SOA, ZONEMD,
};
use crate::zone_file::sieve::Limits;

/// The types that belong to whoever signs the zone.
const OF_SIGNER: [u16; 8] = [NSEC, NSEC3, NSEC3PARAM, DNSKEY, CDS, CDNSKEY, ZONEMD, RRSIG];
/// The types whose changes reach beyond their own name.
const FAR_REACHING: [u16; 5] = [ANY, SOA, NS, DS, DNAME];
/// A usual change reads no more than this.
const READ_OCTETS_MAX: usize = 128 * 1024;
/// What each look at the store counts as, besides the records that it finds.
const LOOK_OCTETS: usize = 512;
/// The octets of a SOA behind its two names.
const SOA_NUMBERS: usize = 20;

/// An owner name in wire form.
pub type Name = Vec<u8>;

/// What is asked of the zone as it was before the change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Neighbour {
    /// The first name after a name.
    Next,
    /// The last name before a name.
    Previous,
    /// The last name before a name in the list of NSEC3 hashes.
    PreviousListed,
}

/// The zone before the change.  Each method returns None if the store can't be read.
pub trait Stored {
    /// Return the RRsets at *owner*; None also if they have capitals.
    fn node(&mut self, owner: &[u8]) -> Option<Node>;
    /// Return the *neighbour* of *name*, if it has one.
    fn neighbour(&mut self, neighbour: Neighbour, name: &[u8]) -> Option<Option<Name>>;
}

pub(super) struct Zone<'z> {
    pub apex: &'z [u8],
    /// The names that change, in the order of their first edits.  The apex is among them.
    pub changed: Vec<Name>,
    own: &'z Node,
    stored: &'z mut dyn Stored,
    names: BTreeMap<Name, Records>,
    neighbours: BTreeMap<(Neighbour, Name), Option<Name>>,
    read_octets: usize,
}

pub(super) struct Records {
    /// As the store has them.
    pub before: Node,
    /// After the change, as people edit them: without all that signing adds.
    pub now: Node,
}

impl<'z> Zone<'z> {
    /// None unless the zone is signed as *policy* says, and has no digest.
    pub fn open(stored: &'z mut dyn Stored, policy: &'z Policy) -> Option<Zone<'z>> {
        let Policy { apex, own, .. } = policy;
        let (changed, names, neighbours) = Default::default();
        let mut zone = Zone { apex, changed, own, stored, names, neighbours, read_octets: 0 };
        let before = &zone.look(apex)?.before;
        let is_there =
            |own: &RRset| before.get(&own.rrtype).is_some_and(|o| o.rdatas == own.rdatas);
        require(own.values().all(is_there) && !before.contains_key(&ZONEMD))?;
        require(!before.get(&SOA)?.signatures.is_empty()).map(|()| zone)
    }

    /// Carry out the operations of *command*, and give the zone its next serial.
    pub fn edit(&mut self, command: &Command<'_>, limits: Limits) -> Option<()> {
        for operation in &command.operations {
            let Operation::Records { owner, rrtype, ref edit, .. } = *operation else {
                return None;
            };
            require(!OF_SIGNER.contains(&rrtype) && !FAR_REACHING.contains(&rrtype))?;
            require(is_at_or_below(owner, self.apex))?;
            edit_node(&mut self.look(owner)?.now, rrtype, edit)?;
            add_once(&mut self.changed, owner);
        }
        for owner in &self.changed {
            let Records { before, now } = self.names.get(owner)?;
            require(*now != without_signing(before) && is_sound(now, owner == self.apex, limits))?;
        }
        add_once(&mut self.changed, self.apex);
        let serial = self.soa_numbers()?.first_chunk_mut()?;
        *serial = serial_after(u32::from_be_bytes(*serial), command.serial_floor).to_be_bytes();
        Some(())
    }

    fn soa_numbers(&mut self) -> Option<&mut [u8; SOA_NUMBERS]> {
        let soa = self.look(self.apex)?.now.get_mut(&SOA)?;
        let [rdata] = soa.rdatas.as_mut_slice() else { return None };
        rdata.last_chunk_mut()
    }

    /// Return the NSEC or NSEC3 RRset with *rdata* and the TTL of negative answers (RFC 9077).
    pub fn denial(&mut self, rrtype: u16, rdata: &[u8]) -> Option<RRset> {
        let minimum = u32::from_be_bytes(*self.soa_numbers()?.last_chunk()?);
        let ttl_s = self.look(self.apex)?.now.get(&SOA)?.ttl_s.min(minimum);
        Some(RRset::new(rrtype, ttl_s, &[rdata], &[]))
    }

    pub fn look(&mut self, owner: &[u8]) -> Option<&mut Records> {
        if !self.names.contains_key(owner) {
            let before = self.stored.node(owner)?;
            let data = before.values().flat_map(|each| each.rdatas.iter().chain(&each.signatures));
            self.count_look(data.map(Vec::len).sum())?;
            self.names.insert(owner.to_vec(), Records { now: without_signing(&before), before });
        }
        self.names.get_mut(owner)
    }

    pub fn neighbour(&mut self, neighbour: Neighbour, name: &[u8]) -> Option<Option<Name>> {
        self.count_look(0)?;
        Some(match self.neighbours.entry((neighbour, name.to_vec())) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(free) => free.insert(self.stored.neighbour(neighbour, name)?).clone(),
        })
    }

    fn count_look(&mut self, octets: usize) -> Option<()> {
        self.read_octets += LOOK_OCTETS + octets;
        require(self.read_octets <= READ_OCTETS_MAX)
    }

    pub fn is_cut(&mut self, owner: &[u8]) -> Option<bool> {
        Some(owner != self.apex && self.look(owner)?.now.contains_key(&NS))
    }

    /// Return whether *owner* lies below a cut.
    pub fn is_hidden(&mut self, mut owner: &[u8]) -> Option<bool> {
        while owner.len() > self.apex.len() {
            owner = parent(owner);
            if self.is_cut(owner)? {
                return Some(true);
            }
        }
        Some(false)
    }

    /// Return whether *owner* is a name of the zone: it has records, and lies below no cut.
    pub fn is_member(&mut self, owner: &[u8]) -> Option<bool> {
        Some(!self.look(owner)?.now.is_empty() && !self.is_hidden(owner)?)
    }

    /// Return the RRsets at *owner* after the change, without signatures and denials.
    pub fn records(&mut self, owner: &[u8]) -> Option<Node> {
        let mut node = self.look(owner)?.now.clone();
        if owner == self.apex {
            node.extend(self.own.clone());
        }
        Some(node)
    }

    /// Return the types at *owner* that are the zone's own.
    pub fn shown_types(&mut self, owner: &[u8]) -> Option<Vec<u16>> {
        let mut types: Vec<u16> = self.look(owner)?.now.keys().copied().collect();
        if owner == self.apex {
            types.extend(self.own.keys());
        } else if types.contains(&NS) {
            types.retain(|rrtype| matches!(*rrtype, NS | DS));
        }
        Some(types)
    }
}

/// Append *name* to *names* unless it is there.
pub(super) fn add_once(names: &mut Vec<Name>, name: &[u8]) {
    if !names.iter().any(|known| known == name) {
        names.push(name.to_vec());
    }
}

/// Return *name*, which is not the root, without its first label.
pub(super) fn parent(name: &[u8]) -> &[u8] {
    &name[usize::from(name[0]) + 1..]
}

fn without_signing(node: &Node) -> Node {
    let edited = node.values().filter(|rrset| !OF_SIGNER.contains(&rrset.rrtype));
    let unsigned = |&RRset { rrtype, ttl_s, ref rdatas, .. }| {
        (rrtype, RRset { rrtype, ttl_s, rdatas: rdatas.clone(), signatures: Vec::new() })
    };
    edited.map(unsigned).collect()
}

/// Return the least serial that is later than *serial* and not before *floor* (0: none).
fn serial_after(serial: u32, floor: u32) -> u32 {
    let next = serial.wrapping_add(1).max(1);
    let is_floor_later = floor != 0 && floor.wrapping_sub(next) < 1 << 31;
    if is_floor_later {
        floor
    } else {
        next
    }
}
