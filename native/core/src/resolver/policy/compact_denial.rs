//! Compact denial of existence (RFC 9824; `dns_node.resolver.policy.compact_denial`).

use crate::name::name_size;
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::question::{Outcome, OwnedRRset, Security, NOERROR};
use crate::rrtypes::{NSEC, NSEC3, NXNAME, SOA};

/// Return whether *outcome* is NODATA with a validated proof that the name does not exist.
pub fn is_compact_nxdomain(outcome: &Outcome) -> Result<bool> {
    let denials = || outcome.authority.iter().filter(|one| matches!(one.rrtype, NSEC | NSEC3));
    if outcome.rcode != NOERROR
        || !outcome.authority.iter().any(|one| one.rrtype == SOA)
        || denials().any(|one| one.security != Security::Secure)
        || !denials().any(|one| has_nxname(one) == Some(true))
    {
        return Ok(false);
    }
    (denials().count() == 1).then_some(true).ok_or(Fallback::Policy)
}

fn has_nxname(denial: &OwnedRRset) -> Option<bool> {
    let rdata = denial.rdatas.first()?;
    let at =
        if denial.rrtype == NSEC { name_size(rdata)? } else { 26 + usize::from(*rdata.get(4)?) };
    let [0, size, bits @ ..] = rdata.get(at..)? else { return None };
    Some(bits.get(..usize::from(*size))?.get(usize::from(NXNAME / 8))? & 0x80 != 0)
}
