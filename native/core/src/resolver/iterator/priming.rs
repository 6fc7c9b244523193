//! Gets the current root servers with the help of the root hints (RFC 9609).

use std::rc::Rc;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::addresses::distinct;
use crate::resolver::iterator::ask_server::Attempt;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{Question, ROOT};
use crate::resolver::upstreams::delegation::Delegation;
use crate::resolver::upstreams::name_servers::query_kind;
use crate::resolver::upstreams::response_classifier::{classify_response, Classified};
use crate::rrtypes::NS;
use crate::transport::Transport;

impl ResolutionState {
    /// Send a priming query, and return the delegation of the root zone (section 3.1).
    pub(super) async fn prime(&self) -> Result<Rc<Delegation>> {
        let (resolver, limits) = (&self.resolver, &self.budget.limits);
        let (question, kind) = (Question::new(ROOT, NS), query_kind(NS, false));
        let hints = distinct(resolver.hints.iter().flat_map(|(_, servers)| servers));
        let server = self.choose(&hints, ROOT, kind).ok_or(Fallback::Server)?;
        let attempt = Attempt {
            kind,
            transport: Transport::Udp,
            is_forwarder: false,
            is_alone: false,
            scope: None,
        };
        let start = self.checkpoint();
        let (_, response) = self.ask_servers(vec![server], &question, &attempt).await?;
        let rrset = match classify_response(&response, &question, ROOT, false)? {
            Classified::Answer(mut answer) if answer.aliases.is_empty() => answer.answer.pop(),
            _ => None,
        };
        let rrset = rrset.ok_or(Fallback::Server)?;
        let (mut names, mut servers, mut pending) = (rrset.rdatas, Vec::new(), Vec::new());
        names.truncate(limits.name_servers_max);
        for name in &names {
            let mut found = self.servers_of(&response.addresses_of(name));
            if found.is_empty() {
                // Not all addresses fit into a small reply: use the hints for the others.
                match resolver.hints.iter().find(|(hint, _)| hint == name) {
                    Some((_, hinted)) => found.clone_from(hinted),
                    None => pending.push(name.clone()),
                }
            }
            servers.extend(found.into_iter().take(2 * limits.addresses_per_name_server_max));
        }
        let servers = if servers.is_empty() { hints } else { distinct(&servers) };
        let expires_s = self.now() + f64::from(rrset.ttl_s.min(resolver.settings.cache.ttl_max_s));
        let root = Rc::new(Delegation::new(
            ROOT.to_vec(),
            names,
            servers,
            pending,
            expires_s,
            None,
            Vec::new(),
        ));
        resolver.delegations.put(root.clone());
        self.finish_step(start);
        Ok(root)
    }
}
