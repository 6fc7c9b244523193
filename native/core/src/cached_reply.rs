//! One reply of the message cache: how it is kept, and how it becomes the reply to a query; defined
//! by `dns_node.resolver.cache.message_cache`.

use crate::resolver::cache::invalidations::{Invalidations, Table};
use crate::resolver::policy::difference::Chain;
use crate::rrtypes::{CNAME, OPT};

/// The size of an entry without its name, its message and two octets per record.
pub const ENTRY_SIZE_OCTETS: usize = 256;

/// When a reply in use is due for a refresh.
#[derive(Clone, Copy, Debug)]
pub struct Prefetch {
    /// The number of uses that it takes.
    pub uses: u32,
    /// The part of the lifetime that may be left, in percent.
    pub percent: u32,
}

/// The first use in the last tenth of the lifetime.
pub const PREFETCH: Prefetch = Prefetch { uses: 1, percent: 10 };

const HEADER_SIZE_OCTETS: usize = 12;
const TC: u16 = 0x0200;
const RD: u16 = 0x0100;
const AD: u16 = 0x0020;
const CD: u16 = 0x0010;
const TTL_S_MAX: u32 = 0x7FFF_FFFF;

/// The key of a reply; the name is in lower case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key<'a> {
    /// The name, uncompressed.
    pub qname: &'a [u8],
    /// The type that was asked for.
    pub qtype: u16,
    /// The class that was asked for.
    pub qclass: u16,
    /// Whether DO was set.
    pub is_do: bool,
    /// Whether CD was set.
    pub is_cd: bool,
    /// The clients that may have it: views that resolve alike have the same number.
    pub scope: u16,
}

/// The query that a kept reply answers.
#[derive(Clone, Copy, Debug)]
pub struct ClientQuery<'a> {
    /// The query's id.
    pub message_id: u16,
    /// The query's flags.
    pub flags: u16,
    /// The question as it was sent: name, type and class.
    pub question: &'a [u8],
    /// Whether DO was set.
    pub is_do: bool,
}

/// One reply as it is kept.
pub struct CachedReply {
    qname: Box<[u8]>,
    message: Box<[u8]>,
    ttl_offsets: Box<[u16]>,
    stored_s: f64,
    ttl_s: u32,
    required_size_octets: u16,
    pub(crate) error: Option<u16>,
    qtype: u16,
    qclass: u16,
    is_do: bool,
    is_cd: bool,
    scope: u16,
    was_due: bool,
    uses: u32,
    /// The number under which its uses are counted; 0: they are not.
    pub tag: u32,
    /// Set if devices with rules of their own may share the reply.
    pub chain: Option<Box<Chain>>,
}

impl CachedReply {
    /// Take *message*, a reply without OPT to the question of *key*, for at most *ttl_s*; None when
    /// it is none or lives for no second.  With *has_fixed_ttls*, its TTLs neither count down nor
    /// limit its lifetime.
    pub fn new(
        key: &Key,
        message: &[u8],
        ttl_s: u32,
        now_s: f64,
        error: Option<u16>,
        has_fixed_ttls: bool,
    ) -> Option<CachedReply> {
        let mut layout = lay_out(key, message)?;
        if has_fixed_ttls {
            (layout.ttl_offsets, layout.ttl_s_min) = (Vec::new(), ttl_s);
        }
        let ttl_s = ttl_s.min(layout.ttl_s_min);
        if ttl_s == 0 {
            return None;
        }
        Some(CachedReply {
            qname: key.qname.into(),
            message: message.into(),
            ttl_offsets: layout.ttl_offsets.into(),
            stored_s: now_s,
            ttl_s,
            required_size_octets: layout.required_size_octets,
            error,
            qtype: key.qtype,
            qclass: key.qclass,
            is_do: key.is_do,
            is_cd: key.is_cd,
            scope: key.scope,
            was_due: false,
            uses: 0,
            tag: 0,
            chain: None,
        })
    }

    /// Its size.
    pub fn size_octets(&self) -> usize {
        let entry = ENTRY_SIZE_OCTETS + self.chain.as_deref().map_or(0, Chain::size_octets);
        entry + self.qname.len() + self.message.len() + 2 * self.ttl_offsets.len()
    }

