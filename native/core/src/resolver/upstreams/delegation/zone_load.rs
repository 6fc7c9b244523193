//! Limits the load on the servers of one zone.
//!
//! The reference, `dns_node.resolver.upstreams.zone_load`, explains the rules and constants.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::resolver::upstreams::name_servers::NameServer;

const SILENT_MAX: usize = 100;
const FEWER: usize = 4;
const FAILURES_PER_S: f64 = 280.0;
const FAILURES_MAX: f64 = 60.0;
const FAILING_S: f64 = 1.0;
const CLIENTS_FAILED_MAX: usize = 8;
const FORWARDER_CLIENTS_MAX: usize = 1024;
const PROBE_EVERY_S: f64 = 1.0;

#[derive(Debug, Default)]
struct State {
    outstanding: usize,
    by_client: BTreeMap<Vec<u8>, usize>,
    /// The time since which questions have been outstanding.
    busy_s: f64,
    /// A count of unanswered questions that decays over time, as of `failed_s`.
    failures: f64,
    failed_s: f64,
    answered_s: f64,
    /// For each kind of question, up to `clients_max` clients with a failure since the last answer.
    failed_clients: BTreeMap<u8, BTreeSet<Vec<u8>>>,
    clients_max: usize,
    /// The time of the last probe by a client without failures, and by one with failures.
    probed_s: [f64; 2],
}

impl State {
    fn failures_at(&self, now_s: f64) -> f64 {
        self.failures - (now_s - self.failed_s) * FAILURES_PER_S
    }
}

/// A handle to the load on one zone. Successive delegations of a zone share the state behind it.
#[derive(Clone, Debug)]
pub struct ZoneLoad(RefCell<Rc<RefCell<State>>>);

impl ZoneLoad {
    pub(super) fn new(is_forwarder: bool) -> Self {
        let clients_max = if is_forwarder { FORWARDER_CLIENTS_MAX } else { CLIENTS_FAILED_MAX };
        let state = State { clients_max, probed_s: [-PROBE_EVERY_S; 2], ..State::default() };
        ZoneLoad(RefCell::new(Rc::new(RefCell::new(state))))
    }

    /// Use the state of *other* from now on.
    pub(super) fn share(&self, other: &ZoneLoad) {
        let state = other.0.borrow().clone();
        self.0.replace(state);
    }

    fn with<T>(&self, action: impl FnOnce(&mut State) -> T) -> T {
        action(&mut self.0.borrow().borrow_mut())
    }

    /// Return the number of questions that wait for the servers.
    pub fn outstanding(&self) -> usize {
        self.with(|load| load.outstanding)
    }

    /// Return the time of the last answer.
    pub fn answered_s(&self) -> f64 {
        self.with(|load| load.answered_s)
    }

    /// Return the time of the last failure.
    pub fn failed_s(&self) -> f64 {
        self.with(|load| load.failed_s)
    }

    /// Count a question from *client* as outstanding.
    pub fn begin(&self, now_s: f64, client: &[u8]) {
        self.with(|load| {
            if load.outstanding == 0 {
                load.busy_s = now_s;
            }
            load.outstanding += 1;
            *load.by_client.entry(client.to_vec()).or_default() += 1;
        });
    }

    /// Record that a question of *kind* from *client* has finished.
    pub fn end(&self, client: &[u8], kind: u8, is_answered: bool) {
        self.with(|load| {
            if !is_answered {
                let failed = load.failed_clients.entry(kind).or_default();
                if failed.len() < load.clients_max {
                    failed.insert(client.to_vec());
                }
            }
            let Some(own) = load.by_client.get_mut(client) else { return };
            *own -= 1;
            load.outstanding -= 1;
            if load.outstanding == 0 {
                load.by_client.clear(); // Unlike `remove`, this frees the memory of an idle zone.
            } else if *own == 0 {
                load.by_client.remove(client);
            }
        });
    }

    /// Record that a question of *kind* was answered, possibly with NXDOMAIN.
    pub fn note_answer(&self, now_s: f64, kind: u8) {
        self.with(|load| {
            load.answered_s = now_s;
            load.failed_clients.remove(&kind);
        });
    }

    /// Record that no server answered a question.
    pub fn note_failure(&self, now_s: f64) {
        self.with(|load| {
            load.failures = load.failures_at(now_s).max(0.0) + 1.0;
            load.failed_s = now_s;
        });
    }

    /// Clear the recorded failures.
    pub fn forget_failures(&self) {
        self.with(|load| {
            load.failures = 0.0;
            load.failed_clients.clear();
        });
    }

    /// Whether *client* may ask a question of *kind* although earlier questions went unanswered.
    pub fn may_try(&self, client: &[u8], kind: u8) -> bool {
        self.with(|load| match load.failed_clients.get(&kind) {
            Some(failed) => !failed.contains(client) && failed.len() < CLIENTS_FAILED_MAX,
            None => true,
        })
    }

    /// Return whether a question from *client* may go to servers in backoff, and if so record it.
    pub fn may_probe(&self, client: &[u8], kind: u8, now_s: f64) -> bool {
        self.with(|load| {
            let has_failed = load.failed_clients.get(&kind).is_some_and(|all| all.contains(client));
            let probed_s = &mut load.probed_s[usize::from(has_failed)];
            let is_due = now_s - *probed_s >= PROBE_EVERY_S;
            if is_due {
                *probed_s = now_s;
            }
            is_due
        })
    }

    pub(super) fn is_overloaded(
        &self,
        servers: &[Rc<NameServer>],
        now_s: f64,
        outstanding_max: usize,
        client: &[u8],
    ) -> bool {
        self.with(|load| {
            let keeps_failing = load.failures.min(load.failures_at(now_s)) > FAILURES_MAX
                && now_s - load.answered_s > FAILING_S;
            let own = load.by_client.get(client).copied().unwrap_or(0);
            if keeps_failing || load.outstanding + own >= outstanding_max {
                return true;
            }
            let is_light = (own + 1) * FEWER * load.by_client.len() <= load.outstanding;
            load.outstanding >= SILENT_MAX
                && !is_light
                && servers.iter().all(|server| server.is_silent(load.busy_s, now_s))
        })
    }
}
