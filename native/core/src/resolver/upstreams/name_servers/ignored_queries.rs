//! The kinds of queries that a server drops although it answers others
//! (`dns_node.resolver.upstreams.ignored_queries`).

use std::collections::BTreeMap;

use crate::rrtypes::A;

/// The kind of queries for type A, which every working server answers.
pub const ADDRESS_QUERIES: u8 = query_kind(A, false);
/// The kind of all queries for minimised names.
pub const MINIMISED_NAMES: u8 = 0;
/// Number of consecutive timeouts after which backoff starts.
pub const SILENT_MAX: u32 = 4;

const KINDS: u16 = 61;
const PAUSE_S: f64 = 1.0;
const PAUSE_MAX_S: f64 = 8.0;
const OTHERS_MIN: u32 = 2;

/// Return the group in which the timeouts of a query are counted. Queries for minimised names
/// (*is_partial*) form one group, and the others are grouped by *qtype*.
pub const fn query_kind(qtype: u16, is_partial: bool) -> u8 {
    if is_partial {
        MINIMISED_NAMES
    } else {
        1 + (qtype % KINDS) as u8
    }
}

/// Return the backoff time after *failures* consecutive timeouts.
pub fn pause_s(failures: u32) -> f64 {
    (PAUSE_S * f64::from(1 << failures.saturating_sub(SILENT_MAX).min(8))).min(PAUSE_MAX_S)
}

/// The consecutive timeouts of one kind of query.
#[derive(Debug, Default)]
struct Unanswered {
    failures: u32,
    failed_s: f64,
    until_s: f64,
    /// Whether the server has answered other kinds meanwhile.
    is_certain: bool,
}

/// The kinds of queries that one server has not answered lately.
#[derive(Debug, Default)]
pub struct IgnoredQueries {
    by_kind: BTreeMap<u8, Unanswered>,
    /// The kind that failed first since the last reply.
    first: Option<u8>,
    /// The number of failures of other kinds since then.
    others: u32,
}

impl IgnoredQueries {
    /// Whether the timeouts since the last reply suggest that the server is down.
    pub fn suggest_outage(&self) -> bool {
        matches!(self.first, None | Some(ADDRESS_QUERIES)) || self.others >= OTHERS_MIN
    }

    /// Record that a query sent at *sent_s* got no reply. Return whether the server is known to
    /// drop that *kind*.
    pub fn note_failure(&mut self, kind: u8, now_s: f64, sent_s: f64) -> bool {
        let unanswered = self.by_kind.entry(kind).or_default();
        if sent_s < unanswered.failed_s {
            return unanswered.is_certain; // Concurrent timeouts count only once.
        }
        unanswered.failed_s = now_s;
        unanswered.failures = unanswered.failures.saturating_add(1);
        if unanswered.failures >= SILENT_MAX {
            unanswered.until_s = now_s + pause_s(unanswered.failures);
        }
        if !unanswered.is_certain && *self.first.get_or_insert(kind) != kind {
            self.others = self.others.saturating_add(1);
        }
        unanswered.is_certain
    }

    /// Record a reply to a query of *kind*.
    pub fn note_reply(&mut self, kind: u8) {
        // The timeouts of a server that was down say nothing about any one kind.
        let was_down = self.first.is_some() && self.suggest_outage();
        self.by_kind.retain(|&each, queries| each != kind && (queries.is_certain || !was_down));
        for unanswered in self.by_kind.values_mut() {
            unanswered.is_certain |= unanswered.failures >= SILENT_MAX;
        }
        (self.first, self.others) = (None, 0);
    }

    /// Whether queries of *kind* are in backoff.
    pub fn is_paused(&self, kind: u8, now_s: f64) -> bool {
        self.by_kind.get(&kind).is_some_and(|unanswered| unanswered.until_s > now_s)
    }

    /// Whether the server is known to drop queries of *kind* while answering others.
    pub fn is_dropping(&self, kind: u8) -> bool {
        self.by_kind.get(&kind).is_some_and(|unanswered| unanswered.is_certain)
    }

    /// End the backoff for queries of *kind*.
    pub fn reopen(&mut self, kind: u8) {
        self.by_kind.entry(kind).and_modify(|unanswered| unanswered.until_s = 0.0);
    }
}
