//! The query features that a server supports (`dns_node.resolver.upstreams.capabilities`).

use std::cell::{Cell, RefCell};

use crate::resolver::question::ROOT;

/// The bit for mixed case (0x20) in a set of features.
pub const CASE: u8 = 1;
/// The bit for DNS cookies.
pub const COOKIE: u8 = 2;
/// The bit for EDNS.
pub const EDNS: u8 = 4;

const REMEMBERED_S: f64 = 900.0;
const AFTER_SILENCE_S: f64 = 3600.0;
const SILENT_TRIAL_EVERY_S: f64 = 5.0;
const TICK_S: f64 = 0.001;
const FAILED_TRIALS_MAX: u8 = 8;

/// The features that one server is known to support. For *scope*, see `Delegation::scope`.
#[derive(Debug, Default)]
pub struct Capabilities {
    /// Whether the server has replied to a normal query.
    pub is_heard: Cell<bool>,
    /// Whether the server has replied with EDNS.
    pub has_edns: Cell<bool>,
    without: Cell<u8>,
    until_s: Cell<f64>,
    changed_s: Cell<f64>,
    was_silent: Cell<bool>,
    next_trial_s: Cell<f64>,
    settled_until_s: RefCell<Vec<(Vec<u8>, f64)>>,
    failed_trials: Cell<u8>,
}

impl Capabilities {
    /// Return the features to omit from queries.
    pub fn without(&self, now_s: f64) -> u8 {
        if now_s < self.until_s.get() {
            self.without.get()
        } else {
            0
        }
    }

    /// Omit the features *without* for a while. *was_silent*: the server drops queries with them.
    pub fn remember(&self, without: u8, now_s: f64, was_silent: bool) {
        let was_silent = was_silent || self.was_silent.get() && now_s < self.until_s.get();
        self.was_silent.set(was_silent);
        self.without.set(self.without(now_s) | without);
        self.until_s.set(now_s + if was_silent { AFTER_SILENCE_S } else { REMEMBERED_S });
        self.changed_s.set(now_s.max(self.changed_s.get() + TICK_S));
    }

    /// Use all features again.
    pub fn end_downgrade(&self) {
        self.until_s.set(0.0);
        self.settled_until_s.take();
        self.was_silent.set(false);
        self.changed_s.set(self.changed_s.get() + TICK_S);
    }

    /// Forget everything.
    pub(super) fn clear(&self) {
        self.end_downgrade();
        self.is_heard.take();
        self.has_edns.take();
        self.next_trial_s.take();
        self.failed_trials.take();
    }

    /// Record that the server has answered a normal query for *scope* with records.
    pub fn settle(&self, scope: &[u8], now_s: f64) {
        let is_downgraded = self.without(now_s) != 0;
        let until_s = if is_downgraded { self.until_s.get() } else { now_s + REMEMBERED_S };
        self.settle_until(scope, until_s);
    }

    /// Return the part that other workers get; see `Capabilities.export` in Python.
    pub(super) fn export(&self) -> [f64; 7] {
        let was_silent = u8::from(self.was_silent.get()).into();
        let is_heard = u8::from(self.is_heard.get()).into();
        [
            self.changed_s.get(),
            self.without.get().into(),
            self.until_s.get(),
            was_silent,
            is_heard,
            self.settled_s(b""),
            self.settled_s(ROOT),
        ]
    }

    /// Add the `export` of another worker.
    pub(super) fn merge(&self, exported: [f64; 7]) {
        let [changed_s, without, until_s, was_silent, is_heard, settled_s @ ..] = exported;
        if changed_s > self.changed_s.get() {
            self.changed_s.set(changed_s);
            self.without.set(without as u8);
            self.until_s.set(until_s);
            self.was_silent.set(was_silent != 0.0);
        }
        self.is_heard.set(self.is_heard.get() || is_heard != 0.0 && was_silent == 0.0);
        self.settle_until(b"", settled_s[0]);
        self.settle_until(ROOT, settled_s[1]);
    }

    fn settled_s(&self, scope: &[u8]) -> f64 {
        let settled = self.settled_until_s.borrow();
        settled.iter().find(|(other, _)| other == scope).map_or(0.0, |&(_, until_s)| until_s)
    }

    fn settle_until(&self, scope: &[u8], until_s: f64) {
        if self.settled_s(scope) == until_s {
            return;
        }
        let mut settled = self.settled_until_s.borrow_mut();
        settled.retain(|(other, _)| other != scope);
        settled.reserve_exact(1);
        settled.push((scope.to_vec(), until_s));
    }

    /// Record that a query with fewer features has got no better response.
    pub fn note_failed_trial(&self, scope: &[u8], now_s: f64) {
        self.failed_trials.set((self.failed_trials.get() + 1) % FAILED_TRIALS_MAX);
        if self.failed_trials.get() == 0 {
            self.settle(scope, now_s);
        }
    }

    /// Whether the server has recently answered a normal query for *scope* with records.
    pub fn is_settled(&self, scope: &[u8], now_s: f64) -> bool {
        self.settled_s(scope) > now_s
    }

    /// Whether it is time to test if the server drops normal queries but answers simpler ones.
    pub fn is_silent_trial_due(&self, timeouts: u32, now_s: f64) -> bool {
        self.has_silence_expired(now_s)
            || !self.is_heard.get() && timeouts >= 2 && now_s >= self.next_trial_s.get()
    }

    /// Return `is_silent_trial_due`, and record the start of the trial if it is due.
    pub fn begins_silent_trial(&self, timeouts: u32, now_s: f64) -> bool {
        if !self.is_silent_trial_due(timeouts, now_s) {
            return false;
        }
        if self.has_silence_expired(now_s) {
            self.was_silent.set(false);
            self.is_heard.set(false);
        }
        self.next_trial_s.set(now_s + SILENT_TRIAL_EVERY_S);
        true
    }

    fn has_silence_expired(&self, now_s: f64) -> bool {
        self.was_silent.get() && now_s >= self.until_s.get()
    }
}