    /// The name that was asked for, in lower case.
    pub fn qname(&self) -> &[u8] {
        &self.qname
    }

    /// Whether its time is over.
    pub fn is_over(&self, now_s: f64) -> bool {
        self.is_gone(now_s, 0)
    }

    /// Whether its time, and *stale_s* after it, is over.
    pub fn is_gone(&self, now_s: f64, stale_s: u32) -> bool {
        now_s - self.stored_s >= f64::from(self.ttl_s) + f64::from(stale_s)
    }

    /// Return whether none of the data behind this reply, stored with *stamp*, has been withdrawn.
    #[cold]
    pub fn is_valid(&self, stamp: u32, invalidations: &Invalidations) -> bool {
        let is_valid = |table, name: &[u8]| invalidations.is_valid(stamp, table, [name, b""]);
        // A failure, or the reply of a policy, does not show which aliases have led to it.
        if self.error.is_some() || self.tag != 0 || self.ttl_offsets.is_empty() {
            return is_valid(Table::FAILURE, &self.qname);
        }
        let offsets = self.ttl_offsets.iter().map(|&at| usize::from(at));
        let mut targets = offsets
            .filter(|at| read_u16(&self.message, at - 4) == CNAME)
            .map(|at| read_name(&self.message, at + 6));
        is_valid(Table::REPLY, &self.qname)
            && targets.all(|target| target.is_some_and(|name| is_valid(Table::REPLY, &name)))
    }

    /// Whether it is kept under *key*.
    pub fn is_under(&self, key: &Key) -> bool {
        self.qtype == key.qtype
            && self.is_do == key.is_do
            && self.is_cd == key.is_cd
            && self.scope == key.scope
            && self.qclass == key.qclass
            && *self.qname == *key.qname
    }

    /// What it is at *now_s*, when its time is not over.
    pub fn at(&mut self, now_s: f64, prefetch: Prefetch) -> Found<'_> {
        self.uses = self.uses.saturating_add(1);
        let age_s = (now_s - self.stored_s).max(0.0) as u32;
        let share_s = (u64::from(self.ttl_s) * u64::from(prefetch.percent) / 100) as u32;
        let before_end_s = share_s.max(u32::from(self.ttl_s > 1));
        let is_near_end = before_end_s > 0 && age_s >= self.ttl_s - before_end_s;
        let is_due = !self.was_due && is_near_end && self.uses >= prefetch.uses;
        self.was_due |= is_due;
        Found { reply: self, age_s, is_due }
    }
}

/// A kept reply at one moment.
pub struct Found<'a> {
    reply: &'a CachedReply,
    age_s: u32,
    /// It should be asked for again now.
    pub is_due: bool,
}

impl Found<'_> {
    /// Return the tag under which the reply was cached.
    pub fn tag(&self) -> u32 {
        self.reply.tag
    }

    /// The info code of RFC 8914 that the reply's OPT tells.
    pub fn error(&self) -> Option<u16> {
        self.reply.error
    }

    /// Write the reply to *asked* into *out* and return its size; *opt* stands at its end, and the
    /// whole has at most *size_octets_max* octets, which question and OPT never fill.
    pub fn compose(
        &self,
        query: &ClientQuery,
        opt: &[u8],
        size_octets_max: usize,
        out: &mut [u8],
    ) -> usize {
        let message = &self.reply.message;
        let room = size_octets_max.min(out.len()) - opt.len();
        let mut flags = (read_u16(message, 2) & !(TC | RD | CD)) | (query.flags & (RD | CD));
        if query.flags & AD == 0 && !query.is_do {
            flags &= !AD;
        }
        let mut additionals = read_u16(message, 10);
        let mut size = message.len();
        if size > room {
            size = usize::from(self.reply.required_size_octets);
            additionals = 0;
        }
        let is_truncated = size > room;
        if is_truncated {
            size = HEADER_SIZE_OCTETS + query.question.len();
            flags |= TC;
        }
        out[..size].copy_from_slice(&message[..size]);
        for &offset in self.reply.ttl_offsets.iter() {
            let at = usize::from(offset);
            if at >= size {
                break;
            }
            let ttl_s = read_u32(message, at).saturating_sub(self.age_s);
            out[at..at + 4].copy_from_slice(&ttl_s.to_be_bytes());
        }
        out[0..2].copy_from_slice(&query.message_id.to_be_bytes());
        out[2..4].copy_from_slice(&flags.to_be_bytes());
        if is_truncated {
            out[6..10].fill(0);
        }
        let additionals = additionals + u16::from(!opt.is_empty());
        out[10..12].copy_from_slice(&additionals.to_be_bytes());
        out[HEADER_SIZE_OCTETS..][..query.question.len()].copy_from_slice(query.question);
        out[size..][..opt.len()].copy_from_slice(opt);
        size + opt.len()
    }
}

