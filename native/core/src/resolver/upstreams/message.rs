//! Composes queries to servers, and matches and parses their responses
//! (`dns_node.resolver.upstreams.message`).

mod reader;

use crate::edns::COOKIE;
use crate::name::name_size;
use crate::query::{FORMERR, HEADER_SIZE_OCTETS};
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::question::{Name, OwnedRRset, Question, NOERROR, NXDOMAIN, ROOT};
use crate::rrtypes::{A, AAAA, NS, OPT, RRSIG, SOA};
use crate::sections::{ADDITIONAL, ANSWER, AUTHORITY};
use crate::transport::UDP_SIZE_OCTETS;

pub use reader::{Record, IN};

const QR: u16 = 0x8000;
const OPCODE_MASK: u16 = 0x7800;
const AA: u16 = 0x0400;
const TC: u16 = 0x0200;
const RD: u16 = 0x0100;
const RA: u16 = 0x0080;
const CD: u16 = 0x0010;
const RCODE_MASK: u16 = 0x000F;
const SERVFAIL: u16 = 2;
const NOTIMP: u16 = 4;
const REFUSED: u16 = 5;

const DO: u16 = 0x8000;
const PADDING: u16 = 12;
const PADDING_BLOCK_OCTETS: usize = 128;

/// The flags and EDNS options of a query.
#[derive(Clone, Copy, Debug, Default)]
pub struct QueryOptions<'a> {
    /// Whether to ask for recursion.
    pub is_rd: bool,
    /// Whether to turn off the server's validation.
    pub is_cd: bool,
    /// Whether to send an OPT record, which always has DO set.
    pub has_edns: bool,
    /// Whether to hide the length of the name (RFC 8467 section 4.1). Needs EDNS.
    pub is_padded: bool,
    /// The data of the cookie option; empty for none. Needs EDNS.
    pub cookie: &'a [u8],
}

/// Return the query for *qname* and *qtype*. The name is sent in the given letter case.
pub fn compose_query(
    qname: &[u8],
    qtype: u16,
    message_id: u16,
    options: &QueryOptions<'_>,
) -> Vec<u8> {
    let mut query = Vec::with_capacity(PADDING_BLOCK_OCTETS);
    let flags = if options.is_rd { RD } else { 0 } | if options.is_cd { CD } else { 0 };
    append_words(&mut query, &[message_id, flags, 1, 0, 0, options.has_edns.into()]);
    query.extend_from_slice(qname);
    append_words(&mut query, &[qtype, IN]);
    if options.has_edns {
        append_opt(&mut query, options);
    }
    query
}

fn append_opt(query: &mut Vec<u8>, options: &QueryOptions<'_>) {
    query.extend_from_slice(ROOT);
    append_words(query, &[OPT, UDP_SIZE_OCTETS, 0, DO, 0]);
    let start = query.len();
    if !options.cookie.is_empty() {
        append_words(query, &[COOKIE, options.cookie.len() as u16]);
        query.extend_from_slice(options.cookie);
    }
    if options.is_padded {
        let unpadded = query.len() + 4;
        let padded = unpadded.next_multiple_of(PADDING_BLOCK_OCTETS);
        append_words(query, &[PADDING, (padded - unpadded) as u16]);
        query.resize(padded, 0);
    }
    let size = (query.len() - start) as u16;
    query[start - 2..start].copy_from_slice(&size.to_be_bytes());
}

fn append_words(octets: &mut Vec<u8>, words: &[u16]) {
    octets.extend(words.iter().flat_map(|word| word.to_be_bytes()));
}

/// Return whether *octets* are the reply to *query*, which was made by `compose_query`.
///
/// The ID and the question must match, including letter case (RFC 5452 section 9.1). A reply that
/// rejects the query may omit the question if it has no answer or authority records.
pub fn is_reply(query: &[u8], octets: &[u8]) -> bool {
    let (Some(ours), Some(theirs)) = (reader::header(query), reader::header(octets)) else {
        return false;
    };
    let [message_id, flags, questions, answers, authorities, _] = theirs;
    if message_id != ours[0] || flags & (QR | OPCODE_MASK) != QR || questions > 1 {
        return false;
    }
    if questions == 0 {
        // The upper bits of the response code are in the OPT record.
        let is_badvers = matches!(octets[HEADER_SIZE_OCTETS..], [0, 0, 41, _, _, 1, ..]);
        let is_rejection =
            is_badvers || matches!(flags & RCODE_MASK, FORMERR | SERVFAIL | NOTIMP | REFUSED);
        return is_rejection && answers == 0 && authorities == 0;
    }
    let body = &query[HEADER_SIZE_OCTETS..];
    let question = name_size(body).and_then(|size| body.get(..size + 4));
    question.is_some_and(|question| octets[HEADER_SIZE_OCTETS..].starts_with(question))
}

