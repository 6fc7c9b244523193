//! DNS64 (RFC 6147) for recursively resolved names (`dns_node.resolver.policy.dns64`).

use std::collections::BTreeSet;

use serde::Deserialize;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::policy::decision::{Answered, PolicyRequest};
use crate::resolver::policy::network::{Network, MAPPED};
use crate::resolver::policy::rpz_rules::RRset;
use crate::resolver::question::{Outcome, OwnedRRset, Security, NOERROR, NXDOMAIN};
use crate::rrtypes::{A, AAAA, SOA};

/// The maximum TTL of a synthesized address if the negative answer has no SOA (section 5.1.7).
const TTL_MAX_S: u32 = 600;
/// The offset of the octet that is skipped by an embedded address (RFC 6052 section 2.2).
const RESERVED_AT: usize = 8;

#[derive(Deserialize)]
struct Prefix {
    network: Network,
    /// The IPv4 networks that must not be embedded (RFC 6052 section 3.1).
    excluded: Vec<Network>,
}

impl Prefix {
    fn embed(&self, ipv4: &[u8]) -> Option<Vec<u8>> {
        let mut ipv6 = self.network.address.clone();
        let offsets =
            (usize::from(self.network.length / 8)..ipv6.len()).filter(|at| *at != RESERVED_AT);
        offsets.zip(ipv4).for_each(|(at, octet)| ipv6[at] = *octet);
        (!self.excluded.iter().any(|network| network.contains(ipv4))).then_some(ipv6)
    }
}

/// Synthesizes AAAA records from A records, for each of its prefixes.
#[derive(Default, Deserialize)]
#[serde(transparent)]
pub struct Dns64(Vec<Prefix>);

impl Dns64 {
    /// Return whether there is no prefix.
    pub fn is_off(&self) -> bool {
        self.0.is_empty()
    }

    /// Return whether the A records are needed after *outcome* (sections 5.1.1 to 5.1.3, and 5.5).
    /// Falls back for AAAA records in the exclusion set.
    pub fn needs_ipv4(&self, request: &PolicyRequest, outcome: &Outcome) -> Result<bool> {
        if self.0.is_empty() || request.question.qtype != AAAA || (request.is_cd && request.is_do) {
            return Ok(false);
        }
        if outcome.answer.iter().flat_map(|owned| &owned.rdatas).any(|one| one.starts_with(MAPPED))
        {
            return Err(Fallback::Policy);
        }
        Ok(outcome.security != Security::Bogus && outcome.rcode != NXDOMAIN && !has(outcome, AAAA))
    }

    /// Return the decision with synthesized records, or *ipv6* if *ipv4* has no usable address.
    pub fn answer(&self, ipv6: Answered, ipv4: Answered) -> Answered {
        if !has(&ipv4.outcome, A) {
            return ipv6;
        }
        let outcome = self.synthesize(&ipv6.outcome, ipv4.outcome);
        if !has(&outcome, AAAA) {
            return ipv6;
        }
        Answered {
            has_rule: ipv6.has_rule || ipv4.has_rule,
            may_cache: ipv6.may_cache && ipv4.may_cache,
            ..Answered::new(outcome)
        }
    }

    fn synthesize(&self, ipv6: &Outcome, ipv4: Outcome) -> Outcome {
        let ttl_max_s = ipv6.authority.iter().filter_map(negative_ttl_s).min().unwrap_or(TTL_MAX_S);
        let mut errors = Vec::new();
        for error in ipv6.errors.iter().chain(&ipv4.errors) {
            if !errors.contains(error) {
                errors.push(error.clone());
            }
        }
        let answer = ipv4.answer.into_iter().filter_map(|owned| match owned.rrtype {
            A => self.embed(&owned, ttl_max_s),
            _ => Some(owned),
        });
        Outcome {
            answer: answer.collect(),
            additional: ipv4.additional,
            security: Security::Insecure,
            ttl_s: ipv4.ttl_s.min(ttl_max_s),
            errors,
            ..Outcome::default()
        }
    }

    fn embed(&self, ipv4: &OwnedRRset, ttl_max_s: u32) -> Option<OwnedRRset> {
        let mut rdatas = BTreeSet::new();
        for prefix in &self.0 {
            rdatas.extend(ipv4.rdatas.iter().filter_map(|address| prefix.embed(address)));
        }
        let rrset = RRset::new(AAAA, ipv4.ttl_s.min(ttl_max_s), Vec::from_iter(rdatas));
        (!rrset.rdatas.is_empty()).then(|| rrset.owned_by(&ipv4.owner))
    }
}

fn has(outcome: &Outcome, rrtype: u16) -> bool {
    outcome.rcode == NOERROR && outcome.answer.iter().any(|owned| owned.rrtype == rrtype)
}

/// Return the TTL of the negative answer if *owned* is its SOA.
fn negative_ttl_s(owned: &OwnedRRset) -> Option<u32> {
    let minimum_s = u32::from_be_bytes(*owned.rdatas.first()?.last_chunk()?);
    (owned.rrtype == SOA).then_some(minimum_s.min(owned.ttl_s))
}
