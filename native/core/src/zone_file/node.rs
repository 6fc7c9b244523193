//! The RRsets of one owner, and the octets that the store and the log have for them.

use crate::rows::SPELLED;
use crate::rrtypes::{DNAME, NS, NSEC3, SOA};

/// Flags of a row, as in `dns_node.store.layout`.
pub mod flags {
    #![allow(missing_docs)]
    pub const APEX: u8 = 1;
    pub const CUT: u8 = 2;
    pub const WILDCARD: u8 = 4;
    pub const DNAME: u8 = 8;
    pub const NSEC3: u8 = 16;
}

/// Octets of a row before its first RRset: these are in no digest.
const HEAD_OCTETS: usize = 8;

/// Return what digests cover of a row that `compose_row` has made.
pub fn digested(row: &[u8]) -> &[u8] {
    match row.last_chunk() {
        Some(end) if row[0] & SPELLED != 0 => &row[HEAD_OCTETS..u32::from_be_bytes(*end) as usize],
        _ => &row[HEAD_OCTETS..],
    }
}

/// The capitals of one RRset; what has none is empty.
pub struct Spelling<'d> {
    /// The type of the RRset.
    pub rrtype: u16,
    /// The owner.
    pub owner: &'d [u8],
    /// The data, in the order of the sorted canonical ones.
    pub rdatas: Vec<&'d [u8]>,
}

/// All records of one type at one owner: *records* data, then *signatures*, from *first* on.
#[derive(Clone, Copy, Debug)]
pub struct RRset {
    /// The type.
    pub rrtype: u16,
    /// The TTL, in seconds.
    pub ttl_s: u32,
    first: u32,
    records: u32,
    signatures: u32,
}

/// The RRsets of one owner.
#[derive(Default)]
pub struct Node<'d> {
    /// The RRsets; in a row they are in the order of their types.
    pub rrsets: Vec<RRset>,
    data: Vec<&'d [u8]>,
    spellings: Vec<Spelling<'d>>,
}

impl<'d> Node<'d> {
    /// Forget all RRsets.
    pub fn clear(&mut self) {
        self.rrsets.clear();
        self.data.clear();
        self.spellings.clear();
    }

    /// Add the spelling of an RRset.
    pub fn spell(&mut self, spelling: Spelling<'d>) {
        if !spelling.owner.is_empty() || !spelling.rdatas.is_empty() {
            self.spellings.push(spelling);
        }
    }

    /// Return the spelled owner and data of *rrset*.
    pub fn spelling(&self, rrset: &RRset) -> (&[u8], &[&'d [u8]]) {
        let found = self.spellings.iter().find(|spelling| spelling.rrtype == rrset.rrtype);
        found.map_or((&[], &[]), |spelling| (spelling.owner, &spelling.rdatas))
    }

    /// Add an RRset.
    pub fn add(
        &mut self,
        rrtype: u16,
        ttl_s: u32,
        rdatas: impl Iterator<Item = &'d [u8]>,
        signatures: impl Iterator<Item = &'d [u8]>,
    ) {
        let first = self.data.len();
        self.data.extend(rdatas);
        let middle = self.data.len();
        self.data.extend(signatures);
        self.rrsets.push(RRset {
            rrtype,
            ttl_s,
            first: first as u32,
            records: (middle - first) as u32,
            signatures: (self.data.len() - middle) as u32,
        });
    }

    /// Put the RRsets in the order of their types, and sort their data without duplicates.
    pub fn sort(&mut self) {
        self.rrsets.sort_unstable_by_key(|rrset| rrset.rrtype);
        for rrset in &mut self.rrsets {
            let first = rrset.first as usize;
            let middle = first + rrset.records as usize;
            let end = middle + rrset.signatures as usize;
            let records = sort_unique(&mut self.data[first..middle]);
            let signatures = sort_unique(&mut self.data[middle..end]);
            self.data.copy_within(middle..middle + signatures, first + records);
            (rrset.records, rrset.signatures) = (records as u32, signatures as u32);
        }
    }

    /// Return the data of *rrset*.
    pub fn rdatas(&self, rrset: &RRset) -> &[&'d [u8]] {
        &self.data[rrset.first as usize..][..rrset.records as usize]
    }

    /// Return the signatures of *rrset*.
    pub fn signatures(&self, rrset: &RRset) -> &[&'d [u8]] {
        &self.data[(rrset.first + rrset.records) as usize..][..rrset.signatures as usize]
    }

    /// Return whether there are records of *rrtype*.
    pub fn has(&self, rrtype: u16) -> bool {
        self.rrsets.iter().any(|rrset| rrset.rrtype == rrtype)
    }

    /// Append the row of *owner* in table `names`; the RRsets are sorted.
    pub fn compose_row(&self, owner: &[u8], row: &mut Vec<u8>) {
        let mut found = if owner.starts_with(b"\x01*") { flags::WILDCARD } else { 0 };
        let mut records = 0;
        for rrset in &self.rrsets {
            records += rrset.records;
            found |= match rrset.rrtype {
                SOA => flags::APEX,
                NS => flags::CUT,
                DNAME => flags::DNAME,
                NSEC3 => flags::NSEC3,
                _ => 0,
            };
        }
        if found & flags::APEX != 0 {
            found &= !flags::CUT;
        }
        if !self.spellings.is_empty() {
            found |= SPELLED;
        }
        let start = row.len();
        row.extend([found, 0]);
        row.extend((self.rrsets.len() as u16).to_be_bytes());
        row.extend(records.to_be_bytes());
        for rrset in &self.rrsets {
            let data = [self.rdatas(rrset), self.signatures(rrset)];
            let size: usize = data.iter().flat_map(|part| part.iter()).map(|d| d.len() + 2).sum();
            row.extend(rrset.rrtype.to_be_bytes());
            row.extend(rrset.ttl_s.to_be_bytes());
            row.extend((rrset.records as u16).to_be_bytes());
            row.extend((rrset.signatures as u16).to_be_bytes());
            row.extend((size as u32).to_be_bytes());
            data.iter().for_each(|part| append_rdatas(part, row));
        }
        if !self.spellings.is_empty() {
            let border = row.len() - start;
            self.rrsets.iter().for_each(|rrset| self.append_spelling(rrset, row));
            row.extend((border as u32).to_be_bytes());
        }
    }

    fn append_spelling(&self, rrset: &RRset, row: &mut Vec<u8>) {
        let (owner, rdatas) = self.spelling(rrset);
        let size = 1 + owner.len() + rdatas.iter().map(|rdata| rdata.len() + 2).sum::<usize>();
        row.extend((size as u32).to_be_bytes());
        row.push(owner.len() as u8);
        row.extend_from_slice(owner);
        append_rdatas(rdatas, row);
    }
}

fn append_rdatas(rdatas: &[&[u8]], row: &mut Vec<u8>) {
    for rdata in rdatas {
        row.extend((rdata.len() as u16).to_be_bytes());
        row.extend_from_slice(rdata);
    }
}

fn sort_unique(data: &mut [&[u8]]) -> usize {
    data.sort_unstable();
    let mut kept = 0;
    for at in 0..data.len() {
        if at == 0 || data[at] != data[kept - 1] {
            data[kept] = data[at];
            kept += 1;
        }
    }
    kept
}
