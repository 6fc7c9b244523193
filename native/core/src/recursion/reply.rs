//! A server's reply to a plain question, read strictly: what is not plain is handed up.
//!
//! Plain is one RRset that answers the question, or none and the SOA that says so, perhaps behind
//! aliases within the zone.  All octets are read, as `dns_node.resolver.upstreams.message` reads them.  Only
//! records that `dns_node.resolver.upstreams.response_classifier` accepts too are used.  In a signed zone each
//! RRset comes with its signature, which `validation` checks.

mod spelling;
mod validation;

use crate::name::is_at_or_below;
use crate::query::HEADER_SIZE_OCTETS;
use crate::recursion::names::Octets;
use crate::rows::RRset;
use crate::rrtypes::{rdata_names, A, AAAA, CNAME, NAPTR, NS, NSEC, NSEC3, OPT, RRSIG, SIG, SOA};
use crate::spelling::has_capitals;

const SECTION_RECORDS_MAX: u16 = 256;
const RRSET_RECORDS_MAX: usize = 100;
const OPTIONS_MAX: usize = 32;
const ALIASES_MAX: usize = 10;
const TTL_S_MAX: u32 = 0x7FFF_FFFF;

const IN: u16 = 1;
const COOKIE: u16 = 10;
const EDE: u16 = 15;
/// The name does not exist.
pub const NXDOMAIN: u8 = 3;

const AA: u8 = 0x04;
const TC: u8 = 0x02;

/// A question that was sent, and the zone of the server.
#[derive(Clone, Copy, Debug)]
pub struct SentQuestion<'a> {
    /// The name, in lower case.
    pub qname: &'a [u8],
    /// The type.
    pub qtype: u16,
    /// Octets of the zone's name, at the end of the name.
    pub zone_octets: usize,
    /// The server is a resolver, to which the names at and below the zone's are forwarded: there may
    /// be zones below it.
    pub is_forward: bool,
    /// The zone is signed, and its answers have to be validated.
    pub is_signed: bool,
}

/// One record: where its parts are in the buffers.  That of a signature has the type it covers.
#[derive(Clone, Copy)]
struct Part {
    owner: (u32, u32),
    rrtype: u16,
    ttl_s: u32,
    rdata: (u32, u32),
}

/// One RRset of the answer.
#[derive(Clone, Copy)]
struct Group {
    owner: (u32, u32),
    rrtype: u16,
    ttl_s: u32,
    rdatas: u16,
    signatures: u16,
    body: (u32, u32),
    /// `RRset::spelling`, in the same buffer as the body.
    spelling: (u32, u32),
}

/// Room to read replies in, and what was read last.
#[derive(Default)]
pub struct Reading {
    /// NOERROR or NXDOMAIN.
    pub rcode: u8,
    is_negative: bool,
    /// Owner names and rdatas, in lower case and written out.
    octets: Vec<u8>,
    parts: Vec<Part>,
    /// The rdatas that have capitals, as they are spelled.
    spelled: Vec<u8>,
    /// Their records, and where they are in `spelled`.
    spellings: Vec<(Part, (u32, u32))>,
    soa: Option<Part>,
    /// The NSEC or NSEC3 record.
    proof: Option<Part>,
    /// First those of the answer section, `signed_answers`.
    signatures: Vec<Part>,
    signed_answers: usize,
    /// What a signature covers.
    signed: Vec<u8>,
    is_secure: bool,
    spans: Vec<(u32, u32)>,
    targets: Vec<(u32, u32)>,
    body: Vec<u8>,
    groups: Vec<Group>,
    /// Those of the answer section; the others are the SOA, and the proof of a signed zone.
    answers: usize,
    cookie: Option<(usize, usize)>,
    has_opt: bool,
}

fn slice(octets: &[u8], span: (u32, u32)) -> &[u8] {
    &octets[span.0 as usize..span.1 as usize]
}

impl Reading {
    /// The RRsets that answer, aliases first, with their owners; behind `answers` of them, the SOA
    /// and the proof of a negative answer.
    pub fn rrsets(&self) -> impl Iterator<Item = (&[u8], RRset<'_>)> {
        self.groups.iter().map(|group| {
            let &Group { rrtype, ttl_s, rdatas, signatures, .. } = group;
            let body = slice(&self.body, group.body);
            let spelling = slice(&self.body, group.spelling);
            let rrset = RRset { rrtype, ttl_s, rdatas, signatures, body, spelling };
            (slice(&self.octets, group.owner), rrset)
        })
    }

    /// The names that the aliases lead to.
    pub fn targets(&self) -> impl Iterator<Item = &[u8]> {
        self.targets.iter().map(|&target| slice(&self.octets, target))
    }

    /// The number of RRsets in the answer section.
    pub fn answers(&self) -> usize {
        self.answers
    }

    /// Where the data of the COOKIE option is in the message.
    pub fn cookie(&self) -> Option<(usize, usize)> {
        self.cookie
    }

