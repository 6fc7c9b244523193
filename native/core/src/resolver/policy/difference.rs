//! Lets a device share the cached replies of its view, where its own rules make no difference.
//!
//! Without this, each device with rules would fill and prefetch a message cache of its own.

use std::sync::Arc;

use crate::resolver::policy::filters::Query;
use crate::resolver::policy::rpz_match::{find_question, PolicyZone};
use crate::resolver::policy::rpz_rules::{trigger, FORGED_ANSWER, SYNTHESIZED};
use crate::resolver::policy::rpz_table::Table;
use crate::resolver::question::{Name, Outcome};
use crate::rrtypes::{AAAA, CNAME};

/// The parts of an answer that a policy looks at, besides the question.
pub struct Chain {
    /// The targets of the aliases.
    targets: Box<[Name]>,
    ttl_max_s: u32,
}

impl Chain {
    /// Return the chain of *outcome*; None if a rule has replaced it with other data.
    pub fn of(outcome: &Outcome) -> Option<Chain> {
        if outcome.errors.iter().any(|error| matches!(error.code, FORGED_ANSWER | SYNTHESIZED)) {
            return None;
        }
        let aliases = outcome.answer.iter().filter(|owned| owned.rrtype == CNAME);
        let ttls_s = outcome.answer.iter().chain(&outcome.authority).map(|owned| owned.ttl_s);
        Some(Chain {
            targets: aliases.flat_map(|owned| owned.rdatas.iter().cloned()).collect(),
            ttl_max_s: ttls_s.max().unwrap_or(0),
        })
    }

    /// Return the memory that the chain takes.
    pub fn size_octets(&self) -> usize {
        let targets = self.targets.iter().map(|name| size_of::<Name>() + name.len());
        size_of::<Chain>() + targets.sum::<usize>()
    }
}

/// How the policy of a device differs from that of its view.
pub struct Difference {
    /// The scope of the view.
    pub view_scope: u16,
    /// The zones that only one of them has, each with whether it ignores the targets of aliases.
    pub(super) zones: Vec<(Arc<Table>, bool)>,
    pub(super) is_same_for_aaaa: bool,
    /// The earlier expiry of the two policies, unless they have the same.
    pub(super) expiry_s: Option<f64>,
}

impl Difference {
    /// Return the scope of the view if both policies give the answer with *chain* to a question.
    pub fn shared_scope(&self, qname: &[u8], qtype: u16, chain: &Chain, now_s: f64) -> Option<u16> {
        let limits_ttl =
            self.expiry_s.is_some_and(|at_s| now_s + f64::from(chain.ttl_max_s) >= at_s);
        if limits_ttl || (qtype == AAAA && !self.is_same_for_aaaa) {
            return None;
        }
        let is_same = self.zones.iter().all(|(table, is_question_only)| {
            let passes = |name, is_alias| {
                matches!(find_question(table, Query { name, qtype, is_alias }), Ok(None))
            };
            passes(qname, false)
                && (*is_question_only || chain.targets.iter().all(|name| passes(name, true)))
        });
        is_same.then_some(self.view_scope)
    }
}

/// Return the zones that only one of two policies has. Return None if the others are in different
/// orders, or if names alone don't tell whether these zones match.
pub(super) fn differing_zones(
    one: &[PolicyZone],
    other: &[PolicyZone],
) -> Option<Vec<(Arc<Table>, bool)>> {
    let key = |zone: &PolicyZone| (Arc::as_ptr(&zone.table), zone.settings.layer);
    let is_common = |zone: &&PolicyZone| {
        [one, other].iter().all(|zones| zones.iter().any(|each| key(each) == key(zone)))
    };
    if one.iter().filter(is_common).map(key).ne(other.iter().filter(is_common).map(key)) {
        return None;
    }
    let differing = one.iter().chain(other).filter(|zone| !is_common(zone));
    differing
        .map(|PolicyZone { table, settings }| {
            let has_addresses = table.has(trigger::IP) || table.has(trigger::CLIENT_IP);
            let needs_more = has_addresses || table.has_servers();
            (!needs_more).then(|| (table.clone(), settings.is_question_only))
        })
        .collect()
}
