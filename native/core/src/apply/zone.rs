//! One zone in the state that a command leaves it in (`dns_node.cluster.operations.finalize`).

use std::collections::BTreeSet;

use super::header::{
    Header, DNAMES, FLAGS, LAYERS, NAMES, NEGATIVE_TTL_S, RECORDS, SERIAL, ZONE_ID,
};
use super::records::{append_rrset, compose_node, is_sound, name_key, parse_node, Node};
use super::rows::{Rows, Stored, Table, Value};
use super::usual::{require, LOOK_OCTETS};
use crate::name::is_at_or_below;
use crate::nsec3::hash_label;
use crate::rrtypes::{DNAME, NS, NSEC3, SOA, ZONEMD};
use crate::zone_file::encoding::{append_array, append_number, append_octets, FALSE};

/// The flag of a zone that goes with its last record.
const AUTO: u64 = 1;
/// How the origin of a zone begins that is copied from its primary servers.
const COPIED: &[u8] = b"secondary ";
/// The octets of a SOA behind its two names.
const SOA_NUMBERS: usize = 20;
/// Set in the zone id under which the hashes of NSEC3 records are listed.
const LIST_BIT: u32 = 1 << 31;

pub struct Zone {
    /// Whether an operation has named the zone, which then stays without its last record.
    pub is_named: bool,
    pub read_octets: usize,
    header: Header,
    /// The apex comes first.
    names: Vec<Name>,
    /// Those of *names* that the command edits, in that order.
    edited: Vec<usize>,
}

struct Name {
    owner: Vec<u8>,
    key: Vec<u8>,
    row: Value,
    before: Node,
    after: Node,
}

/// What a command does to one zone.
pub struct Change {
    pub apex: Vec<u8>,
    pub serial: u32,
    /// How many records the zone gains.
    pub records: i64,
    /// The encoded `ZoneDiff`.
    pub diff: Vec<u8>,
    published: Header,
    header: Header,
    rows: Vec<(Vec<u8>, Value)>,
}

impl Zone {
    /// None for a zone with layers or DNAME records, or one that is copied.
    pub fn open(rows: &mut Rows<impl Stored>, header: Header) -> Option<Zone> {
        require(header.get(LAYERS) == 0 && header.get(DNAMES) == 0)?;
        require(!header.origin()?.starts_with(COPIED))?;
        let apex = header.apex.clone();
        let (names, edited) = (Vec::new(), Vec::new());
        let mut zone = Zone { is_named: false, read_octets: 0, header, names, edited };
        zone.find(rows, &apex).map(|_| zone)
    }

    pub fn apex(&self) -> &[u8] {
        &self.header.apex
    }

    /// Return whether the SOA has a signature, at this point of the command.
    pub fn is_signed(&self) -> bool {
        self.names[0].after.get(&SOA).is_some_and(|soa| !soa.signatures.is_empty())
    }

    /// Return the RRsets at *owner* for changes in place.
    pub fn edit(&mut self, rows: &mut Rows<impl Stored>, owner: &[u8]) -> Option<&mut Node> {
        require(is_at_or_below(owner, self.apex()))?;
        let at = self.find(rows, owner)?;
        self.read_octets += LOOK_OCTETS;
        if !self.edited.contains(&at) {
            self.edited.push(at);
        }
        Some(&mut self.names[at].after)
    }

    fn find(&mut self, rows: &mut Rows<impl Stored>, owner: &[u8]) -> Option<usize> {
        if let Some(at) = self.names.iter().position(|name| name.owner == owner) {
            return Some(at);
        }
        let key = name_key(self.header.get(ZONE_ID) as u32, owner)?;
        let row = rows.get(Table::Names, &key)?;
        let before = parse_node(&row)?;
        self.read_octets += row.as_ref().map_or(0, Vec::len);
        self.names.push(Name { owner: owner.to_vec(), key, row, after: before.clone(), before });
        Some(self.names.len() - 1)
    }

    /// Check the zone, and give it its next serial.
    pub fn finalize(mut self, rows: &mut Rows<impl Stored>, serial_floor: u32) -> Option<Change> {
        self.edited.retain(|at| self.names[*at].after != self.names[*at].before);
        self.check(rows)?;
        let (serial, negative_ttl_s) = self.advance_serial(serial_floor)?;
        let mut header = self.header.clone();
        header.set(SERIAL, serial.into())?;
        header.set(NEGATIVE_TTL_S, negative_ttl_s.into())?;
        if self.is_named {
            header.set(FLAGS, header.get(FLAGS) & !AUTO)?;
        }
        let mut written = Vec::new();
        for name in self.names.iter().filter(|name| name.after != name.before) {
            let row = compose_node(&name.owner, &name.after);
            name.row.iter().try_for_each(|old| header.tally(&name.key, old, -1))?;
            row.iter().try_for_each(|new| header.tally(&name.key, new, 1))?;
            written.push((name.key.clone(), row));
            self.list_hashes(name, &mut written)?;
        }
        let is_bare = header.get(NAMES) == 1 && self.names[0].after.len() == 2;
        require(!is_bare || header.get(FLAGS) & AUTO == 0)?;
        Some(Change {
            apex: header.apex.clone(),
            serial,
            records: header.get(RECORDS).wrapping_sub(self.header.get(RECORDS)) as i64,
            diff: self.compose_diff(serial),
            published: self.header,
            header,
            rows: written,
        })
    }

