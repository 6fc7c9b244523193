//! Gets the current root servers with the help of the root hints (RFC 9609).

use std::rc::Rc;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::ask_server::Attempt;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{Question, ROOT};
use crate::resolver::upstreams::delegation::{Delegation, Delegations};
use crate::resolver::upstreams::name_servers::{choose, query_kind};
use crate::resolver::upstreams::response_classifier::{classify_response, Classified};
use crate::rrtypes::NS;
use crate::transport::Transport;

impl ResolutionState {
    /// Send a priming query, and return the delegation of the root zone (section 3.1).
    pub(super) async fn prime(&self, table: &Delegations) -> Result<Rc<Delegation>> {
        let (resolver, limits) = (&self.resolver, &self.budget.limits);
        let (question, kind) = (Question::new(ROOT, NS), query_kind(NS, false));
        let mut hints = Vec::new();
        resolver.hints.iter().for_each(|(_, ips)| self.add_servers(&mut hints, ips));
        // The server is chosen at random (section 3.2).
        let mut rotated = hints.clone();
        rotated.rotate_left(resolver.rng.bits() as usize % hints.len().max(1));
        let server = choose(&rotated, ROOT, self.now(), kind).ok_or(Fallback::Server)?;
        let attempt = Attempt {
            kind,
            transport: Transport::Udp,
            is_forwarder: false,
            is_alone: false,
            timeout_min_s: 0.0,
            scope: None,
        };
        self.check_first(&server, &attempt)?;
        let start = self.checkpoint();
        let (_, response) = self.ask_servers(vec![server], &question, &attempt).await?;
        let rrset = match classify_response(&response, &question, ROOT, false)? {
            Classified::Answer(mut answer) if answer.aliases.is_empty() => answer.answer.pop(),
            _ => None,
        };
        let rrset = rrset.ok_or(Fallback::Server)?;
        let (mut names, mut glue) = (rrset.rdatas, Vec::new());
        names.truncate(limits.name_servers_max);
        for name in &names {
            let mut found = self.usable_addresses(&response.addresses_of(name));
            if found.is_empty() {
                // Not all addresses fit into a small reply: use the hints for the others.
                let Some((_, hinted)) = resolver.hints.iter().find(|(hint, _)| hint == name) else {
                    continue;
                };
                found.clone_from(hinted);
            }
            found.truncate(2 * limits.addresses_per_name_server_max);
            glue.push((name.clone(), found));
        }
        let servers = if glue.is_empty() { hints } else { Vec::new() };
        let expires_s = self.now() + f64::from(rrset.ttl_s.min(resolver.settings.cache.ttl_max_s));
        let root = Rc::new(Delegation::new(ROOT.to_vec(), names, servers, expires_s, None, glue));
        table.put(root.clone());
        self.finish_step(start);
        Ok(root)
    }
}
