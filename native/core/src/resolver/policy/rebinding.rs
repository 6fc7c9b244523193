//! Protection from DNS rebinding (`dns_node.resolver.policy.rebinding`).

use std::collections::HashSet;

use serde::Deserialize;

use crate::resolver::policy::network::{Network, MAPPED};
use crate::resolver::policy::rpz_rules::{RRset, BLOCKED};
use crate::resolver::question::{ancestors, ExtendedError, Name, Outcome, OwnedRRset, Security};
use crate::rrtypes::{A, AAAA, DNAME, HTTPS, SVCB};

/// How long an answer without the removed addresses may be cached.
const TTL_S: u32 = 300;
const IPV4_HINT: u16 = 4;
const IPV6_HINT: u16 = 6;
/// The prefixes that are followed by an IPv4 address: mapped, translated, and 6to4.
const IPV4_IN_IPV6: [&[u8]; 3] = [MAPPED, b"\0\x64\xFF\x9B\0\0\0\0\0\0\0\0", b"\x20\x02"];

/// Removes addresses in private networks from answers, except at or below the allowed names.
#[derive(Deserialize)]
pub struct RebindingProtection {
    networks: Vec<Network>,
    allowed: HashSet<Name>,
}

impl RebindingProtection {
    /// Return *outcome* without records that lead to private addresses, or None if it may pass.
    pub fn protect(&self, outcome: &Outcome) -> Option<Outcome> {
        let answer = || outcome.answer.iter();
        if answer().all(|owned| self.is_public(owned)) || answer().all(|one| self.is_allowed(one)) {
            return None;
        }
        let text = "a private address was removed (DNS rebinding protection)".into();
        Some(Outcome {
            answer: answer().filter_map(|owned| self.public_part(owned)).collect(),
            security: outcome.security.min(Security::Insecure),
            ttl_s: outcome.ttl_s.min(TTL_S),
            errors: [&outcome.errors[..], &[ExtendedError { code: BLOCKED, text }]].concat(),
            ..Outcome::default()
        })
    }

    fn public_part(&self, owned: &OwnedRRset) -> Option<OwnedRRset> {
        if self.is_public(owned) {
            return Some(owned.clone());
        }
        let mut part = RRset::new(owned.rrtype, owned.ttl_s, owned.rdatas.clone());
        part.rdatas.retain(|rdata| !self.has_private_address(owned.rrtype, rdata));
        (!part.rdatas.is_empty()).then(|| part.owned_by(&owned.owner))
    }

    fn is_allowed(&self, owned: &OwnedRRset) -> bool {
        // Skip a DNAME: the synthesized CNAME after it carries the name to check.
        owned.rrtype == DNAME || ancestors(&owned.owner).any(|name| self.allowed.contains(name))
    }

    fn is_public(&self, owned: &OwnedRRset) -> bool {
        !owned.rdatas.iter().any(|rdata| self.has_private_address(owned.rrtype, rdata))
    }

    fn has_private_address(&self, rrtype: u16, rdata: &[u8]) -> bool {
        match rrtype {
            A | AAAA => self.is_inside(rdata),
            SVCB | HTTPS => hints(rdata).into_iter().any(|address| self.is_inside(address)),
            _ => false,
        }
    }

    fn is_inside(&self, address: &[u8]) -> bool {
        let rest = IPV4_IN_IPV6.iter().find_map(|prefix| address.strip_prefix(*prefix));
        self.networks.iter().any(|network| network.contains(address))
            || (address.len() == 16 && rest.is_some_and(|rest| self.is_inside(&rest[..4])))
    }
}

/// Return the addresses in the hints of SVCB or HTTPS rdata (RFC 9460 section 7.3).
fn hints(rdata: &[u8]) -> Vec<&[u8]> {
    let (mut found, mut at) = (Vec::new(), 2);
    while let Some(&size @ 1..) = rdata.get(at) {
        at += usize::from(size) + 1;
    }
    let mut parameters = rdata.get(at + 1..).unwrap_or_default();
    while let [key_high, key_low, size_high, size_low, rest @ ..] = parameters {
        let size = usize::from(u16::from_be_bytes([*size_high, *size_low])).min(rest.len());
        match u16::from_be_bytes([*key_high, *key_low]) {
            IPV4_HINT => found.extend(rest[..size].as_chunks::<4>().0.iter().map(|a| &a[..])),
            IPV6_HINT => found.extend(rest[..size].as_chunks::<16>().0.iter().map(|a| &a[..])),
            _ => {}
        }
        parameters = &rest[size..];
    }
    found
}