/// A server's response, before the bailiwick check.
#[derive(Clone, Debug)]
pub struct Response {
    /// The extended response code (RFC 6891 section 6.1.3).
    pub rcode: u16,
    /// Whether AA is set.
    pub is_authoritative: bool,
    /// Whether RA is set.
    pub is_recursive: bool,
    /// Whether the response has an OPT record.
    pub has_edns: bool,
    /// The data of the first cookie option; empty for none.
    pub cookie: Vec<u8>,
    /// The info code of the first extended error (RFC 8914).
    pub error_code: Option<u16>,
    records: reader::Records,
}

/// Parse *octets* as the response to *question*. Falls back if they are malformed or truncated,
/// exceed a limit, or lack that question.
///
/// Where the server has copied the randomized letter case of our query into record data, it is
/// restored to lower case.
pub fn parse_response(octets: &[u8], question: &Question) -> Result<Response> {
    let [_, flags, questions, counts @ ..] = reader::header(octets).ok_or(Fallback::Response)?;
    if flags & (QR | OPCODE_MASK | TC) != QR || questions != 1 {
        return Err(Fallback::Response);
    }
    let (records, edns) = reader::read(octets, question, counts).ok_or(Fallback::Response)?;
    let has_edns = edns.is_some();
    let edns = edns.unwrap_or_default();
    Ok(Response {
        rcode: (u16::from(edns.rcode_high) << 4) | (flags & RCODE_MASK),
        is_authoritative: flags & AA != 0,
        is_recursive: flags & RA != 0,
        has_edns,
        cookie: edns.cookie.unwrap_or_default(),
        error_code: edns.error_code,
        records,
    })
}

impl Response {
    /// Return the records of the answer section.
    pub fn answer(&self) -> impl Iterator<Item = Record<'_>> {
        self.records.section(ANSWER)
    }

    /// Return the records of the authority section.
    pub fn authority(&self) -> impl Iterator<Item = Record<'_>> {
        self.records.section(AUTHORITY)
    }

    /// Return the records of the additional section, without OPT.
    pub fn additional(&self) -> impl Iterator<Item = Record<'_>> {
        self.records.section(ADDITIONAL)
    }

    /// Return whether the response has answer records or looks like a referral.
    pub fn has_records(&self) -> bool {
        if self.answer().next().is_some() {
            return matches!(self.rcode, NOERROR | NXDOMAIN);
        }
        let has_cut = self.authority().any(|each| each.rrtype == NS && each.owner != ROOT);
        self.rcode == NOERROR && !self.has_soa() && has_cut
    }

    /// Return whether the authority section has an SOA record.
    pub fn has_soa(&self) -> bool {
        self.authority().any(|record| record.rrtype == SOA)
    }

    /// Return whether the answer or authority section has a signature.
    pub fn is_signed(&self) -> bool {
        self.answer().chain(self.authority()).any(|record| record.rrtype == RRSIG)
    }

    /// Return the name servers that the answer and authority sections list for *apex*.
    pub fn name_servers_of(&self, apex: &[u8]) -> Vec<Name> {
        self.answer()
            .chain(self.authority())
            .filter(|record| record.rrtype == NS && record.owner == apex && record.rdata != ROOT)
            .map(|record| record.rdata.to_vec())
            .collect()
    }

    /// Return the addresses of *name* in the additional section, as one RRset per record.
    pub fn addresses_of(&self, name: &[u8]) -> Vec<OwnedRRset> {
        self.additional()
            .filter(|record| matches!(record.rrtype, A | AAAA) && record.owner == name)
            .map(|record| OwnedRRset {
                owner: name.to_vec(),
                rrtype: record.rrtype,
                ttl_s: record.ttl_s,
                rdatas: vec![record.rdata.to_vec()],
                ..OwnedRRset::default()
            })
            .collect()
    }
}
