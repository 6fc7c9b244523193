//! Asks the best server of one zone a question. Python asks the others if that one fails.

use std::rc::Rc;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::ask_server::Attempt;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{ExtendedError, Question};
use crate::resolver::upstreams::delegation::Delegation;
use crate::resolver::upstreams::name_servers::{choose, query_kind, NameServer};
use crate::resolver::upstreams::response_classifier::{
    classify_response, Answer, AnswerKind, Classified,
};

/// A question that counts as outstanding at the servers of a zone until it is dropped.
struct Outstanding<'a> {
    delegation: &'a Delegation,
    client: &'a [u8],
    kind: u8,
}

impl Drop for Outstanding<'_> {
    fn drop(&mut self) {
        // A question that falls back has not failed yet.
        self.delegation.load.end(self.client, self.kind, true);
    }
}

impl ResolutionState {
    /// Return the response of a server of *delegation*. *is_partial*: the name is minimised.
    pub(super) async fn ask_zone(
        &self,
        delegation: &Rc<Delegation>,
        question: &Question,
        depth: usize,
        is_partial: bool,
    ) -> Result<Classified> {
        let kind = query_kind(question.qtype, is_partial);
        let mut known = self.servers_of(delegation);
        let _outstanding = self.admit(delegation, &known, kind)?;
        if known.is_empty() {
            Box::pin(self.look_up_server(delegation, depth)).await?;
            known = self.servers_of(delegation);
        }
        let (is_forwarder, is_parallel) =
            (delegation.is_forwarder, delegation.in_parallel.get() > 1);
        let is_alone = !is_partial && !is_parallel && self.is_only_server(delegation, &known);
        let has_lame = known.iter().any(|each| each.is_lame(&delegation.apex, self.now(), kind));
        let servers = if depth > 0 && delegation.servers.is_empty() {
            Vec::from_iter(self.choose_for_lookup(&known, &delegation.apex, kind, depth))
        } else {
            self.best_servers(delegation, known, kind)
        };
        // Python prefers a lame server to one that seems down.
        let seems_down = |each: &Rc<NameServer>| {
            each.timeouts.get() > 1 || each.family.last_until_s.get() > self.now()
        };
        if has_lame && servers.iter().any(seems_down) {
            return Err(Fallback::Server);
        }
        let (transport, scope) = (delegation.transport, Some(delegation.scope()));
        let attempt = Attempt { kind, transport, is_forwarder, is_alone, scope };
        let first = self.next_number();
        let (server, response) = self.ask_servers(servers, question, &attempt).await?;
        let classified = classify_response(&response, question, &delegation.apex, is_forwarder)?;
        if is_parallel && !self.resolver.settings.success_rcodes.contains(&response.rcode) {
            return Err(Fallback::Response);
        }
        if let Classified::Answer(answer) = &classified {
            self.check_alias_targets(answer, delegation, question.qtype).await?;
            self.explain_block(answer, &server);
            if self.in_progress.borrow().is_empty() {
                self.upstream.set(Some(server.clone()));
            }
            if response.is_authoritative && !is_forwarder && answer.kind != AnswerKind::Alias {
                let names = response.name_servers_of(&delegation.apex);
                self.resolver.delegations.add_names(
                    delegation,
                    &names,
                    self.budget.limits.name_servers_max,
                );
            }
        }
        self.forget(first..self.next_number());
        delegation.note_answer();
        delegation.load.note_answer(self.now(), kind);
        Ok(classified)
    }

    fn admit<'a>(
        &'a self,
        delegation: &'a Delegation,
        servers: &[Rc<NameServer>],
        kind: u8,
    ) -> Result<Outstanding<'a>> {
        let (now_s, client) = (self.now(), &self.client[..]);
        if delegation.failed_until_s.get() > now_s {
            return Err(Fallback::Server);
        }
        if delegation.load.may_try(client, kind) {
            delegation.failed_until_s.set(0.0);
        }
        if delegation.is_overloaded(servers, now_s, self.resolver.outstanding_max.get(), client) {
            return Err(Fallback::Limit);
        }
        delegation.load.begin(now_s, client);
        Ok(Outstanding { delegation, client, kind })
    }

    /// Return the servers to ask at once: one, except for forwarders in parallel mode.
    fn best_servers(
        &self,
        delegation: &Delegation,
        mut free: Vec<Rc<NameServer>>,
        kind: u8,
    ) -> Vec<Rc<NameServer>> {
        let next = || {
            let server = self.choose(&free, &delegation.apex, kind)?;
            free.retain(|other| !Rc::ptr_eq(other, &server));
            Some(server)
        };
        std::iter::from_fn(next).take(delegation.in_parallel.get()).collect()
    }

    pub(super) fn choose(
        &self,
        servers: &[Rc<NameServer>],
        apex: &[u8],
        kind: u8,
    ) -> Option<Rc<NameServer>> {
        choose(servers, apex, self.now(), self.resolver.rng.bits() as u32, kind)
    }

    /// Fall back if an alias leads into a route or one of our own zones. The servers of
    /// *delegation* must not be believed about such a name, even if it is below their zone.
    async fn check_alias_targets(
        &self,
        answer: &Answer,
        delegation: &Delegation,
        qtype: u16,
    ) -> Result<()> {
        // The answer says nothing about the target of an open chain.
        let followed = answer.aliases.len() - usize::from(answer.kind == AnswerKind::Alias);
        for alias in &answer.aliases[..followed] {
            let target = Question::new(&alias.rdatas[0], qtype);
            if self.resolver.delegations.route(&target).len() > delegation.apex.len() {
                return Err(Fallback::Response);
            }
            self.require_external(&target.qname).await;
        }
        Ok(())
    }

    /// If a forwarder reports that it has blocked the client's name, make that the first error.
    fn explain_block(&self, answer: &Answer, server: &NameServer) {
        let code = answer.block_code;
        if code != 0 && self.in_progress.borrow().is_empty() {
            let address = server.address().map(|address| format!(" {}", address.ip()));
            let text = format!("blocked by the upstream{}", address.unwrap_or_default());
            let mut errors = self.errors.borrow_mut();
            errors.retain(|error| error.code != code);
            errors.insert(0, ExtendedError { code, text });
        }
    }
}
