//! Composes the message to cache from the outcome of a resolution
//! (`dns_node.resolver.pipeline.client_reply`). Replies to clients are made from that message.

use crate::message::{Message, Suffixes};
use crate::name::name_size;
use crate::resolver::question::{Outcome, OwnedRRset, Question, Security, TTL_S_MAX};
use crate::resolver::upstreams::message::IN;
use crate::rows::RRset;
use crate::rrtypes::{CNAME, NSEC, NSEC3};
use crate::sections::{Data, Entry, Names, ADDITIONAL, ANSWER, AUTHORITY};

const MESSAGE_SIZE_OCTETS_MAX: usize = 65_535;
const QR: u16 = 0x8000;
const RA: u16 = 0x0080;
const AD: u16 = 0x0020;

/// Reusable buffers for composing messages.
#[derive(Default)]
pub struct Composer {
    names: Names,
    suffixes: Suffixes,
    scratch: Vec<u8>,
    out: Vec<u8>,
}

impl Composer {
    /// Return the message for *outcome*, with ID 0 and without OPT.
    ///
    /// Returns None if the outcome is bogus, malformed or too large, or has an extended rcode.
    pub fn compose(
        &mut self,
        question: &Question,
        outcome: &Outcome,
        is_do: bool,
    ) -> Option<&[u8]> {
        if outcome.security == Security::Bogus || outcome.rcode > 15 {
            return None;
        }
        let Composer { names, suffixes, scratch, out } = self;
        out.resize(MESSAGE_SIZE_OCTETS_MAX, 0);
        scratch.clone_from(&question.qname);
        scratch.extend([question.qtype, IN].into_iter().flat_map(u16::to_be_bytes));
        let qname = names.put_question(&question.qname);
        let mut message =
            Message::new(out, scratch, &question.qname, MESSAGE_SIZE_OCTETS_MAX, suffixes);
        // A negative answer must not be cached for longer than the SOA says (RFC 2308 section 5).
        let ttl_s_max = if outcome.ttl_s > 0 { outcome.ttl_s } else { TTL_S_MAX };
        let mut spelled_target = None;
        for (section, rrset) in sections(outcome, question.qtype, is_do) {
            if name_size(&rrset.owner) != Some(rrset.owner.len()) {
                return None; // The RRset comes from a damaged cache entry.
            }
            let spelled_owner = spelled_target.filter(|_| section == ANSWER).unwrap_or_default();
            let entry = Entry {
                section,
                owner: if rrset.owner == question.qname { qname } else { names.put(&rrset.owner) },
                rrtype: rrset.rrtype,
                ttl_s: if section == AUTHORITY { rrset.ttl_s.min(ttl_s_max) } else { rrset.ttl_s },
                is_required: section != ADDITIONAL,
                data: Data::Stored(pack(rrset, spelled_owner, is_do, scratch)?),
            };
            if !message.add(&entry, names, is_do).ok()? && entry.is_required {
                return None;
            }
            let spelled = rrset.spelled_rdatas.first().map(Vec::as_slice);
            spelled_target = spelled.filter(|_| rrset.rrtype == CNAME);
        }
        let ad = if outcome.security == Security::Secure { AD } else { 0 };
        let size = message.finish([0, 0], QR | RA | ad | outcome.rcode, &[]);
        Some(&out[..size])
    }
}

/// Return the RRsets to send, each once, with their sections. Without DO a client gets NSEC and
/// NSEC3 only by asking for them (RFC 4035 section 3.2.1).
fn sections(outcome: &Outcome, qtype: u16, is_do: bool) -> Vec<(usize, &OwnedRRset)> {
    let mut entries: Vec<(usize, &OwnedRRset)> = Vec::new();
    let Outcome { answer, authority, additional, .. } = outcome;
    for (section, rrsets) in [(ANSWER, answer), (AUTHORITY, authority), (ADDITIONAL, additional)] {
        for rrset in rrsets {
            let is_proof = section == AUTHORITY && matches!(rrset.rrtype, NSEC | NSEC3);
            let is_duplicate = entries
                .iter()
                .any(|(_, other)| other.rrtype == rrset.rrtype && other.owner == rrset.owner);
            if !is_duplicate && (is_do || !is_proof || rrset.rrtype == qtype) {
                entries.push((section, rrset));
            }
        }
    }
    entries
}

/// Write *rrset* into *buffer* in the format of the store, which `Message` reads.
fn pack<'b>(
    rrset: &OwnedRRset,
    spelled_owner: &[u8],
    is_do: bool,
    buffer: &'b mut Vec<u8>,
) -> Option<RRset<'b>> {
    let rdatas =
        if rrset.spelled_rdatas.is_empty() { &rrset.rdatas } else { &rrset.spelled_rdatas };
    let signatures = if is_do { &rrset.signatures[..] } else { &[] };
    buffer.clear();
    buffer.push(spelled_owner.len().try_into().ok()?);
    buffer.extend_from_slice(spelled_owner);
    for rdata in rdatas.iter().chain(signatures) {
        buffer.extend_from_slice(&u16::try_from(rdata.len()).ok()?.to_be_bytes());
        buffer.extend_from_slice(rdata);
    }
    let (spelling, body) = buffer.split_at(1 + spelled_owner.len());
    Some(RRset {
        rrtype: rrset.rrtype,
        ttl_s: rrset.ttl_s,
        rdatas: rdatas.len().try_into().ok()?,
        signatures: signatures.len().try_into().ok()?,
        body,
        spelling,
    })
}
