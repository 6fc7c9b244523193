//! Hedged queries: asks further servers while a query is outstanding, and takes the first reply.
//!
//! The reference, `dns_node.resolver.iterator.hedging`, explains the terms and constants.

use std::rc::Rc;

use crate::resolver::fallback::Result;
use crate::resolver::iterator::ask_server::Attempt;
use crate::resolver::iterator::exchange::Role;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::Question;
use crate::resolver::upstreams::datagrams::Ask;
use crate::resolver::upstreams::message::Response;
use crate::resolver::upstreams::name_servers::{choose_probe, usable_servers, NameServer};
use crate::transport::Transport;

const QUERIES_MAX: usize = 4;
const RACE_S_MAX: f64 = 1.2;
const BACKOFF: u32 = 3;
const FORWARDER_OVERDUE_S: f64 = 0.1;
const IN_FLIGHT_MAX: i64 = 32;

impl ResolutionState {
    /// Whether the budget has room for queries that the question can do without.
    pub(super) fn has_spare_queries(&self) -> bool {
        self.budget.queries.spent.get() < self.budget.limits.queries_max / 3
    }

    /// Return the early query for *question*, unless it has failed.
    pub(super) fn early_query(&self, question: &Question) -> Option<Rc<Ask>> {
        let exchanges = self.exchanges.borrow();
        let mut early = exchanges.iter().filter(|each| each.role == Role::Early && each.is_live());
        early.find(|each| each.ask.question == *question).map(|each| each.ask.clone())
    }
}

/// The concurrent queries for one question to the servers of the zone at `apex`.
pub(super) struct Race<'a> {
    pub state: &'a ResolutionState,
    pub apex: &'a [u8],
    pub servers: &'a [Rc<NameServer>],
    pub question: &'a Question,
    pub attempt: Attempt<'a>,
    pub sent: Vec<Rc<Ask>>,
}

