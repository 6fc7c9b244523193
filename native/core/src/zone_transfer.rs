//! The messages of a zone transfer, exactly as `dns_node.transfers.outgoing` composes them from the
//! rows of the store.

use crate::data_file::Damage;
use crate::name::{name_size, NAME_OCTETS_MAX};
use crate::rows::{Node, RRset};
use crate::rrtypes::{compressed_names, RRSIG, SOA};

const HEADER_OCTETS: usize = 12;
/// A message ends with the record that goes beyond this.
const MESSAGE_OCTETS: usize = 16_384;
const POINTER_OFFSET_MAX: usize = 0x3FFF;
const BUCKETS: usize = 1024;
const NONE: u16 = u16::MAX;
const FLAGS: [u8; 2] = [0x84, 0];
const NO_KEY: Damage = Damage("the key of a name");
const NO_NAME: Damage = Damage("a name in an rdata");
const NO_SOA: Damage = Damage("the first row of a zone");
const TOO_LONG: Damage = Damage("the size of a record");

/// A suffix of a name that was written.
struct Suffix {
    hash: u32,
    offset: u16,
    before: u16,
}

/// The messages so far, and the one that is being written.
pub struct ZoneTransfer {
    message_id: [u8; 2],
    finished: Vec<u8>,
    message: Vec<u8>,
    questions: u8,
    answers: u16,
    buckets: [u16; BUCKETS],
    suffixes: Vec<Suffix>,
    /// The suffix that was replaced by a pointer last, and where that leads.
    recent: (Vec<u8>, u16),
    /// The name above the last owner, as its key begins and as it is written.
    parent: (Vec<u8>, Vec<u8>),
    owner: Vec<u8>,
    /// Owner, TTL and rdata of the SOA.
    soa: Option<(Vec<u8>, u32, Vec<u8>)>,
}

impl ZoneTransfer {
    /// Begin the reply to *question*: a whole name, type and class.
    pub fn new(message_id: [u8; 2], question: &[u8]) -> Option<ZoneTransfer> {
        if name_size(question)? + 4 != question.len() {
            return None;
        }
        let mut transfer = ZoneTransfer {
            message_id,
            finished: Vec::new(),
            message: vec![0; HEADER_OCTETS],
            questions: 1,
            answers: 0,
            buckets: [NONE; BUCKETS],
            suffixes: Vec::new(),
            recent: (Vec::new(), 0),
            parent: (Vec::new(), Vec::new()),
            owner: Vec::new(),
            soa: None,
        };
        transfer.message.extend_from_slice(question);
        let mut at = 0;
        while question[at] != 0 {
            transfer.put_suffix(hash(&question[at..question.len() - 4]), HEADER_OCTETS + at);
            at += 1 + question[at] as usize;
        }
        Some(transfer)
    }

    /// Write the records of one row; the first row is that of the apex.
    pub fn add(&mut self, owner_key: &[u8], row: &[u8]) -> Result<(), Damage> {
        let mut owner = std::mem::take(&mut self.owner);
        self.read_owner(owner_key, &mut owner).ok_or(NO_KEY)?;
        self.add_node(&owner, Node::new(row)?)?;
        self.owner = owner;
        Ok(())
    }

    /// Write the name with this key to *owner*.  Most names are beside the one before.
    fn read_owner(&mut self, key: &[u8], owner: &mut Vec<u8>) -> Option<()> {
        owner.clear();
        let (parent_key, parent) = &self.parent;
        if let Some((0, label)) = key.strip_prefix(&parent_key[..]).and_then(<[u8]>::split_last) {
            let is_plain = (1..=63).contains(&label.len()) && label.iter().all(|octet| *octet > 1);
            if is_plain && !parent.is_empty() && label.len() + parent.len() < NAME_OCTETS_MAX {
                owner.push(label.len() as u8);
                owner.extend_from_slice(label);
                owner.extend_from_slice(parent);
                return Some(());
            }
        }
        let mut room = [0; NAME_OCTETS_MAX];
        owner.extend_from_slice(read_owner_key(key, &mut room)?);
        let Some((_, labels)) = key.split_last() else { return Some(()) };
        let border = labels.iter().rposition(|octet| *octet == 0).map_or(0, |border| border + 1);
        self.parent = (key[..border].to_vec(), owner[1 + owner[0] as usize..].to_vec());
        Some(())
    }

