//! Removes AAAA records from answers (`dns_node.resolver.policy.policy`).

use std::collections::HashSet;

use crate::resolver::policy::rpz::negative_soa;
use crate::resolver::question::{ancestors, Name, Outcome, Security};
use crate::rrtypes::AAAA;

/// The longest time for which a filtered answer may be cached.
const TTL_MAX_S: u32 = 300;

/// Make *outcome*, the answer to a question for AAAA, an empty answer if any name in its alias chain
/// is in one of the *domains*.
pub fn filter_aaaa(outcome: &mut Outcome, domains: &HashSet<Name>) {
    let Some(removed) = outcome.answer.iter().find(|owned| owned.rrtype == AAAA) else { return };
    let is_covered = |owner| ancestors(owner).any(|name| domains.contains(name));
    if !outcome.answer.iter().any(|owned| is_covered(&owned.owner)) {
        return;
    }
    outcome.ttl_s = outcome.ttl_s.min(removed.ttl_s).min(TTL_MAX_S);
    outcome.authority = vec![negative_soa(&removed.owner, outcome.ttl_s)];
    outcome.answer.retain(|owned| owned.rrtype != AAAA);
    outcome.security = outcome.security.min(Security::Insecure);
}
