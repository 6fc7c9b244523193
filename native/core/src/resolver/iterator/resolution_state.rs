//! The state that the steps of one resolution share.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::ops::Range;
use std::rc::Rc;
use std::task::Poll;

use crate::resolver::budget::Budget;
use crate::resolver::fallback::Result;
use crate::resolver::iterator::exchange::{Exchange, Reply, Role};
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

/// The reason for a resolution.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// A client waits for it.
    Client,
    /// It ignores the cached answer to the question itself.
    Refresh,
    /// It ignores the cached parts of the alias chain that are about to expire.
    Prefetch,
}

/// The state of resolving one client question.
pub struct ResolutionState {
    /// The resolver.
    pub resolver: Rc<Resolver>,
    /// The work done so far.
    pub budget: Budget,
    /// The time of the client's query.
    pub began_s: f64,
    /// The generation of the caches in which the resolution began.
    pub generation: u32,
    /// The current time.
    pub now_s: Cell<f64>,
    /// The actions that the caller has not taken yet.
    pub actions: RefCell<Vec<Action>>,
    /// All queries, indexed by their number.
    pub exchanges: RefCell<Vec<Exchange>>,
    /// The stack of address and key lookups, used to detect loops. A fallback leaves it as it is.
    pub in_progress: RefCell<Vec<Question>>,
    /// The reason for the resolution.
    pub purpose: Purpose,
    /// Whether a cache entry was used that is about to expire.
    pub has_due: Cell<bool>,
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
    /// The name of the alias chain that servers are being asked about.
    pub(super) sought: RefCell<Name>,
    is_hedge_due: Cell<bool>,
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
        purpose: Purpose,
    ) -> Self {
        let generation = resolver.cache.borrow().entries().invalidations.latest();
        ResolutionState {
            generation,
            budget: Budget::new(resolver.settings.limits),
            resolver,
            began_s,
            now_s: Cell::new(began_s),
            actions: RefCell::default(),
            exchanges: RefCell::default(),
            in_progress: RefCell::default(),
            purpose,
            has_due: Cell::default(),
            is_hedge_due: Cell::default(),
            sought: RefCell::default(),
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

    /// Return whether nothing has been invalidated since the resolution began.
    pub fn is_current(&self) -> bool {
        self.generation == self.resolver.cache.borrow().entries().invalidations.latest()
    }

    /// Store the reply to the query *number*; return whether it was awaited.
    pub fn feed(&self, number: usize, octets: Vec<u8>, rtt_s: f64, now_s: f64) -> bool {
        let mut exchanges = self.exchanges.borrow_mut();
        let Some(exchange) = exchanges.get_mut(number).filter(|each| each.is_outstanding) else {
            return false;
        };
        exchange.reply = Some(Rc::new(Reply { octets, rtt_s, is_counted: Cell::new(false) }));
        exchange.close();
        if exchange.role == Role::Measuring {
            exchange.measure(now_s);
        }
        exchange.role == Role::Awaited
    }

    /// End the failed query *number*. Return False if a step waits for it, so that the resolution
    /// must fall back. *is_fault*: the failure counts against the server.
    pub fn fail_in_background(&self, number: usize, is_fault: bool, now_s: f64) -> bool {
        let mut exchanges = self.exchanges.borrow_mut();
        let Some(exchange) = exchanges.get_mut(number) else { return true };
        if exchange.role != Role::Awaited {
            exchange.fail(is_fault, now_s);
        }
        !exchange.is_outstanding
    }

    /// Return the time of the next hedge, at which the caller must call `wake`; infinite for none.
    pub fn hedge_s(&self) -> f64 {
        let exchanges = self.exchanges.borrow();
        let awaited =
            exchanges.iter().filter(|each| each.is_outstanding && each.role == Role::Awaited);
        awaited.map(|each| each.hedge_s).fold(f64::INFINITY, f64::min)
    }

    /// Return whether a hedge is due. If so, it is sent when the resolution advances.
    pub fn wake(&self, now_s: f64) -> bool {
        self.is_hedge_due.set(now_s >= self.hedge_s());
        self.is_hedge_due.get()
    }

    /// Return the time at which Python has to take over, because it runs the timers for stale
    /// answers (RFC 8767) and for giving up.
    pub fn deadline_s(&self) -> f64 {
        let client_timeout_s = self.resolver.settings.cache.stale_client_timeout_s;
        let share = if self.has_stale.get() { 0.5 } else { 1.0 };
        self.began_s + self.resolver.strategy_s.min(share * client_timeout_s)
    }

    /// Return the number of the outstanding query that times out first, and the time of that.
    pub fn next_timeout(&self) -> Option<(usize, f64)> {
        let exchanges = self.exchanges.borrow();
        let outstanding = exchanges.iter().filter(|each| each.is_outstanding);
        let timeouts = outstanding.map(|each| (each.ask.number, each.until_s()));
        timeouts.min_by(|one, other| one.1.total_cmp(&other.1))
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
        for exchange in &mut self.exchanges.borrow_mut()[start.queries..] {
            exchange.reply.take_if(|_| exchange.role == Role::Awaited);
        }
    }

    pub(super) fn send(&self, ask: Ask) -> Result<Rc<Ask>> {
        self.budget.queries.charge(1)?;
        let ask = Rc::new(Ask { number: self.next_number(), ..ask });
        self.actions.borrow_mut().push(Action::Ask(ask.clone()));
        self.exchanges.borrow_mut().push(Exchange::new(ask.clone()));
        Ok(ask)
    }

    /// Wait for a reply to one of *asks*. Return None if a hedge is due first.
    pub(super) async fn first_reply(&self, asks: &[Rc<Ask>]) -> Option<(Rc<Ask>, Rc<Reply>)> {
        let replied =
            |ask: &Rc<Ask>| Some((ask.clone(), self.exchanges.borrow()[ask.number].reply.clone()?));
        poll_fn(|_| match (asks.iter().find_map(replied), self.is_hedge_due.take()) {
            (None, false) => Poll::Pending,
            (found, _) => Poll::Ready(found),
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
    pub async fn require_external(&self, name: &[u8]) {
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
