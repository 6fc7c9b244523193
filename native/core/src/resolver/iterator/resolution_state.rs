//! The state that the steps of one resolution share.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::ops::Range;
use std::rc::Rc;
use std::task::Poll;

use crate::resolver::budget::Budget;
use crate::resolver::fallback::Result;
use crate::resolver::iterator::progress::{Checkpoint, Progress};
use crate::resolver::iterator::resolver::Resolver;
use crate::resolver::question::{ExtendedError, Name, Question};
use crate::resolver::upstreams::datagrams::Ask;
use crate::resolver::upstreams::name_servers::NameServer;

/// A request from a resolution to the code that does its I/O.
pub enum Action {
    /// Send a query, and pass its reply to `ResolutionState::feed`.
    Ask(Rc<Ask>),
    /// Cancel the query with this number.
    Forget(usize),
}

/// The reply to a query.
pub struct Reply {
    /// The message.
    pub octets: Vec<u8>,
    /// The round-trip time.
    pub rtt_s: f64,
    /// Whether the reply has passed the cookie check, and is in the budget and server statistics.
    pub is_counted: Cell<bool>,
}

/// A query and its reply. After a fallback, Python replays it instead of asking again.
pub struct Exchange {
    /// The query.
    pub ask: Rc<Ask>,
    /// The reply; None if the query is outstanding or cancelled, or its step is finished.
    pub reply: Option<Rc<Reply>>,
    /// Whether the reply is still awaited.
    pub is_outstanding: bool,
}

impl Exchange {
    /// Stop waiting for the reply; return whether it was awaited.
    fn close(&mut self) -> bool {
        let in_flight = &self.ask.server.in_flight;
        in_flight.set(in_flight.get() - i64::from(self.is_outstanding));
        std::mem::take(&mut self.is_outstanding)
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        self.close();
    }
}

/// The state of resolving one client question.
pub struct ResolutionState {
    /// The resolver.
    pub resolver: Rc<Resolver>,
    /// The work done so far.
    pub budget: Budget,
    /// The time of the client's query.
    pub began_s: f64,
    /// The current time.
    pub now_s: Cell<f64>,
    /// The actions that the caller has not taken yet.
    pub actions: RefCell<Vec<Action>>,
    /// All queries, indexed by their number.
    pub exchanges: RefCell<Vec<Exchange>>,
    /// The stack of address and key lookups, used to detect loops. A fallback leaves it as it is.
    pub in_progress: RefCell<Vec<Question>>,
    /// Whether to ignore the cached answer to the question itself (prefetch).
    pub is_refresh: bool,
    /// The client's netblock; empty for this node's own lookups.
    pub client: Vec<u8>,
    /// Whether a question was resolved, rather than answered by the policy alone.
    pub has_outcome: Cell<bool>,
    /// The server that gave the last answer about the client's name or its aliases.
    pub upstream: Cell<Option<Rc<NameServer>>>,
    /// The extended errors for the outcome.
    pub errors: RefCell<Vec<ExtendedError>>,
    /// The point at which Python continues after a fallback.
    pub progress: RefCell<Progress>,
    pub(super) is_cd: bool,
    /// Whether the cache holds expired data for a name that was queried.
    pub(super) has_stale: Cell<bool>,
    /// The name that the caller has to look up in our own zones before the next step.
    pub(super) name_to_check: Cell<Option<Name>>,
}

impl ResolutionState {
    /// Return the state for a question that *client* asked at *began_s*.
    pub fn new(
        resolver: Rc<Resolver>,
        began_s: f64,
        client: &[u8],
        is_cd: bool,
        is_refresh: bool,
    ) -> Self {
        ResolutionState {
            budget: Budget::new(resolver.settings.limits),
            resolver,
            began_s,
            now_s: Cell::new(began_s),
            actions: RefCell::default(),
            exchanges: RefCell::default(),
            in_progress: RefCell::default(),
            is_refresh,
            client: client.to_vec(),
            has_outcome: Cell::default(),
            upstream: Cell::default(),
            is_cd,
            errors: RefCell::default(),
            progress: RefCell::default(),
            has_stale: Cell::default(),
            name_to_check: Cell::default(),
        }
    }

