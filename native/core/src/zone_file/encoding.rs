//! Rows in the log: msgpack of `(owner, (RRset, ...))`, as `dns_node.cluster.operations.command` writes them.

use crate::zone_file::node::{Node, RRset};

/// Python's None.
pub const NONE: u8 = 0xC0;
/// Python's False.
pub const FALSE: u8 = 0xC2;
/// Python's True.
pub const TRUE: u8 = 0xC3;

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

/// Append *text*, which is UTF-8.
pub fn append_text(text: &[u8], out: &mut Vec<u8>) {
    match text.len() {
        size @ 0..=31 => out.push(0xA0 | size as u8),
        size @ 32..=0xFF => out.extend([0xD9, size as u8]),
        size @ 0x100..=0xFFFF => {
            out.push(0xDA);
            out.extend((size as u16).to_be_bytes());
        }
        size => {
            out.push(0xDB);
            out.extend((size as u32).to_be_bytes());
        }
    }
    out.extend_from_slice(text);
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

/// Append (owner, RRset) for each RRset of *node*, as an import has them.
pub fn append_pairs(owner: &[u8], node: &Node<'_>, out: &mut Vec<u8>) {
    for rrset in &node.rrsets {
        append_array(2, out);
        append_octets(owner, out);
        append_rrset(node, rrset, out);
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

    /// Return a number of up to 64 bits that is not negative.
    pub fn long_number(&mut self) -> Option<u64> {
        match self.skip(0xCF) {
            true => Some(u64::from_be_bytes(self.take(8)?.try_into().ok()?)),
            false => self.number().map(u64::from),
        }
    }

    /// Read the head of an array, which must have *count* items.
    pub fn array_of(&mut self, count: usize) -> Option<()> {
        (self.array()? == count).then_some(())
    }

    /// Return a text, in UTF-8.
    pub fn text(&mut self) -> Option<&'e [u8]> {
        let size = match self.big_endian(1)? {
            head @ 0xA0..=0xBF => head & 31,
            0xD9 => self.big_endian(1)?,
            0xDA => self.big_endian(2)?,
            0xDB => self.big_endian(4)?,
            _ => return None,
        };
        self.take(size)
    }

    /// Return True or False.
    pub fn boolean(&mut self) -> Option<bool> {
        match self.take(1)? {
            [FALSE] => Some(false),
            [TRUE] => Some(true),
            _ => None,
        }
    }

    /// Return what *read* reads, or Some(None) for Python's None.
    pub fn optional<T>(&mut self, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<Option<T>> {
        match self.skip(NONE) {
            true => Some(None),
            false => read(self).map(Some),
        }
    }

    /// Return an array, each of whose items *read* reads.
    pub fn each<T>(&mut self, mut read: impl FnMut(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.array()?).map(|_| read(self)).collect()
    }

    /// Return whether the next octet is *head*, and pass it then.
    fn skip(&mut self, head: u8) -> bool {
        self.rest.strip_prefix(&[head]).map(|rest| self.rest = rest).is_some()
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
