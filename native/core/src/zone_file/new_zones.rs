//! New zones on their way from the log into the store: judged, and composed for its table.
//!
//! `dns_node.cluster.operations.zone_files` defines what comes of them, and gets all that is not sure.

use crate::name::{is_at_or_below, Owner};
use crate::rrtypes::{DNAME, NSEC3, SOA};
use crate::zone_file::encoding::Reader;
use crate::zone_file::node::Node;
use crate::zone_file::sieve::{is_sound, Limits};
use crate::zone_file::staged::{read_rrset, Rows, Tally};

/// The octets of a SOA behind its two names.
const SOA_NUMBERS: usize = 20;

/// One zone.
#[derive(Default)]
pub struct NewZone {
    /// Its rows.
    pub rows: Rows,
    /// Their counts and digest.
    pub tally: Tally,
    /// The serial in its SOA.
    pub serial: u32,
    /// The TTL of negative answers (RFC 2308 section 3).
    pub negative_ttl_s: u32,
}

/// Compose the zones in *encoded*: apex and (owner, RRset) pairs of each.  None unless all of them
/// surely break no rule, and are not signed.
pub fn compose_new_zones(encoded: &[u8], limits: Limits) -> Option<Vec<NewZone>> {
    let mut reader = Reader::new(encoded);
    let mut zones = Vec::new();
    for _ in 0..reader.array()? {
        if reader.array()? != 2 {
            return None;
        }
        let apex = reader.octets()?;
        let mut zone = NewZone::default();
        read_pairs(&mut reader, limits, apex, |name, key, node| {
            if let Some(soa) = node.rrsets.iter().find(|rrset| rrset.rrtype == SOA) {
                let rdata = node.rdatas(soa)[0];
                let numbers = &rdata[rdata.len() - SOA_NUMBERS..];
                let number = |at: usize| {
                    let octets = numbers[at..at + 4].try_into().expect("4 octets");
                    u32::from_be_bytes(octets)
                };
                zone.serial = number(0);
                zone.negative_ttl_s = soa.ttl_s.min(number(16));
            }
            zone.rows.add(name, key, node, &mut zone.tally);
        })?;
        zones.push(zone);
    }
    reader.is_over().then_some(zones)
}

/// Return whether the (owner, RRset) pairs in *encoded*, those of a zone at *apex*, are surely
/// well-formed.
pub fn are_sound_pairs(encoded: &[u8], apex: &[u8]) -> bool {
    let limits = Limits { records_per_type: usize::MAX, types_per_name: usize::MAX };
    let mut reader = Reader::new(encoded);
    read_pairs(&mut reader, limits, apex, |_, _, _| ()).is_some() && reader.is_over()
}

/// Hand *take* name, owner key and RRsets of each owner.  None, whatever was handed out, unless they
/// are sorted, and surely a whole zone at *apex* without signatures.
fn read_pairs(
    reader: &mut Reader<'_>,
    limits: Limits,
    apex: &[u8],
    mut take: impl FnMut(&[u8], &[u8], &Node<'_>),
) -> Option<()> {
    let (mut owner, mut node) = (Owner::default(), Node::default());
    let (mut name, mut last): (&[u8], Vec<u8>) = (&[], Vec::new());
    let (mut has_soa, mut has_last) = (false, false);
    let mut close = |name: &[u8], node: &Node<'_>| {
        let is_apex = name == apex;
        if node.has(NSEC3) || node.has(DNAME) || !is_sound(node, is_apex, limits) {
            return None;
        }
        if !owner.set(name) || name.iter().any(u8::is_ascii_uppercase) {
            return None;
        }
        let depth = owner.depth();
        let key = &owner.name_key(0, depth)[4..];
        if !is_at_or_below(name, apex) || has_last && last.as_slice() >= key {
            return None;
        }
        has_last = true;
        last.clear();
        last.extend_from_slice(key);
        has_soa |= node.has(SOA);
        take(name, key, node);
        Some(())
    };
    for _ in 0..reader.array()? {
        if reader.array()? != 2 {
            return None;
        }
        let next = reader.octets()?;
        if next != name {
            if !node.rrsets.is_empty() {
                close(name, &node)?;
            }
            node.clear();
            name = next;
        }
        let before = node.rrsets.last().map(|rrset| rrset.rrtype);
        read_rrset(reader, name, before, &mut node)?;
        let rrset = node.rrsets.last()?;
        let rdatas = node.rdatas(rrset);
        let is_sorted = rdatas.windows(2).all(|pair| pair[0] < pair[1]);
        if !is_sorted || !node.signatures(rrset).is_empty() {
            return None;
        }
    }
    close(name, &node)?;
    has_soa.then_some(())
}