impl Race<'_> {
    /// Continue with the early query for the question; return whether there is one.
    pub fn resume(&mut self) -> bool {
        let early = self.state.early_query(self.question);
        let Some(ask) = early.filter(|ask| self.servers.contains(&ask.server)) else {
            return false;
        };
        self.state.exchanges.borrow_mut()[ask.number].role = Role::Awaited;
        self.sent.push(ask);
        true
    }

    /// Ask the server *first*, and perhaps probe another one.
    pub fn begin(&mut self, first: &Rc<NameServer>) -> Result<()> {
        let state = self.state;
        state.check_first(first, &self.attempt)?;
        if state.budget.queries.spent.get() >= state.budget.limits.queries_max / 2 {
            return self.send(state.make_ask(first.clone(), self.question, &self.attempt, 0));
        }
        let others = self.others(first);
        self.send_first(first, others.len())?;
        if others.first().is_none_or(is_busy) || !state.has_spare_queries() {
            return Ok(());
        }
        if first.known_rtt_s().is_none() && others[0].timeouts.get() == 0 {
            return self.send_extra(others[0].clone()); // The first server may be the farthest.
        }
        choose_probe(&others, state.now(), state.resolver.rng.bits())
            .inspect(|server| server.note_probe(state.now()))
            .map_or(Ok(()), |server| self.send_extra(server))
    }

    /// Ask the server *first*, and leave the rest of the race to a later step.
    pub fn begin_early(mut self, first: &Rc<NameServer>) -> Result<()> {
        self.send_first(first, self.others(first).len())?;
        self.state.exchanges.borrow_mut()[self.sent[0].number].role = Role::Early;
        Ok(())
    }

    /// Return the first server to reply, with its response.
    pub async fn finish(mut self) -> Result<(Rc<NameServer>, Response)> {
        let (winner, reply) = loop {
            match self.state.first_reply(&self.sent).await {
                Some(first) => break first,
                None => self.hedge()?,
            }
        };
        for ask in self.sent.iter().filter(|ask| ask.number != winner.number) {
            self.state.exchanges.borrow_mut()[ask.number].measure(self.state.now());
        }
        self.state.accept(&winner, &reply, &self.attempt).await
    }

    fn send_first(&mut self, first: &Rc<NameServer>, others: usize) -> Result<()> {
        let timeout_min_s = RACE_S_MAX.min((1 + others) as f64 * first.timeout_s(0, false));
        let attempt = Attempt { timeout_min_s, ..self.attempt };
        self.send(self.state.make_ask(first.clone(), self.question, &attempt, 0))?;
        self.hedge_after(self.overdue_s(&self.sent[0]));
        Ok(())
    }

    fn hedge(&mut self) -> Result<()> {
        let state = self.state;
        self.hedge_after(f64::INFINITY);
        let may_ask = state.now() < self.until_s().min(state.began_s + state.resolver.strategy_s)
            && state.budget.queries.spent.get() < state.budget.limits.queries_max;
        let Some(server) = self.next_server().filter(|server| may_ask && !is_busy(server)) else {
            return Ok(());
        };
        self.send_extra(server.clone())?;
        if self.sent.len() < QUERIES_MAX {
            let last = self.sent.len() - 1;
            let wait_s = self.overdue_s(&self.sent[last]) * f64::from(BACKOFF.pow(last as u32));
            self.hedge_after(wait_s.min(server.timeout_s(0, false)));
        }
        Ok(())
    }

    fn hedge_after(&self, wait_s: f64) {
        self.state.exchanges.borrow_mut()[self.sent[0].number].hedge_s = self.state.now() + wait_s;
    }

    /// Return the nearest server that was not asked yet, unless it is so far away that a second
    /// query to the first server is worth a try.
    fn next_server(&self) -> Option<Rc<NameServer>> {
        let first = &self.sent[0].server;
        let other = self.others(first).into_iter().next();
        let may_repeat = self.sent[0].transport == Transport::Udp
            && first.known_rtt_s().is_some()
            && first.timeouts.get() == 0
            && !first.ignores(self.attempt.kind)
            && !is_busy(first)
            && !self.sent.iter().any(|ask| ask.is_repeat);
        let is_far = |other: &Rc<NameServer>| other.expected_s.get() > 2.0 * first.overdue_s();
        if may_repeat && other.as_ref().is_none_or(is_far) {
            return Some(first.clone());
        }
        other
    }

    /// Return the servers besides *first* that may still join the race, the nearest first.
    fn others(&self, first: &Rc<NameServer>) -> Vec<Rc<NameServer>> {
        let mut others =
            usable_servers(self.servers, self.apex, self.state.now(), self.attempt.kind);
        others
            .retain(|server| server != first && self.sent.iter().all(|ask| ask.server != *server));
        others
    }

    fn overdue_s(&self, ask: &Ask) -> f64 {
        // The round-trip time counts as half the time of a query over a stream.
        let round_trips = if ask.transport == Transport::Udp { 1.0 } else { 2.0 };
        let least_s = if self.attempt.is_forwarder { FORWARDER_OVERDUE_S } else { 0.0 };
        least_s.max(round_trips * ask.server.overdue_s())
    }

    fn until_s(&self) -> f64 {
        self.sent[0].sent_s + self.sent[0].timeout_s
    }

    fn send_extra(&mut self, server: Rc<NameServer>) -> Result<()> {
        let is_repeat = server == self.sent[0].server;
        let timeout_min_s = self.until_s() - self.state.now();
        let attempt = Attempt { timeout_min_s, is_alone: false, ..self.attempt };
        let ask = self.state.make_ask(server, self.question, &attempt, 0);
        self.send(Ask { is_extra: true, is_repeat, ..ask })
    }

    fn send(&mut self, ask: Ask) -> Result<()> {
        self.sent.push(self.state.send(ask)?);
        Ok(())
    }
}

fn is_busy(server: &Rc<NameServer>) -> bool {
    server.in_flight.get() >= IN_FLIGHT_MAX
}
