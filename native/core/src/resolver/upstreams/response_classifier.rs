//! Classifies a response and discards the records that can't be trusted
//! (`dns_node.resolver.upstreams.response_classifier`, which explains the bailiwick rules).

mod section_rrsets;

use std::iter::once;

use crate::name::is_at_or_below;
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::question::{
    ancestors, Credibility, Name, OwnedRRset, Question, NOERROR, NXDOMAIN, ROOT,
};
use crate::resolver::upstreams::message::Response;
use crate::rrtypes::{A, AAAA, ANY, CNAME, DNAME, DS, NS, NSEC, NSEC3, RRSIG, SOA};

use section_rrsets::{adopt_signatures, find, group_records, of_type, sorted_unique, Group};

/// Maximum number of aliases followed within one response.
const ALIASES_MAX: usize = 10;
const NAME_SERVERS_MAX: usize = 13;
/// Maximum number of glue addresses accepted per name server and address family.
const ADDRESSES_MAX: usize = 12;
/// Maximum number of NSEC and NSEC3 RRsets accepted from one response.
const PROOFS_MAX: usize = 16;
/// The extended errors Forged Answer, Blocked, Censored and Filtered (RFC 8914 section 4).
const BLOCK_CODES: [u16; 4] = [4, 15, 16, 17];
/// The offset of the signer's name in RRSIG rdata (RFC 4034 section 3.1).
const SIGNER_AT: usize = 18;

/// The part of a response that may be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Classified {
    /// Other servers have to be asked.
    Referral(Referral),
    /// The response has records, aliases or a denial.
    Answer(Answer),
}

/// A referral to the servers of a zone at or above the name in the question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Referral {
    /// The apex of the child zone.
    pub zone: Name,
    /// Its NS RRset.
    pub name_servers: OwnedRRset,
    /// Its DS RRset, or the proofs that there is none.
    pub authority: Vec<OwnedRRset>,
    /// The A and AAAA RRsets of the name servers.
    pub glue: Vec<OwnedRRset>,
}

/// What an answer says about the end of its alias chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnswerKind {
    /// The target has the requested RRset.
    Positive,
    /// The target must be looked up next.
    Alias,
    /// The target has no RRset of the requested type.
    NoData,
    /// The target does not exist.
    NxDomain,
}

/// A positive or negative answer, or an open alias chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The kind of answer.
    pub kind: AnswerKind,
    /// The CNAME RRsets in order.
    pub aliases: Vec<OwnedRRset>,
    /// The requested RRset of a positive answer.
    pub answer: Vec<OwnedRRset>,
    /// The SOA of a negative answer if it can be trusted, then the proofs.
    pub authority: Vec<OwnedRRset>,
    /// The end of the alias chain.
    pub target: Name,
    /// The credibility of the RRsets.
    pub credibility: Credibility,
    /// How long a negative answer may be cached; 0 without an SOA (RFC 2308 section 5).
    pub negative_ttl_s: u32,
    /// The extended error with which a forwarder reported that it blocked the name, or 0.
    pub block_code: u16,
}

/// Classify the *response* of a server of *zone* to *question*, with which it was parsed.
///
/// Errors and unusable responses fall back with `Server`, and DNAMEs with `Response`. The caller
/// must check whether other servers are responsible for an alias target below *zone*.
pub fn classify_response(
    response: &Response,
    question: &Question,
    zone: &[u8],
    is_forwarder: bool,
) -> Result<Classified> {
    if matches!(question.qtype, ANY | RRSIG) {
        return Err(Fallback::Question);
    }
    if !matches!(response.rcode, NOERROR | NXDOMAIN) {
        return Err(Fallback::Server);
    }
    let target = &question.qname;
    Classifier { response, question, zone, is_forwarder, aliases: Vec::new(), target }.result()
}

/// Return whether *address* can be the address of one host: not unspecified, multicast or
/// broadcast.
pub fn is_host_address(address: &[u8]) -> bool {
    match address {
        [first, _, _, _] => (1..224).contains(first),
        [0xFF, ..] => false,
        _ => address.iter().any(|octet| *octet != 0),
    }
}

struct Classifier<'a> {
    response: &'a Response,
    question: &'a Question,
    zone: &'a [u8],
    is_forwarder: bool,
    aliases: Vec<OwnedRRset>,
    /// The end of `aliases`.
    target: &'a [u8],
}

impl<'a> Classifier<'a> {
    fn result(mut self) -> Result<Classified> {
        let mut groups = group_records(self.response.answer(), self.zone);
        adopt_signatures(&mut groups, self.response.additional());
        self.follow_aliases(&groups)?;
        let has_authority = self.has_authority(&groups);
        let answer = match find(&groups, self.target, self.question.qtype).filter(|_| has_authority)
        {
            Some(found) => self.positive(found),
            None if !has_authority || self.aliases.len() >= ALIASES_MAX => {
                let authority = self.group_authority();
                self.alias(&authority)
            }
            None => {
                let mut authority = self.group_authority();
                adopt_signatures(&mut authority, self.response.additional());
                let soa = self.soa(&authority);
                if soa.is_none() && self.aliases.is_empty() && self.response.rcode == NOERROR {
                    if let Some(referral) = self.referral(&authority) {
                        return Ok(Classified::Referral(referral));
                    }
                    if self.is_lame(&authority) {
                        return Err(Fallback::Server);
                    }
                }
                self.negative(soa, &authority)
            }
        };
        answer.map(Classified::Answer)
    }