    /// Read *message*, the reply to the question *sent*; None when it has to be handed up.
    pub fn read(&mut self, message: &[u8], sent: &SentQuestion<'_>) -> Option<()> {
        self.octets.clear();
        self.parts.clear();
        self.spelled.clear();
        self.spellings.clear();
        self.groups.clear();
        self.targets.clear();
        self.body.clear();
        self.signatures.clear();
        (self.cookie, self.soa, self.proof) = (None, None, None);
        (self.has_opt, self.is_secure, self.answers) = (false, false, 0);
        let head = message.get(..HEADER_SIZE_OCTETS)?;
        self.rcode = head[3] & 15;
        let is_plain = head[2] & 0xF8 == 0x80
            && head[2] & TC == 0
            && (sent.is_forward || head[2] & AA != 0)
            && matches!(self.rcode, 0 | NXDOMAIN);
        if !is_plain {
            return None;
        }
        let count = |at: usize| u16::from_be_bytes([head[at], head[at + 1]]);
        let counts = [count(6), count(8), count(10)];
        if counts.iter().any(|&count| count > SECTION_RECORDS_MAX) {
            return None;
        }
        let mut octets = Octets::new(message, sent.qname.len());
        let mut offset = HEADER_SIZE_OCTETS + sent.qname.len() + 4;
        for (section, &records) in counts.iter().enumerate() {
            for _ in 0..records {
                offset = self.record(&mut octets, section, offset, sent.is_signed)?;
            }
            if section == 0 {
                self.signed_answers = self.signatures.len();
            }
        }
        if offset != message.len() {
            return None;
        }
        self.judge(sent)
    }

    /// Read the record at *offset*; return the offset behind it.
    fn record(
        &mut self,
        octets: &mut Octets<'_>,
        section: usize,
        offset: usize,
        is_signed: bool,
    ) -> Option<usize> {
        let begin = self.octets.len() as u32;
        let fixed = octets.name(offset, &mut self.octets)?;
        let owner = (begin, self.octets.len() as u32);
        let rrtype = octets.u16_at(fixed)?;
        let rrclass = octets.u16_at(fixed + 2)?;
        let ttl_s = octets.u32_at(fixed + 4)?;
        let start = fixed + 10;
        let end = start + usize::from(octets.u16_at(fixed + 8)?);
        let rdata = octets.part(start, end)?;
        if rrtype == OPT {
            let is_in_place = section == 2 && owner.1 - owner.0 == 1 && !self.has_opt;
            // The rcode has no more than four bits, and the version is 0.
            if !is_in_place || ttl_s >> 16 != 0 {
                return None;
            }
            self.has_opt = true;
            self.options(rdata, start)?;
            self.octets.truncate(begin as usize);
            return Some(end);
        }
        if rrclass != IN || rrtype == RRSIG && !is_signed {
            return None;
        }
        let spelled_at = self.spelled.len();
        self.rdata(octets, rrtype, start, end)?;
        let ttl_s = if ttl_s > TTL_S_MAX { 0 } else { ttl_s };
        let part = Part { owner, rrtype, ttl_s, rdata: (owner.1, self.octets.len() as u32) };
        if self.spelled.len() > spelled_at && matches!((section, rrtype), (0, _) | (1, SOA)) {
            self.note_spelling(part, spelled_at, octets.qname()?);
        }
        match (section, rrtype) {
            (0 | 1, RRSIG) => {
                let at = part.rdata.0 as usize;
                let rrtype = u16::from_be_bytes([self.octets[at], self.octets[at + 1]]);
                self.signatures.push(Part { rrtype, ..part });
            }
            (0, _) => self.parts.push(part),
            (1, NSEC | NSEC3) if is_signed && self.proof.is_none() => self.proof = Some(part),
            (1, SOA) if self.soa.is_none() => self.soa = Some(part),
            // Beside an answer the zone's NS are everyday; without one they may be a referral.
            (1, NS) if !self.parts.is_empty() => self.octets.truncate(begin as usize),
            (1, _) => return None,
            _ => self.octets.truncate(begin as usize),
        }
        Some(end)
    }

    /// Follow the aliases to their end, and see what is there.
    fn judge(&mut self, sent: &SentQuestion<'_>) -> Option<()> {
        let zone = &sent.qname[sent.qname.len() - sent.zone_octets..];
        let mut owner = None;
        let mut used = 0;
        for _ in 0..=ALIASES_MAX {
            let (is_end, number) = self.group(sent, owner)?;
            used += number;
            if is_end {
                self.is_negative = number == 0;
                self.answers = self.groups.len();
                // What is left over may be anything.
                let is_whole = used == self.parts.len();
                return (is_whole && self.end(sent, owner)).then_some(());
            }
            let target = self.spans[0];
            let name = slice(&self.octets, target);
            let is_seen = name == sent.qname
                || self.groups.iter().any(|group| slice(&self.octets, group.owner) == name);
            // Beyond the zone others speak for the name.
            if is_seen || !is_at_or_below(name, zone) {
                return None;
            }
            self.targets.push(target);
            owner = Some(target);
        }
        None
    }

