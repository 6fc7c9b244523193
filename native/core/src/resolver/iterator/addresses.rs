//! Finds the addresses of name servers that came without glue (RFC 1034 section 5.3.3, RFC 9471).

use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::iterator::validation::unvalidated;
use crate::resolver::question::{OwnedRRset, Question};
use crate::resolver::upstreams::delegation::Delegation;
use crate::resolver::upstreams::name_servers::NameServer;
use crate::resolver::upstreams::response_classifier::is_host_address;
use crate::rrtypes::{A, AAAA};

type Servers = Vec<Rc<NameServer>>;

impl ResolutionState {
    /// Look up one name server of *delegation* that has no address yet. If that fails, Python
    /// continues with the same name, so the limit on lookups per zone holds for both together.
    pub(super) async fn look_up_pending_server(
        &self,
        delegation: &Rc<Delegation>,
        depth: usize,
    ) -> Result<()> {
        let (resolver, limits, start) = (&self.resolver, &self.budget.limits, self.checkpoint());
        let apex = delegation.apex.to_vec();
        let looked_up =
            self.progress.borrow().address_lookups.iter().filter(|each| **each == apex).count();
        if depth >= limits.depth_max || looked_up >= limits.address_lookups_per_cut_max {
            return Err(Fallback::Limit);
        }
        let at = (resolver.rng.bits() as usize).checked_rem(delegation.pending.borrow().len());
        let name = delegation.pending.borrow()[at.ok_or(Fallback::Server)?].clone();
        let enclosing = resolver.delegations.deepest(&name, self.now());
        let mut servers = enclosing.map(|zone| zone.glue_of(&name)).unwrap_or_default();
        if servers.is_empty() {
            let question = Question::new(&name, if resolver.settings.does_ipv4 { A } else { AAAA });
            if self.in_progress.borrow().contains(&question) {
                return Err(Fallback::Server);
            }
            self.budget.address_lookups.charge(1)?;
            self.in_progress.borrow_mut().push(question.clone());
            servers = self.find_servers(&question, depth + 1).await?;
            if servers.is_empty() {
                return Err(Fallback::Server);
            }
            self.in_progress.borrow_mut().pop();
        }
        delegation.pending.borrow_mut().retain(|other| *other != name);
        resolver.delegations.add_servers(delegation, &servers);
        self.progress.borrow_mut().address_lookups.push(apex);
        self.finish_step(start);
        Ok(())
    }

    /// Resolve the address *question* without following aliases and without validation.
    async fn find_servers(&self, question: &Question, depth: usize) -> Result<Servers> {
        self.require_external(&question.qname).await;
        let (cache, route) = (&self.resolver.cache, self.resolver.delegations.route(question));
        let cached = cache.borrow_mut().look_up(question, self.now(), false, route);
        if let Some(cached) = cached {
            return Ok(self.servers_of(&cached.answer));
        }
        if cache.borrow().has_failure(question, self.now(), true) {
            return Err(Fallback::CachedFailure);
        }
        let mut descent = self.begin_descent(question).await?;
        let mut found = loop {
            if let Some(found) = self.descend(&mut descent, question, depth).await? {
                break found;
            }
            let glue = descent.delegation.glue_of(&question.qname);
            if !glue.is_empty() {
                return Ok(glue);
            }
        };
        if !found.answer.aliases.is_empty() {
            return Err(Fallback::Response);
        }
        let mut records = unvalidated(found.take_claim());
        let result = self.to_result(&found, &mut records);
        self.cache_result(&found, &result, &records);
        Ok(self.servers_of(&result.answer))
    }

    /// Return the servers at the addresses in *rrsets*, for the address families in use. Addresses
    /// of this host are left out unless the setting `local_name_servers` allows them.
    pub(super) fn servers_of(&self, rrsets: &[OwnedRRset]) -> Servers {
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
            .map(|address| resolver.name_servers.of(address))
            .collect()
    }
}

/// Return *servers* in their order, without duplicates.
pub(super) fn distinct<'a>(servers: impl IntoIterator<Item = &'a Rc<NameServer>>) -> Servers {
    let mut found = Servers::new();
    for server in servers {
        if !found.iter().any(|known| Rc::ptr_eq(known, server)) {
            found.push(server.clone());
        }
    }
    found
}

fn parse_address(rdata: &[u8]) -> Option<IpAddr> {
    let ipv4 = <[u8; 4]>::try_from(rdata).map(IpAddr::from);
    ipv4.or_else(|_| <[u8; 16]>::try_from(rdata).map(IpAddr::from)).ok()
}

/// Return whether *address* always leads to this host or its link. That includes all of ::/64.
fn is_of_this_host(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => address.is_loopback() || address.is_link_local(),
        IpAddr::V6(address) => address.to_bits() >> 64 == 0 || address.is_unicast_link_local(),
    }
}