    fn add_node(&mut self, owner: &[u8], node: Node<'_>) -> Result<(), Damage> {
        if self.soa.is_none() {
            let soa = node.get(SOA)?.ok_or(NO_SOA)?;
            let (owner, rdata) = (spell(owner, &soa), soa.written().next().ok_or(NO_SOA)??);
            self.record(owner, SOA, soa.ttl_s, rdata)?;
            self.soa = Some((owner.to_vec(), soa.ttl_s, rdata.to_vec()));
        }
        for rrset in node.each() {
            let rrset = rrset?;
            let owner = spell(owner, &rrset);
            for (number, rdata) in rrset.written().enumerate() {
                if number >= rrset.rdatas as usize {
                    self.record(owner, RRSIG, rrset.ttl_s, rdata?)?;
                } else if rrset.rrtype != SOA {
                    self.record(owner, rrset.rrtype, rrset.ttl_s, rdata?)?;
                }
            }
        }
        Ok(())
    }

    /// Write the SOA again, which ends the transfer.
    pub fn end(&mut self) -> Result<(), Damage> {
        let (owner, ttl_s, rdata) = self.soa.take().ok_or(NO_SOA)?;
        self.record(&owner, SOA, ttl_s, &rdata)?;
        self.finish_message();
        Ok(())
    }

    /// Return how many octets `take` would return.
    pub fn octets(&self) -> usize {
        self.finished.len()
    }

    /// Return the messages that are finished, each behind its length.
    pub fn take(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.finished)
    }

    fn record(
        &mut self,
        owner: &[u8],
        rrtype: u16,
        ttl_s: u32,
        rdata: &[u8],
    ) -> Result<(), Damage> {
        if self.message.len() + rdata.len() > MESSAGE_OCTETS && self.answers > 0 {
            self.finish_message();
        }
        self.name(owner);
        self.message.extend_from_slice(&rrtype.to_be_bytes());
        self.message.extend_from_slice(&[0, 1]);
        self.message.extend_from_slice(&ttl_s.to_be_bytes());
        self.message.extend_from_slice(&(rdata.len() as u16).to_be_bytes());
        let (prefix, names) = compressed_names(rrtype).unwrap_or((rdata.len(), 0));
        let start = self.message.len();
        let (head, mut rest) = rdata.split_at_checked(prefix).ok_or(NO_NAME)?;
        self.message.extend_from_slice(head);
        for _ in 0..names {
            let (name, behind) = rest.split_at(name_size(rest).ok_or(NO_NAME)?);
            self.name(name);
            rest = behind;
        }
        self.message.extend_from_slice(rest);
        if names > 0 {
            let size = (self.message.len() - start) as u16;
            self.message[start - 2..start].copy_from_slice(&size.to_be_bytes());
        }
        self.answers += 1;
        if self.message.len() > u16::MAX as usize {
            return Err(TOO_LONG);
        }
        Ok(())
    }

    fn finish_message(&mut self) {
        self.message[..2].copy_from_slice(&self.message_id);
        self.message[2..4].copy_from_slice(&FLAGS);
        self.message[5] = self.questions;
        self.message[6..8].copy_from_slice(&self.answers.to_be_bytes());
        self.finished.extend_from_slice(&(self.message.len() as u16).to_be_bytes());
        self.finished.extend_from_slice(&self.message);
        self.message.clear();
        self.message.resize(HEADER_OCTETS, 0);
        (self.questions, self.answers) = (0, 0);
        self.buckets = [NONE; BUCKETS];
        self.suffixes.clear();
        self.recent.0.clear();
    }

    /// Write a name: its longest suffix that was written before becomes a pointer.
    fn name(&mut self, name: &[u8]) {
        let start = self.message.len();
        let mut at = 0;
        while name[at] != 0 {
            let suffix = &name[at..];
            let is_recent = suffix == &self.recent.0[..];
            let hash = if is_recent { 0 } else { hash(suffix) };
            let known = if is_recent { Some(self.recent.1) } else { self.find(hash, suffix) };
            if let Some(offset) = known {
                if !is_recent {
                    self.recent.0.clear();
                    self.recent.0.extend_from_slice(suffix);
                    self.recent.1 = offset;
                }
                self.message.extend_from_slice(&name[..at]);
                self.message.extend_from_slice(&(0xC000 | offset).to_be_bytes());
                return;
            }
            if start + at <= POINTER_OFFSET_MAX {
                self.put_suffix(hash, start + at);
            }
            at += 1 + name[at] as usize;
        }
        self.message.extend_from_slice(name);
    }

    fn put_suffix(&mut self, hash: u32, offset: usize) {
        let bucket = &mut self.buckets[hash as usize % BUCKETS];
        // Fewer than 0x4000 offsets can be pointed to, so the numbers suffice.
        let number = self.suffixes.len() as u16;
        self.suffixes.push(Suffix { hash, offset: offset as u16, before: *bucket });
        *bucket = number;
    }

    fn find(&self, hash: u32, suffix: &[u8]) -> Option<u16> {
        let mut number = self.buckets[hash as usize % BUCKETS];
        while let Some(known) = self.suffixes.get(number as usize) {
            if known.hash == hash && self.is_at(known.offset as usize, suffix) {
                return Some(known.offset);
            }
            number = known.before;
        }
        None
    }

    /// Say whether the name at *offset* of the message is *name*.  The end of the name that is
    /// being written is not there yet, and never equals a longer part of itself.
    fn is_at(&self, mut offset: usize, mut name: &[u8]) -> bool {
        loop {
            let Some(&size) = self.message.get(offset) else { return false };
            let size = size as usize;
            if size >= 0xC0 {
                let Some(&low) = self.message.get(offset + 1) else { return false };
                offset = (size & 0x3F) << 8 | low as usize;
                continue;
            }
            if name[0] as usize != size {
                return false;
            }
            if size == 0 {
                return true;
            }
            if self.message.get(offset + 1..offset + 1 + size) != Some(&name[1..1 + size]) {
                return false;
            }
            offset += 1 + size;
            name = &name[1 + size..];
        }
    }
}