struct Layout {
    ttl_offsets: Vec<u16>,
    required_size_octets: u16,
    ttl_s_min: u32,
}

fn read_u16(octets: &[u8], at: usize) -> u16 {
    u16::from_be_bytes([octets[at], octets[at + 1]])
}

fn read_u32(octets: &[u8], at: usize) -> u32 {
    u32::from_be_bytes([octets[at], octets[at + 1], octets[at + 2], octets[at + 3]])
}

/// Return the name at *start* of *message*, uncompressed and in lower case.
fn read_name(message: &[u8], mut start: usize) -> Option<Vec<u8>> {
    let (mut name, mut at) = (Vec::new(), start);
    loop {
        let size = usize::from(*message.get(at)?);
        if size >= 0xC0 {
            let target = ((size & 0x3F) << 8) | usize::from(*message.get(at + 1)?);
            start = (target < start).then_some(target)?;
            at = start;
            continue;
        }
        name.extend(message.get(at..=at + size)?.iter().map(u8::to_ascii_lowercase));
        if size == 0 {
            return Some(name);
        }
        at += size + 1;
    }
}

fn lay_out(key: &Key, message: &[u8]) -> Option<Layout> {
    let name_end = HEADER_SIZE_OCTETS + key.qname.len();
    let mut offset = name_end + 4;
    let is_reply = offset <= message.len()
        && message.len() <= 65535
        && read_u16(message, 4) == 1
        && message[2] & 0x80 != 0;
    if !is_reply
        || !message[HEADER_SIZE_OCTETS..name_end].eq_ignore_ascii_case(key.qname)
        || read_u16(message, name_end) != key.qtype
        || read_u16(message, name_end + 2) != key.qclass
    {
        return None;
    }
    let before_additional = usize::from(read_u16(message, 6)) + usize::from(read_u16(message, 8));
    let additionals = usize::from(read_u16(message, 10));
    let mut ttl_offsets = Vec::new();
    let mut required_size_octets = offset;
    let mut ttl_s_min = TTL_S_MAX;
    for number in 0..before_additional + additionals {
        if number == before_additional {
            required_size_octets = offset;
        }
        offset = name_end_in(message, offset)?;
        let fixed = message.get(offset..offset + 10)?;
        let end = offset + 10 + usize::from(read_u16(fixed, 8));
        if read_u16(fixed, 0) == OPT || end > message.len() {
            return None;
        }
        ttl_offsets.push((offset + 4) as u16);
        let ttl_s = read_u32(fixed, 4);
        ttl_s_min = ttl_s_min.min(if ttl_s <= TTL_S_MAX { ttl_s } else { 0 });
        offset = end;
    }
    if offset != message.len() {
        return None;
    }
    if additionals == 0 {
        required_size_octets = offset;
    }
    Some(Layout { ttl_offsets, required_size_octets: required_size_octets as u16, ttl_s_min })
}

pub(crate) fn name_end_in(message: &[u8], start: usize) -> Option<usize> {
    let mut offset = start;
    loop {
        let length = *message.get(offset)?;
        if length >= 0xC0 {
            let target = usize::from(length & 0x3F) << 8 | usize::from(*message.get(offset + 1)?);
            return (target < start).then_some(offset + 2);
        }
        if length > 63 || offset - start > 254 {
            return None;
        }
        offset += usize::from(length) + 1;
        if length == 0 {
            return Some(offset);
        }
    }
}
