//! Groups the records of a section into RRsets (`dns_node.resolver.upstreams.response_classifier`).

use crate::name::is_at_or_below;
use crate::resolver::question::{OwnedRRset, Security};
use crate::resolver::upstreams::message::{Record, IN};
use crate::rrtypes::RRSIG;

/// The records and signatures of one owner and type, in the order of the message.
#[derive(Default)]
pub struct Group<'a> {
    pub owner: &'a [u8],
    pub rrtype: u16,
    /// The least TTL of the records and signatures (RFC 2181 section 5.2).
    pub ttl_s: u32,
    pub rdatas: Vec<&'a [u8]>,
    pub signatures: Vec<&'a [u8]>,
    /// The canonical and the original form of each rdata that has capitals.
    spellings: Vec<(&'a [u8], &'a [u8])>,
}

impl<'a> Group<'a> {
    fn includes(&self, record: &Record<'_>) -> bool {
        self.rrtype == covered_type(record) && self.owner == record.owner
    }

    fn add(&mut self, record: Record<'a>) {
        self.ttl_s = self.ttl_s.min(record.ttl_s);
        if record.rrtype == RRSIG {
            self.signatures.push(record.rdata);
        } else {
            self.rdatas.push(record.rdata);
        }
        if !record.spelled_rdata.is_empty() {
            self.spellings.push((record.rdata, record.spelled_rdata));
        }
    }

    /// Return the rdata, if there is exactly one apart from duplicates.
    pub fn only_rdata(&self) -> Option<&'a [u8]> {
        let (first, others) = self.rdatas.split_first()?;
        others.iter().all(|other| other == first).then_some(first)
    }

    /// Return the RRset. If several rdatas differ only in case, the last spelling wins.
    pub fn owned_rrset(&self) -> OwnedRRset {
        let rdatas = sorted_unique(&self.rdatas);
        let spell = |rdata: &Vec<u8>| {
            let found = self.spellings.iter().rfind(|(canonical, _)| canonical == rdata);
            found.map_or(&rdata[..], |(_, spelled)| spelled).to_vec()
        };
        let spelled_rdatas =
            if self.spellings.is_empty() { Vec::new() } else { rdatas.iter().map(spell).collect() };
        OwnedRRset {
            owner: self.owner.to_vec(),
            rrtype: self.rrtype,
            ttl_s: self.ttl_s,
            rdatas,
            signatures: sorted_unique(&self.signatures),
            spelled_rdatas,
            security: Security::Indeterminate,
        }
    }
}

/// Return the groups of class IN at and below *zone*, in the order of their first records.
pub fn group_records<'a>(records: impl Iterator<Item = Record<'a>>, zone: &[u8]) -> Vec<Group<'a>> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for record in records {
        let Record { owner, rrtype, rrclass, ttl_s, .. } = record;
        if rrclass != IN || matches!(rrtype, 0 | 128..=255) || !is_at_or_below(owner, zone) {
            continue;
        }
        // A section is short, and the records of an RRset are usually adjacent.
        let index = groups.iter().rposition(|group| group.includes(&record)).unwrap_or_else(|| {
            groups.push(Group { owner, rrtype: covered_type(&record), ttl_s, ..Group::default() });
            groups.len() - 1
        });
        groups[index].add(record);
    }
    groups
}

/// Attach the RRSIGs in *records*, which come from another section, to the unsigned *groups*.
pub fn adopt_signatures<'a>(groups: &mut [Group<'a>], records: impl Iterator<Item = Record<'a>>) {
    let signatures: Vec<_> = records.filter(|record| record.rrtype == RRSIG).collect();
    for group in groups.iter_mut().filter(|group| group.signatures.is_empty()) {
        for signature in &signatures {
            if group.includes(signature) {
                group.add(*signature);
            }
        }
    }
}

/// Return the group of *owner* and *rrtype*, unless it has only signatures.
pub fn find<'g, 'a>(groups: &'g [Group<'a>], owner: &[u8], rrtype: u16) -> Option<&'g Group<'a>> {
    of_type(groups, rrtype).find(|group| group.owner == owner)
}

/// Return the groups of *rrtype*, except those that have only signatures.
pub fn of_type<'g, 'a>(
    groups: &'g [Group<'a>],
    rrtype: u16,
) -> impl Iterator<Item = &'g Group<'a>> {
    groups.iter().filter(move |group| group.rrtype == rrtype && !group.rdatas.is_empty())
}

/// Return *rdatas* sorted and without duplicates.
pub fn sorted_unique(rdatas: &[&[u8]]) -> Vec<Vec<u8>> {
    let mut sorted: Vec<_> = rdatas.iter().map(|rdata| rdata.to_vec()).collect();
    sorted.sort_unstable();
    sorted.dedup();
    sorted
}

/// Return the type that an RRSIG covers, or the type of any other record.
fn covered_type(record: &Record<'_>) -> u16 {
    match (record.rrtype, record.rdata) {
        (RRSIG, [high, low, ..]) => u16::from_be_bytes([*high, *low]),
        (rrtype, _) => rrtype,
    }
}
