//! Compact denial of existence (RFC 9824; `dns_node.resolver.policy.compact_denial`).

use crate::resolver::question::{Outcome, Security, NOERROR};
use crate::resolver::validator::proofs::{nsec3_of, nsec_of};
use crate::rrtypes::{NSEC, NSEC3, NXNAME, SOA};

/// Return whether *outcome* is NODATA with a validated proof that the name does not exist.
pub fn is_compact_nxdomain(outcome: &Outcome) -> bool {
    let Some(soa) = outcome.authority.iter().find(|one| one.rrtype == SOA) else { return false };
    let denials = || outcome.authority.iter().filter(|one| matches!(one.rrtype, NSEC | NSEC3));
    if outcome.rcode != NOERROR || denials().any(|one| one.security != Security::Secure) {
        return false;
    }
    let nsecs = denials().filter_map(|one| Some(nsec_of(one)?.types));
    let nsec3s = denials().filter_map(|one| Some(nsec3_of(one, &soa.owner)?.types));
    let mut bit_maps = nsecs.chain(nsec3s).peekable();
    // One record is not enough: it could be that of another name, added to a real NODATA proof.
    bit_maps.peek().is_some() && bit_maps.all(|types| types.has(NXNAME))
}
