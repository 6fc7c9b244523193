//! Asks the nearest servers of one zone a question. Python asks the others if those fail.

use std::rc::Rc;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::ask_server::Attempt;
use crate::resolver::iterator::hedging::Race;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{ExtendedError, Question};
use crate::resolver::upstreams::delegation::Delegation;
use crate::resolver::upstreams::name_servers::{
    choose, choose_probe, query_kind, usable_servers, NameServer,
};
use crate::resolver::upstreams::response_classifier::{
    classify_response, Answer, AnswerKind, Classified,
};

/// Number of addresses from which no more name servers of a zone are looked up in the background.
const SERVERS_WANTED: usize = 4;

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
        let has_few_servers = (1..SERVERS_WANTED).contains(&known.len());
        if known.is_empty() {
            Box::pin(self.look_up_server(delegation, depth)).await?;
            known = self.servers_of(delegation);
        }
        let (is_forwarder, is_parallel) =
            (delegation.is_forwarder, delegation.in_parallel.get() > 1);
        let is_alone = !is_partial && !is_parallel && self.is_only_server(delegation, &known);
        let (transport, scope) = (delegation.transport, Some(delegation.scope()));
        let attempt =
            Attempt { kind, transport, is_forwarder, is_alone, timeout_min_s: 0.0, scope };
        let first = self.next_number();
        let (server, response) = if is_parallel {
            self.ask_servers(self.best_servers(delegation, known, &attempt)?, question, &attempt)
                .await?
        } else {
            let apex = &delegation.apex;
            let mut race =
                Race { state: self, apex, servers: &known, question, attempt, sent: Vec::new() };
            if !race.resume() {
                race.begin(&self.best_server(&known, apex, kind).ok_or(Fallback::Server)?)?;
                self.ask_for_keys(delegation, &race)?;
            }
            race.finish().await?
        };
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
        if is_parallel {
            self.forget(first..self.next_number());
        }
        if has_few_servers && self.has_unresolved(delegation) {
            self.resolver.note_incomplete_zone(&delegation.apex);
        }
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

    /// Return the forwarders to ask at once in parallel mode.
    fn best_servers(
        &self,
        delegation: &Delegation,
        mut free: Vec<Rc<NameServer>>,
        attempt: &Attempt,
    ) -> Result<Vec<Rc<NameServer>>> {
        let (apex, places, now_s) = (&delegation.apex, delegation.in_parallel.get(), self.now());
        let mut servers = Vec::new();
        for place in 1..=places {
            // The last place goes to a server that is worth measuring.
            let usable =
                (place == places).then(|| usable_servers(&free, apex, now_s, attempt.kind));
            let probe =
                usable.and_then(|usable| choose_probe(&usable, now_s, self.resolver.rng.bits()));
            let Some(server) = probe.clone().or_else(|| choose(&free, apex, now_s, attempt.kind))
            else {
                break;
            };
            self.check_first(&server, attempt)?; // If one server needs Python, none is asked here.
            probe.inspect(|probe| probe.note_probe(now_s));
            free.retain(|other| *other != server);
            servers.push(server);
        }
        Ok(servers)
    }

    /// Return the server to ask first. Python prefers a lame server to one that seems down.
    fn best_server(
        &self,
        servers: &[Rc<NameServer>],
        apex: &[u8],
        kind: u8,
    ) -> Option<Rc<NameServer>> {
        choose(servers, apex, self.now(), kind).filter(|best| {
            let seems_down = best.timeouts.get() > 1 || best.family.last_until_s.get() > self.now();
            !(seems_down && servers.iter().any(|each| each.is_lame(apex, self.now(), kind)))
        })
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
