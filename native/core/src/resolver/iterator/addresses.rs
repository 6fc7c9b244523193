//! Finds the addresses of name servers that came without glue (RFC 1034 section 5.3.3, RFC 9471).
//!
//! The core finds the first address of a zone. `dns_node.resolver.iterator.server_search` finds
//! the others, and explains how questions join a lookup that is under way.

use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;

use crate::name::is_at_or_below;
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::iterator::validation::unvalidated;
use crate::resolver::question::{parent, OwnedRRset, Question};
use crate::resolver::upstreams::address_table::{parse_address, Addresses};
use crate::resolver::upstreams::delegation::Delegation;
use crate::resolver::upstreams::name_servers::NameServer;
use crate::resolver::upstreams::response_classifier::is_host_address;
use crate::rrtypes::{A, AAAA};

type Servers = Vec<Rc<NameServer>>;

/// Minimum lifetime of an address, so that the question that needs it can use it.
const TTL_S_MIN: f64 = 1.0;

impl ResolutionState {
    /// Return the servers of *delegation* whose addresses are known and have not expired.
    pub(super) fn servers_of(&self, delegation: &Delegation) -> Servers {
        let mut table = self.resolver.addresses.borrow_mut();
        let mut servers = delegation.servers.clone();
        for name in delegation.names.borrow().iter() {
            let glue = delegation.glue_of(name);
            self.add_servers(&mut servers, glue);
            // Only the parent zone decides where a name server inside the zone is.
            if glue.is_empty() || !is_at_or_below(name, &delegation.apex) {
                for (_, found) in table.find(name, self.now()) {
                    self.add_servers(&mut servers, &found.ips);
                }
            }
        }
        servers.iter().for_each(|server| server.read_shared());
        servers
    }

    /// Add the servers at *ips* to *servers*, unless it has them already.
    pub(super) fn add_servers(&self, servers: &mut Servers, ips: &[IpAddr]) {
        for &ip in ips {
            let address = SocketAddr::new(ip, self.resolver.settings.server_port);
            let server = self.resolver.name_servers.of(address);
            if !servers.contains(&server) {
                servers.push(server);
            }
        }
    }

    /// Whether *known* is a single server, and *delegation* has no other name server to look up.
    pub(super) fn is_only_server(&self, delegation: &Delegation, known: &[Rc<NameServer>]) -> bool {
        known.len() == 1 && !self.has_unresolved(delegation)
    }

    /// Whether *delegation* has a name server that is yet to be looked up.
    pub(super) fn has_unresolved(&self, delegation: &Delegation) -> bool {
        delegation.names.borrow().iter().any(|name| self.is_unresolved(delegation, name))
    }

    /// Whether the name server *name* of *delegation* has neither glue nor a current lookup.
    fn is_unresolved(&self, delegation: &Delegation, name: &[u8]) -> bool {
        delegation.glue_of(name).is_empty()
            && self.resolver.addresses.borrow_mut().find(name, self.now()).next().is_none()
    }

    /// Look up one name server of *delegation*, which has no address yet. If that fails, Python
    /// continues with the same name, so the limit on lookups per zone holds for both together.
    pub(super) async fn look_up_server(&self, delegation: &Delegation, depth: usize) -> Result<()> {
        let start = self.checkpoint();
        if depth >= self.budget.limits.depth_max {
            return Err(Fallback::Limit);
        }
        let question = self.first_lookup(delegation).ok_or(Fallback::Server)?;
        self.budget.address_lookups.charge(1)?;
        let lookup = (delegation.apex.clone(), question.qname.clone());
        self.progress.borrow_mut().address_lookups.push(lookup);
        self.in_progress.borrow_mut().push(question.clone());
        let found = self.find_addresses(&question, depth + 1).await?;
        if found.ips.is_empty() {
            return Err(Fallback::Server);
        }
        self.in_progress.borrow_mut().pop();
        let expires_s = found.expires_s.max(self.now() + TTL_S_MIN);
        let found = Addresses { expires_s, ..found };
        if found.is_glue {
            self.store_glue(delegation, &question.qname, &found);
        } else {
            self.resolver.addresses.borrow_mut().put(&question.qname, question.qtype, found);
        }
        self.finish_step(start);
        Ok(())
    }

