//! Answers for special-use names. `dns_node.resolver.policy.special_names` provides the zones.

use std::collections::{BTreeMap, HashMap};

use serde::Deserialize;

use crate::domain_sets::{DomainSets, RoutedDomains};
use crate::resolver::policy::rpz_rules::RRset;
use crate::resolver::question::{
    ancestors, parent, Name, Outcome, Question, Security, NOERROR, NXDOMAIN, ROOT,
};
use crate::rrtypes::{A, AAAA, DS, HTTPS};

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

/// The special-use zones of one view.
#[derive(Default, Deserialize)]
pub struct SpecialNames {
    /// The zones by their apex. None marks a domain that is resolved normally.
    zones: HashMap<Name, Option<Zone>>,
    /// The keys of the routes, sorted. A route within a zone is resolved normally too.
    routes: Vec<Name>,
    /// The zone that answers for the addresses of names without a dot, unless they are resolved.
    short_names: Option<Zone>,
    /// The domains of the routes for sets.
    #[serde(skip)]
    pub sets: DomainSets,
}

impl SpecialNames {
    /// Return the answer to *question*, or None for names that are not special.
    pub fn answer(&self, question: &Question) -> Option<Outcome> {
        let Question { qname, qtype } = question;
        let is_short =
            || matches!(*qtype, A | AAAA | HTTPS) && qname != ROOT && parent(qname) == ROOT;
        let special = ancestors(qname).find_map(|name| self.zones.get_key_value(name));
        let (apex, zone) = special
            .and_then(|(apex, zone)| Some((apex, zone.as_ref()?)))
            .or_else(|| Some((qname, self.short_names.as_ref().filter(|_| is_short())?)))?;
        let routes = RoutedDomains { keys: &self.routes, sets: &self.sets };
        if ancestors(qname).any(|name| name.len() >= apex.len() && routes.contains(name)) {
            return None;
        }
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