    /// Follow the aliases from the name in the question, as far as the server has authority.
    fn follow_aliases(&mut self, groups: &[Group<'a>]) -> Result<()> {
        let qtype = self.question.qtype;
        if of_type(groups, DNAME).next().is_some() {
            return Err(Fallback::Response);
        }
        while self.aliases.len() < ALIASES_MAX && self.has_authority(groups) {
            if groups.iter().any(|group| group.rrtype == qtype && group.owner == self.target) {
                break;
            }
            let Some(alias) = find(groups, self.target, CNAME) else { break };
            self.target = alias.only_rdata().ok_or(Fallback::Server)?;
            self.aliases.push(alias.owned_rrset());
            if self.aliases.iter().any(|earlier| earlier.owner == self.target) {
                return Err(Fallback::Server);
            }
        }
        Ok(())
    }

    /// Return whether the answer section can be believed about the target. An alias may lead below
    /// a zone cut, so only signed records count below the apex (RFC 2181 section 5.4.1).
    fn has_authority(&self, groups: &[Group<'_>]) -> bool {
        if self.aliases.is_empty() || self.target == self.zone {
            return true;
        }
        let is_unsigned = |group: &Group<'_>| {
            group.owner == self.target
                && [self.question.qtype, CNAME].contains(&group.rrtype)
                && group.signatures.is_empty()
        };
        is_at_or_below(self.target, self.zone)
            && (self.is_forwarder || !groups.iter().any(is_unsigned))
    }

    fn positive(self, found: &Group<'_>) -> Result<Answer> {
        if self.response.rcode == NXDOMAIN {
            return Err(Fallback::Server);
        }
        // An alias from a signed wildcard needs its proofs even if its target is unsigned.
        let is_signed = !found.signatures.is_empty()
            || self.aliases.iter().any(|alias| !alias.signatures.is_empty());
        let proofs = if is_signed { self.proofs(&self.group_authority()) } else { Vec::new() };
        let answer = self.into_answer(AnswerKind::Positive, proofs)?;
        Ok(Answer { answer: vec![found.owned_rrset()], ..answer })
    }

    fn alias(self, authority: &[Group<'_>]) -> Result<Answer> {
        let proofs = self.proofs(authority);
        self.into_answer(AnswerKind::Alias, proofs)
    }

    /// Classify a response that has neither the requested RRset nor a referral.
    fn negative(self, soa: Option<&Group<'_>>, authority: &[Group<'_>]) -> Result<Answer> {
        // Some servers add their SOA to an alias that they have not followed.
        let is_denied =
            || soa.is_some() && (self.is_forwarder || !self.proofs(authority).is_empty());
        if !self.aliases.is_empty() && !is_denied() {
            return self.alias(authority);
        }
        // Only a filtering forwarder may send the SOA of another zone, its policy zone.
        if soa.is_none() && !self.is_forwarder && self.response.has_soa() {
            return Err(Fallback::Server);
        }
        let negative_ttl_s = soa.and_then(negative_ttl_s).unwrap_or(0);
        let soa =
            soa.filter(|soa| !soa.signatures.is_empty() || is_at_or_below(soa.owner, self.zone));
        let kept = soa.map(Group::owned_rrset).into_iter().chain(self.proofs(authority)).collect();
        let is_nxdomain = self.response.rcode == NXDOMAIN;
        let kind = if is_nxdomain { AnswerKind::NxDomain } else { AnswerKind::NoData };
        Ok(Answer { negative_ttl_s, ..self.into_answer(kind, kept)? })
    }

    /// Return the answer, unless a server that should be authoritative has answered as a resolver.
    fn into_answer(self, kind: AnswerKind, authority: Vec<OwnedRRset>) -> Result<Answer> {
        let response = self.response;
        if !self.is_forwarder && !response.is_authoritative && response.is_recursive {
            return Err(Fallback::Server);
        }
        let is_block_code = |code: &u16| self.is_forwarder && BLOCK_CODES.contains(code);
        Ok(Answer {
            kind,
            answer: Vec::new(),
            authority,
            target: self.target.to_vec(),
            credibility: self.credibility(kind),
            negative_ttl_s: 0,
            block_code: response.error_code.filter(is_block_code).unwrap_or(0),
            aliases: self.aliases,
        })
    }

    fn credibility(&self, kind: AnswerKind) -> Credibility {
        if self.is_forwarder || !self.response.is_authoritative {
            return Credibility::Answer;
        }
        // AA only applies to the first owner name (RFC 1035 section 4.1.1).
        match (kind, self.aliases.len()) {
            (AnswerKind::Positive, 0) | (AnswerKind::Alias, 1) => Credibility::Authoritative,
            (AnswerKind::NoData | AnswerKind::NxDomain, 0) => Credibility::Authority,
            _ => Credibility::Answer,
        }
    }

    /// Return whether a response without answer, SOA or usable referral shows that the server does
    /// not serve the name. Otherwise it means NODATA (RFC 2308 section 2.2).
    fn is_lame(&self, authority: &[Group<'_>]) -> bool {
        let is_authoritative = self.response.is_authoritative;
        let name_servers = self.response.authority().filter(|record| record.rrtype == NS);
        let mut cuts = name_servers.map(|record| record.owner);
        if self.is_forwarder {
            return cuts.any(|cut| !is_authoritative || cut != self.zone);
        }
        let refers_upwards = cuts.any(|cut| cut != self.zone && is_at_or_below(self.zone, cut));
        // Signed proofs count as authoritative, even without AA and SOA, except in a referral.
        let is_referral = self.response.authority().any(|record| record.rrtype == NS);
        refers_upwards || (!is_authoritative && (is_referral || self.proofs(authority).is_empty()))
    }

    fn group_authority(&self) -> Vec<Group<'a>> {
        group_records(self.response.authority(), if self.is_forwarder { ROOT } else { self.zone })
    }

    /// Return the SOA of the closest zone that can contain the target.
    fn soa<'g>(&self, authority: &'g [Group<'a>]) -> Option<&'g Group<'a>> {
        of_type(authority, SOA)
            .filter(|soa| soa.only_rdata().is_some() && is_at_or_below(self.target, soa.owner))
            .max_by_key(|soa| soa.owner.len())
    }

    /// Return the signed NSEC and NSEC3 RRsets of the authority section.
    fn proofs(&self, authority: &[Group<'_>]) -> Vec<OwnedRRset> {
        authority
            .iter()
            .filter(|group| matches!(group.rrtype, NSEC | NSEC3))
            .filter(|proof| !proof.rdatas.is_empty() && !proof.signatures.is_empty())
            .filter(|proof| !self.is_forwarder || self.is_relevant_proof(proof))
            .take(PROOFS_MAX)
            .map(Group::owned_rrset)
            .collect()
    }

    /// Return whether *proof* is signed by a zone that can contain a name of the alias chain.
    fn is_relevant_proof(&self, proof: &Group<'_>) -> bool {
        let names = self.aliases.iter().map(|alias| &alias.owner[..]).chain(once(self.target));
        names.flat_map(ancestors).any(|zone| {
            proof.signatures.iter().any(|signature| signature[SIGNER_AT..].starts_with(zone))
        })
    }

    /// Return the referral to a zone strictly below the queried zone and at or above the name.
    fn referral(&self, authority: &[Group<'_>]) -> Option<Referral> {
        if self.is_forwarder {
            return None;
        }
        // The highest of several: this server is not authoritative for anything below it.
        let cut = of_type(authority, NS)
            .filter(|cut| cut.owner != self.zone && is_at_or_below(self.target, cut.owner))
            .min_by_key(|cut| cut.owner.len())?;
        let mut names = sorted_unique(&cut.rdatas);
        names.retain(|name| name != ROOT);
        if names.is_empty() {
            return None;
        }
        let mut glue = self.glue(&names);
        if names.len() > NAME_SERVERS_MAX {
            names.sort_by_cached_key(|name| !glue.iter().any(|rrset| rrset.owner == *name));
            names.truncate(NAME_SERVERS_MAX);
            names.sort_unstable();
            glue.retain(|rrset| names.contains(&rrset.owner));
        }
        let name_servers = OwnedRRset {
            owner: cut.owner.to_vec(),
            rrtype: NS,
            ttl_s: cut.ttl_s,
            rdatas: names,
            ..OwnedRRset::default()
        };
        let ds = find(authority, cut.owner, DS);
        let authority = ds.map_or_else(|| self.proofs(authority), |ds| vec![ds.owned_rrset()]);
        Some(Referral { zone: cut.owner.to_vec(), name_servers, authority, glue })
    }

    /// Return the in-bailiwick address RRsets for the name servers *names*.
    fn glue(&self, names: &[Name]) -> Vec<OwnedRRset> {
        let records = self.response.additional().filter(|record| {
            matches!(record.rrtype, A | AAAA)
                && names.iter().any(|name| name == record.owner)
                && is_host_address(record.rdata)
        });
        let mut groups = group_records(records, self.zone);
        groups.iter_mut().for_each(|group| group.rdatas.truncate(ADDRESSES_MAX));
        groups.iter().map(Group::owned_rrset).collect()
    }
}

/// Return the lesser of the SOA's TTL and its MINIMUM field (RFC 2308 section 3).
fn negative_ttl_s(soa: &Group<'_>) -> Option<u32> {
    Some(soa.ttl_s.min(u32::from_be_bytes(*soa.only_rdata()?.last_chunk()?)))
}