    /// Put the RRset of the type that was asked for at *owner* (None: at the question's name), or
    /// the alias there, into the groups; return whether it was no alias, and how many records it
    /// has.  The rdatas are in `spans`.
    fn group(
        &mut self,
        sent: &SentQuestion<'_>,
        owner: Option<(u32, u32)>,
    ) -> Option<(bool, usize)> {
        for rrtype in [sent.qtype, CNAME] {
            self.spans.clear();
            let (mut ttl_s, mut place) = (TTL_S_MAX, owner);
            for part in &self.parts {
                let name = owner.map_or(sent.qname, |owner| slice(&self.octets, owner));
                if part.rrtype == rrtype && slice(&self.octets, part.owner) == name {
                    ttl_s = ttl_s.min(part.ttl_s);
                    place = Some(part.owner);
                    self.spans.push(part.rdata);
                }
            }
            let number = self.spans.len();
            if number == 0 {
                continue;
            }
            if number > RRSET_RECORDS_MAX {
                return None;
            }
            self.put_group(place?, rrtype, ttl_s);
            let is_end = rrtype == sent.qtype;
            return (is_end || self.spans.len() == 1).then_some((is_end, number));
        }
        Some((true, 0))
    }

    /// Make a group of the rdatas in `spans`: sorted, each once.
    fn put_group(&mut self, owner: (u32, u32), rrtype: u16, ttl_s: u32) {
        let octets = &self.octets;
        if self.spans.len() > 1 {
            self.spans
                .sort_unstable_by(|one, other| slice(octets, *one).cmp(slice(octets, *other)));
            self.spans.dedup_by(|one, other| slice(octets, *one) == slice(octets, *other));
        }
        let begin = self.body.len() as u32;
        for span in &self.spans {
            // RDLENGTH has 16 bits, and a name that is written out adds a few hundred octets.
            self.body.extend(((span.1 - span.0) as u16).to_be_bytes());
            self.body.extend_from_slice(slice(octets, *span));
        }
        let body = (begin, self.body.len() as u32);
        let rdatas = self.spans.len() as u16;
        let spelling = if self.spellings.is_empty() { (0, 0) } else { self.spell(owner, rrtype) };
        self.groups.push(Group { owner, rrtype, ttl_s, rdatas, signatures: 0, body, spelling });
    }

    /// Whether what stands at the end of the aliases, *owner*, is all there.
    fn end(&mut self, sent: &SentQuestion<'_>, owner: Option<(u32, u32)>) -> bool {
        if !self.is_negative {
            return self.rcode == 0 && self.soa.is_none();
        }
        let Some(soa) = self.soa else { return false };
        let name = owner.map_or(sent.qname, |owner| slice(&self.octets, owner));
        let zone = slice(&self.octets, soa.owner);
        // A zone that begins above a forwarded suffix is not the resolver's to tell of.
        let is_it = is_at_or_below(name, zone)
            && (zone.len() == sent.zone_octets || sent.is_forward && zone.len() > sent.zone_octets);
        self.spans.clear();
        self.spans.push(soa.rdata);
        self.put_group(soa.owner, SOA, soa.ttl_s);
        is_it
    }

    /// Append the rdata from *start* to *end* with its names written out, in lower case; if they
    /// have capitals, also to `spelled` as it is.
    fn rdata(
        &mut self,
        octets: &mut Octets<'_>,
        rrtype: u16,
        start: usize,
        end: usize,
    ) -> Option<()> {
        let (before, names, behind_min, behind_max) = match (rrtype, rdata_names(rrtype)) {
            (SIG | NAPTR, _) => return None,
            (A, _) if end - start != 4 => return None,
            (AAAA, _) if end - start != 16 => return None,
            (_, Some(names)) => names,
            (_, None) => {
                self.octets.extend_from_slice(octets.part(start, end)?);
                return Some(());
            }
        };
        let begin = self.octets.len();
        self.octets.extend_from_slice(octets.part(start, start + before)?);
        let mut offset = start + before;
        for _ in 0..names {
            offset = octets.spelled_name(offset, &mut self.octets)?;
        }
        let names = begin + before..self.octets.len();
        if !(behind_min..=behind_max).contains(&end.checked_sub(offset)?) {
            return None;
        }
        self.octets.extend_from_slice(octets.part(offset, end)?);
        if has_capitals(&self.octets[names.clone()]) {
            if rrtype != RRSIG {
                self.spelled.extend_from_slice(&self.octets[begin..]);
            }
            self.octets[names].make_ascii_lowercase();
        }
        Some(())
    }

    /// Read the options of OPT, which are at *start* of the message.
    fn options(&mut self, options: &[u8], start: usize) -> Option<()> {
        let (mut at, mut number) = (0, 0);
        while at < options.len() {
            let head = options.get(at..at + 4)?;
            let size = usize::from(u16::from_be_bytes([head[2], head[3]]));
            number += 1;
            if at + 4 + size > options.len() || number > OPTIONS_MAX {
                return None;
            }
            match u16::from_be_bytes([head[0], head[1]]) {
                EDE => return None,
                COOKIE if self.cookie.is_none() => {
                    self.cookie = Some((start + at + 4, start + at + 4 + size));
                }
                COOKIE => return None,
                _ => {}
            }
            at += 4 + size;
        }
        Some(())
    }
}
