//! Cached resolution failures (RFC 9520) and failed refreshes of stale data (RFC 8767).
//!
//! The data of a failure is its list of extended errors, which Python packs and unpacks.

use super::RRsetCache;
use crate::resolver::cache::rrset_entry::{RRsetEntry, State};
use crate::resolver::cache::stale_entries::Search;
use crate::resolver::question::{ancestors, Question};

const FAILURE_TTL_S_MIN: u32 = 1;
const FAILURE_TTL_S_MAX: u32 = 300;

/// Marks a failed refresh in the flag octet of a key. The lowest bit is the CD flag.
const REFRESH: u8 = 2;

impl RRsetCache {
    /// Record that *question* could not be resolved; return whether that was stored.
    pub fn put_failure(
        &mut self,
        question: &Question,
        ttl_s: u32,
        now_s: f64,
        errors: &[u8],
        is_cd: bool,
    ) -> bool {
        let until_s = now_s + f64::from(ttl_s.clamp(FAILURE_TTL_S_MIN, FAILURE_TTL_S_MAX));
        self.store(failure(question, is_cd.into(), errors, until_s), now_s)
    }

    /// Record that the expired data for *question* could not be refreshed.
    pub fn put_refresh_failure(
        &mut self,
        question: &Question,
        now_s: f64,
        errors: &[u8],
        is_cd: bool,
    ) {
        let until_s = now_s + f64::from(self.settings.stale_ttl_s);
        self.store(failure(question, REFRESH | u8::from(is_cd), errors, until_s), now_s);
    }

    /// Return the recent failure to resolve *question*.
    pub fn find_failure(
        &mut self,
        question: &Question,
        now_s: f64,
        is_cd: bool,
    ) -> Option<&RRsetEntry> {
        let slot = self.failure_slot(question, is_cd.into(), now_s)?;
        self.entries[slot].is_used = true;
        Some(&self.entries[slot])
    }

    /// Return the recent failure to refresh *question*, unless servers have answered since.
    pub fn find_refresh_failure(
        &self,
        question: &Question,
        now_s: f64,
        is_cd: bool,
        route: &[u8],
    ) -> Option<&RRsetEntry> {
        let hold = &self.entries[self.failure_slot(question, REFRESH | u8::from(is_cd), now_s)?];
        let stale = self.find_stale(Search::new(&question.qname, question.qtype, now_s, route))?;
        let failed_s = hold.expires_s - f64::from(self.settings.stale_ttl_s);
        (self.entries[stale].learnt_s() <= failed_s).then_some(hold)
    }

    /// Return whether `find_failure`, or `find_refresh_failure` with any route, would find one.
    pub fn has_failure(&self, question: &Question, now_s: f64, is_cd: bool) -> bool {
        let has = |flags: u8| self.failure_slot(question, flags | u8::from(is_cd), now_s).is_some();
        let applies = |route| self.find_refresh_failure(question, now_s, is_cd, route).is_some();
        has(0) || (has(REFRESH) && ancestors(&question.qname).any(applies))
    }

    fn failure_slot(&self, question: &Question, flags: u8, now_s: f64) -> Option<usize> {
        let name = flagged_name(question, flags);
        self.entries.find_if((&name, question.qtype), |entry| now_s < entry.expires_s)
    }
}

fn failure(question: &Question, flags: u8, errors: &[u8], until_s: f64) -> RRsetEntry {
    let name = flagged_name(question, flags);
    RRsetEntry::new((&name, question.qtype), errors, State::FAILURE, 0, until_s)
}

fn flagged_name(question: &Question, flags: u8) -> Vec<u8> {
    [&question.qname[..], &[flags]].concat()
}