    /// Store the reply to the query *number*; return whether it was awaited.
    pub fn feed(&self, number: usize, octets: Vec<u8>, rtt_s: f64) -> bool {
        let mut exchanges = self.exchanges.borrow_mut();
        let Some(exchange) = exchanges.get_mut(number).filter(|each| each.is_outstanding) else {
            return false;
        };
        exchange.reply = Some(Rc::new(Reply { octets, rtt_s, is_counted: Cell::new(false) }));
        exchange.close()
    }

    /// Return the time at which Python has to take over, because it runs the timers for stale
    /// answers (RFC 8767) and for giving up.
    pub fn deadline_s(&self) -> f64 {
        let client_timeout_s = self.resolver.settings.cache.stale_client_timeout_s;
        let share = if self.has_stale.get() { 0.5 } else { 1.0 };
        self.began_s + self.resolver.strategy_s.min(share * client_timeout_s)
    }

    /// Return whether the deadline, or the timeout of an outstanding query, has passed.
    pub fn is_overdue(&self, now_s: f64) -> bool {
        let has_timed_out =
            |each: &Exchange| each.is_outstanding && now_s >= each.ask.sent_s + each.ask.timeout_s;
        now_s >= self.deadline_s() || self.exchanges.borrow().iter().any(has_timed_out)
    }

    pub(super) fn now(&self) -> f64 {
        self.now_s.get()
    }

    pub(super) fn validates(&self) -> bool {
        self.resolver.validator.is_some() && !self.is_cd
    }

    pub(super) fn next_number(&self) -> usize {
        self.exchanges.borrow().len()
    }

    pub(super) fn checkpoint(&self) -> Checkpoint {
        Checkpoint { queries: self.next_number(), descents: self.progress.borrow().descents.len() }
    }

    /// Drop the replies and descents of the step that began at *start*. Python will not repeat the
    /// step, and must not mistake its replies for those to a retry.
    pub(super) fn finish_step(&self, start: Checkpoint) {
        self.progress.borrow_mut().descents.truncate(start.descents);
        self.exchanges.borrow_mut()[start.queries..].iter_mut().for_each(|each| each.reply = None);
    }

    pub(super) fn send(&self, ask: Ask) -> Result<()> {
        self.budget.queries.charge(1)?;
        ask.server.asked.set(ask.server.asked.get() + 1);
        ask.server.in_flight.set(ask.server.in_flight.get() + 1);
        let ask = Rc::new(ask);
        self.actions.borrow_mut().push(Action::Ask(ask.clone()));
        self.exchanges.borrow_mut().push(Exchange { ask, reply: None, is_outstanding: true });
        Ok(())
    }

    /// Wait for a reply to one of the queries with these *numbers*.
    pub(super) async fn first_reply(&self, numbers: Range<usize>) -> (Rc<Ask>, Rc<Reply>) {
        let replied = |each: &Exchange| Some((each.ask.clone(), each.reply.clone()?));
        poll_fn(|_| {
            let found = self.exchanges.borrow()[numbers.clone()].iter().find_map(replied);
            found.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// Cancel the queries with these *numbers* that are still outstanding.
    pub(super) fn forget(&self, numbers: Range<usize>) {
        for number in numbers {
            if self.exchanges.borrow_mut()[number].close() {
                self.actions.borrow_mut().push(Action::Forget(number));
            }
        }
    }

    /// Continue only if *name* is outside our own zones. Otherwise the resolution falls back.
    pub(super) async fn require_external(&self, name: &[u8]) {
        let mut name = Some(name.to_vec());
        poll_fn(|_| match name.take() {
            None => Poll::Ready(()),
            name => {
                self.name_to_check.set(name);
                Poll::Pending
            }
        })
        .await;
    }

    /// Add an extended error to the outcome; the first one of each code counts.
    pub(super) fn explain(&self, error: ExtendedError) {
        let mut errors = self.errors.borrow_mut();
        if errors.iter().all(|known| known.code != error.code) {
            errors.push(error);
        }
    }
}