/// Return *owner* as *rrset* spells it.
fn spell<'a>(owner: &'a [u8], rrset: &RRset<'a>) -> &'a [u8] {
    rrset.spelled_owner().filter(|spelled| spelled.eq_ignore_ascii_case(owner)).unwrap_or(owner)
}

/// Return the name that `store.layout.owner_key` made *key* from, written into *room*.
pub(crate) fn read_owner_key<'r>(
    key: &[u8],
    room: &'r mut [u8; NAME_OCTETS_MAX],
) -> Option<&'r [u8]> {
    let mut at = 0;
    let mut rest = match key.split_last() {
        Some((0, labels)) => Some(labels),
        Some(_) => return None,
        None => None,
    };
    while let Some(labels) = rest {
        let start = labels.iter().rposition(|octet| *octet == 0).map_or(0, |border| border + 1);
        let size_at = at;
        at += 1;
        let mut octets = labels[start..].iter();
        while let Some(&octet) = octets.next() {
            let plain = if octet == 1 { octets.next()?.checked_sub(1)? } else { octet };
            *room.get_mut(at)? = plain;
            at += 1;
        }
        *room.get_mut(size_at)? = u8::try_from(at - size_at - 1).ok()?;
        rest = start.checked_sub(1).map(|border| &labels[..border]);
    }
    *room.get_mut(at)? = 0;
    Some(&room[..=at])
}

fn hash(suffix: &[u8]) -> u32 {
    let mut state = suffix.len() as u64;
    for chunk in suffix.chunks(8) {
        let mut octets = [0; 8];
        octets[..chunk.len()].copy_from_slice(chunk);
        state =
            (state.rotate_left(5) ^ u64::from_le_bytes(octets)).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    }
    (state >> 32) as u32
}
