//! Compact denial of existence (RFC 9824; `dns_node.resolver.policy.compact_denial`).

use crate::resolver::question::{Outcome, Security, NOERROR};
use crate::resolver::validator::proofs::Proofs;
use crate::rrtypes::{NSEC, NSEC3, SOA};

/// Return whether *outcome* is NODATA with a validated proof that the name does not exist.
pub fn is_compact_nxdomain(outcome: &Outcome) -> bool {
    let Some(soa) = outcome.authority.iter().find(|one| one.rrtype == SOA) else { return false };
    let denials = || outcome.authority.iter().filter(|one| matches!(one.rrtype, NSEC | NSEC3));
    if outcome.rcode != NOERROR || denials().any(|one| one.security != Security::Secure) {
        return false;
    }
    Proofs { zone: soa.owner[..].into(), owned: denials().cloned().collect() }
        .are_compact_nxdomain()
}
