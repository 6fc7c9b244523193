//! Rows in the log: msgpack of `(owner, (RRset, ...))`, as `dns_node.cluster.operations.command` writes them.

use crate::zone_file::node::{Node, RRset};

/// Append the head of an array of *count* items.
pub fn append_array(count: usize, out: &mut Vec<u8>) {
    match count {
        0..=15 => out.push(0x90 | count as u8),
        16..=0xFFFF => {
            out.push(0xDC);
            out.extend((count as u16).to_be_bytes());
        }
        _ => {
            out.push(0xDD);
            out.extend((count as u32).to_be_bytes());
        }
    }
}

/// Append *number* in its shortest form.
pub fn append_number(number: impl Into<u64>, out: &mut Vec<u8>) {
    let number = number.into();
    match number {
        0..=0x7F => out.push(number as u8),
        0x80..=0xFF => out.extend([0xCC, number as u8]),
        0x100..=0xFFFF => {
            out.push(0xCD);
            out.extend((number as u16).to_be_bytes());
        }
        0x1_0000..=0xFFFF_FFFF => {
            out.push(0xCE);
            out.extend((number as u32).to_be_bytes());
        }
        _ => {
            out.push(0xCF);
            out.extend(number.to_be_bytes());
        }
    }
}

/// Append *octets*, of which there are less than 64 KiB.
pub fn append_octets(octets: &[u8], out: &mut Vec<u8>) {
    match octets.len() {
        size @ 0..=0xFF => out.extend([0xC4, size as u8]),
        size => {
            out.push(0xC5);
            out.extend((size as u16).to_be_bytes());
        }
    }
    out.extend_from_slice(octets);
}

/// Append the RRsets of *node*.
pub fn append_rrsets(node: &Node<'_>, out: &mut Vec<u8>) {
    append_array(node.rrsets.len(), out);
    for rrset in &node.rrsets {
        append_rrset(node, rrset, out);
    }
}

fn append_rrset(node: &Node<'_>, rrset: &RRset, out: &mut Vec<u8>) {
    append_array(6, out);
    append_number(rrset.rrtype, out);
    append_number(rrset.ttl_s, out);
    append_data(node.rdatas(rrset), out);
    append_data(node.signatures(rrset), out);
    let (owner, rdatas) = node.spelling(rrset);
    append_octets(owner, out);
    append_data(rdatas, out);
}

/// Append an array of record data.
pub fn append_data(data: &[impl AsRef<[u8]>], out: &mut Vec<u8>) {
    append_array(data.len(), out);
    for rdata in data {
        append_octets(rdata.as_ref(), out);
    }
}

/// Append the row of *owner*.
pub fn append_row(owner: &[u8], node: &Node<'_>, out: &mut Vec<u8>) {
    append_array(2, out);
    append_octets(owner, out);
    append_rrsets(node, out);
}

/// Reads what the functions above write; None for anything else.
pub struct Reader<'e> {
    rest: &'e [u8],
}

impl<'e> Reader<'e> {
    /// Read *encoded* from its beginning.
    pub fn new(encoded: &'e [u8]) -> Reader<'e> {
        Reader { rest: encoded }
    }

    /// Return whether all was read.
    pub fn is_over(&self) -> bool {
        self.rest.is_empty()
    }

    fn take(&mut self, size: usize) -> Option<&'e [u8]> {
        let (taken, rest) = self.rest.split_at_checked(size)?;
        self.rest = rest;
        Some(taken)
    }

    fn big_endian(&mut self, size: usize) -> Option<usize> {
        Some(self.take(size)?.iter().fold(0, |sum, octet| sum << 8 | usize::from(*octet)))
    }

    /// Return how many items an array has.
    pub fn array(&mut self) -> Option<usize> {
        match self.big_endian(1)? {
            head @ 0x90..=0x9F => Some(head & 15),
            0xDC => self.big_endian(2),
            0xDD => self.big_endian(4),
            _ => None,
        }
    }

    /// Return a number.
    pub fn number(&mut self) -> Option<u32> {
        let number = match self.big_endian(1)? {
            small @ 0..=0x7F => small,
            0xCC => self.big_endian(1)?,
            0xCD => self.big_endian(2)?,
            0xCE => self.big_endian(4)?,
            _ => return None,
        };
        Some(number as u32)
    }

    /// Return octets.
    pub fn octets(&mut self) -> Option<&'e [u8]> {
        let size = match self.big_endian(1)? {
            0xC4 => self.big_endian(1)?,
            0xC5 => self.big_endian(2)?,
            _ => return None,
        };
        self.take(size)
    }
}