    /// None unless something has changed, no rule is broken, and no comment has to go.
    fn check(&self, rows: &mut Rows<impl Stored>) -> Option<()> {
        let (apex, limits) = (&self.names[0].after, rows.limits()?);
        require(!self.edited.is_empty() && apex.contains_key(&SOA) && apex.contains_key(&NS))?;
        require(self.is_signed() || !apex.contains_key(&ZONEMD))?;
        for at in &self.edited {
            let Name { before, after, .. } = &self.names[*at];
            require(is_sound(after, *at == 0, limits) && !after.contains_key(&DNAME))?;
            require(*at == 0 || !before.contains_key(&SOA))?;
            if before.keys().any(|rrtype| !after.contains_key(rrtype)) {
                rows.require_no_notes(self.apex())?;
            }
        }
        Some(())
    }

    /// Return the new serial, which the SOA has then, and the TTL of negative answers.
    fn advance_serial(&mut self, floor: u32) -> Option<(u32, u32)> {
        let (published, is_signed) = (self.header.get(SERIAL) as u32, self.is_signed());
        let Name { before, after, .. } = &mut self.names[0];
        // A signed SOA comes with its serial; nobody else has touched the SOA.
        require(is_signed == (before.get(&SOA) != after.get(&SOA)))?;
        let soa = after.get_mut(&SOA)?;
        let [rdata] = soa.rdatas.as_mut_slice() else { return None };
        let numbers = rdata.last_chunk_mut::<SOA_NUMBERS>()?;
        let minimum = u32::from_be_bytes(*numbers.last_chunk()?);
        let serial = numbers.first_chunk_mut()?;
        if !is_signed {
            let next = published.wrapping_add(1).max(1);
            *serial = if floor != 0 && is_later(floor, next) { floor } else { next }.to_be_bytes();
        }
        let serial = u32::from_be_bytes(*serial);
        require(is_later(serial, published)).map(|()| (serial, soa.ttl_s.min(minimum)))
    }

    /// Return the `ZoneDiff` of the history.  It has the SOA only if that is signed, and then last.
    fn compose_diff(&self, serial: u32) -> Vec<u8> {
        let mut changed = Vec::new();
        for name in self.edited.iter().map(|at| &self.names[*at]) {
            let types: BTreeSet<&u16> = name.before.keys().chain(name.after.keys()).collect();
            let differs = |of: &&u16| **of != SOA && name.before.get(of) != name.after.get(of);
            changed.extend(types.into_iter().filter(differs).map(|rrtype| (name, *rrtype)));
        }
        changed.extend(self.is_signed().then_some((&self.names[0], SOA)));

        let (mut out, zone_id) = (Vec::with_capacity(256), self.header.get(ZONE_ID));
        append_array(8, &mut out);
        append_octets(self.apex(), &mut out);
        for number in [self.header.get(SERIAL), serial.into(), zone_id, zone_id] {
            append_number(number, &mut out);
        }
        append_array(changed.len(), &mut out);
        for (name, rrtype) in changed {
            append_array(4, &mut out);
            append_octets(&name.owner, &mut out);
            append_number(rrtype, &mut out);
            append_rrset(name.before.get(&rrtype), &mut out);
            append_rrset(name.after.get(&rrtype), &mut out);
        }
        append_array(0, &mut out); // layers
        out.push(FALSE);
        out
    }

    /// Add to *written* what changes in the list of the hashes of NSEC3 records.
    fn list_hashes(&self, name: &Name, written: &mut Vec<(Vec<u8>, Value)>) -> Option<()> {
        let before = listed_names(&name.owner, &name.before)?;
        let after = listed_names(&name.owner, &name.after)?;
        for listed in before.symmetric_difference(&after) {
            let key = name_key(self.header.get(ZONE_ID) as u32 | LIST_BIT, listed)?;
            written.push((key, after.contains(listed).then(Vec::new)));
        }
        Some(())
    }
}

impl Change {
    pub fn write(self, rows: &mut Rows<impl Stored>) {
        self.rows.into_iter().for_each(|(key, row)| rows.put(Table::Names, key, row));
        rows.set(Table::Zones, self.header.key, Some(&self.published.row), Some(self.header.row));
    }
}

/// Return the names under which the NSEC3 records of *node* are listed (`dnssec.nsec3`).  None
/// unless *owner* is a hash, and the records use SHA-1.
fn listed_names(owner: &[u8], node: &Node) -> Option<BTreeSet<Vec<u8>>> {
    let Some(rrset) = node.get(&NSEC3) else { return Some(BTreeSet::new()) };
    let (label, apex) = owner.split_at_checked(33)?;
    let is_letter = |octet: &u8| matches!(octet, b'0'..=b'9' | b'a'..=b'v');
    require(label[0] == 32 && label[1..].iter().all(is_letter))?;
    let listed = |rdata: &Vec<u8>| {
        let [1, _flags, _, _, salt_octets, ..] = rdata[..] else { return None };
        let parameters = rdata.get(2..5 + usize::from(salt_octets))?;
        Some([label, &[32], &hash_label(&[parameters, apex], &[], 0), &[0]].concat())
    };
    rrset.rdatas.iter().map(listed).collect()
}

/// Return whether *serial* is greater than *other* (RFC 1982 section 3.2).
fn is_later(serial: u32, other: u32) -> bool {
    (1..1 << 31).contains(&serial.wrapping_sub(other))
}
