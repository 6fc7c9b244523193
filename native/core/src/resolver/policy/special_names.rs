//! Answers for special-use names. `dns_node.resolver.policy.special_names` provides the zones.

use std::collections::{BTreeMap, HashMap};

use serde::Deserialize;

use crate::resolver::policy::rpz_rules::RRset;
use crate::resolver::question::{ancestors, Name, Outcome, Question, Security, NOERROR, NXDOMAIN};
use crate::rrtypes::DS;

type Node = BTreeMap<u16, Vec<Vec<u8>>>;

/// One locally served zone. All its records have the TTL of the SOA.
#[derive(Deserialize)]
struct Zone {
    data: HashMap<Name, Node>,
    /// The records of every other name; None if other names don't exist.
    below: Option<Node>,
    has_parent: bool,
    soa_owner: Name,
    soa: RRset,
}

/// The zones by their apex. None marks a domain that is resolved normally.
#[derive(Default, Deserialize)]
#[serde(transparent)]
pub struct SpecialNames(HashMap<Name, Option<Zone>>);

impl SpecialNames {
    /// Return the answer to *question*, or None for names that are not special.
    pub fn answer(&self, question: &Question) -> Option<Outcome> {
        let Question { qname, qtype } = question;
        let (apex, zone) = ancestors(qname).find_map(|name| self.0.get_key_value(name))?;
        let zone = zone.as_ref()?;
        if *qtype == DS && qname == apex && zone.has_parent {
            return None;
        }
        let node = zone.data.get(qname).or(zone.below.as_ref());
        let (rcode, ttl_s) = (if node.is_some() { NOERROR } else { NXDOMAIN }, zone.soa.ttl_s);
        let mut found =
            Outcome { rcode, ttl_s, security: Security::Insecure, ..Outcome::default() };
        match node.and_then(|node| node.get(qtype)).cloned() {
            Some(rdatas) => found.answer.push(RRset::new(*qtype, ttl_s, rdatas).owned_by(qname)),
            None => found.authority.push(zone.soa.clone().owned_by(&zone.soa_owner)),
        }
        Some(found)
    }
}