    /// Store the glue *found* of *name*, and the glue that the same referral has for the other name
    /// servers of *delegation*.
    fn store_glue(&self, delegation: &Delegation, name: &[u8], found: &Addresses) {
        let store = |owner: &[u8], glue: &[IpAddr]| {
            for rrtype in [A, AAAA] {
                let ips = glue.iter().copied().filter(|ip| ip.is_ipv6() == (rrtype == AAAA));
                let addresses = Addresses { ips: ips.collect(), ..*found };
                self.resolver.addresses.borrow_mut().put(owner, rrtype, addresses);
            }
        };
        store(name, &found.ips);
        let hoster = self.resolver.delegations.deepest(name, self.now());
        let Some(hoster) = hoster.filter(|each| each.expires_s == found.expires_s) else { return };
        for other in delegation.names.borrow().iter().filter(|other| parent(other) == parent(name))
        {
            if !hoster.glue_of(other).is_empty() && self.is_unresolved(delegation, other) {
                store(other, hoster.glue_of(other));
            }
        }
    }

    /// Return the lookup to begin with; None after an earlier lookup or in a delegation loop.
    fn first_lookup(&self, delegation: &Delegation) -> Option<Question> {
        let (resolver, names) = (&self.resolver, delegation.names.borrow());
        let is_begun =
            self.progress.borrow().address_lookups.iter().any(|(apex, _)| *apex == delegation.apex);
        let is_loop = self.in_progress.borrow().iter().any(|each| names.contains(&each.qname));
        if is_begun || is_loop || !names.iter().all(|name| self.is_unresolved(delegation, name)) {
            return None;
        }
        let name = names.first()?;
        let (qtype, _) = [(A, resolver.settings.does_ipv4), (AAAA, resolver.settings.does_ipv6)]
            .into_iter()
            .filter(|&(_, is_enabled)| is_enabled)
            .min_by_key(|&(qtype, _)| {
                resolver.name_servers.is_unreachable(qtype == AAAA, self.now())
            })?;
        Some(Question::new(name, qtype))
    }

    /// Resolve the address *question* without following aliases and without validation. The glue of
    /// both families may stand in for the answer.
    async fn find_addresses(&self, question: &Question, depth: usize) -> Result<Addresses> {
        self.require_external(&question.qname).await;
        let addresses = |rrsets, ttl_s: u32| Addresses {
            ips: self.usable_addresses(rrsets),
            expires_s: self.now() + f64::from(ttl_s),
            is_glue: false,
        };
        let (cache, route) = (&self.resolver.cache, self.resolver.delegations.route(question));
        let cached = cache.borrow_mut().look_up(question, self.now(), false, route);
        if let Some(cached) = &cached {
            return Ok(addresses(&cached.answer, cached.ttl_s));
        }
        let mut descent = self.begin_descent(question).await?;
        let mut found = loop {
            let ips = descent.delegation.glue_of(&question.qname).to_vec();
            if !ips.is_empty() {
                return Ok(Addresses {
                    ips,
                    expires_s: descent.delegation.expires_s,
                    is_glue: true,
                });
            }
            if let Some(found) = self.descend(&mut descent, question, depth).await? {
                break found;
            }
        };
        if !found.answer.aliases.is_empty() {
            return Err(Fallback::Response);
        }
        let mut records = unvalidated(found.take_claim());
        let result = self.to_result(&found, &mut records, u32::MAX);
        self.cache_result(&found, &result, &records, u32::MAX);
        let left_s = found.delegation.limit_s(&question.qname, question.qtype) - self.now();
        Ok(addresses(&result.answer, result.ttl_s.min(left_s as u32)))
    }

    /// Return the addresses in *rrsets*, for the address families in use. Addresses of this host
    /// are left out unless the setting `local_name_servers` allows them.
    pub(super) fn usable_addresses(&self, rrsets: &[OwnedRRset]) -> Vec<IpAddr> {
        let (resolver, settings) = (&self.resolver, &self.resolver.settings);
        let may_ask = |address: &SocketAddr| {
            resolver.local_name_servers.lists(address.ip())
                || !(is_of_this_host(address.ip())
                    || resolver.own_addresses.contains(*address, self.now()))
        };
        rrsets
            .iter()
            .filter(|owned| {
                owned.rrtype == A && settings.does_ipv4
                    || owned.rrtype == AAAA && settings.does_ipv6
            })
            .flat_map(|owned| {
                owned.rdatas.iter().take(settings.limits.addresses_per_name_server_max)
            })
            .filter(|rdata| is_host_address(rdata))
            .filter_map(|rdata| Some(SocketAddr::new(parse_address(rdata)?, settings.server_port)))
            .filter(may_ask)
            .map(|address| address.ip())
            .collect()
    }
}

/// Return whether *address* always leads to this host or its link. That includes all of ::/64.
fn is_of_this_host(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => address.is_loopback() || address.is_link_local(),
        IpAddr::V6(address) => address.to_bits() >> 64 == 0 || address.is_unicast_link_local(),
    }
}
