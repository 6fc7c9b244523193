//! Finds RRsets, negative answers and aliases in the cache.

use super::{Cached, Found, RRsetCache};
use crate::name::NAME_OCTETS_MAX;
use crate::resolver::cache::rrset_entry::{Kind, RRsetEntry, WHOLE_NAME};
use crate::resolver::cache::stale_entries::{find_latest, Search, CNAME_EXEMPT_TYPES};
use crate::resolver::question::{LookupResult, OwnedRRset, Question, Security};
use crate::rrtypes::{CNAME, DNAME, DS};

impl RRsetCache {
    /// Return the fresh RRset or negative answer for *owner* and *rrtype*, ignoring aliases.
    pub fn find(
        &mut self,
        owner: &[u8],
        rrtype: u16,
        now_s: f64,
        route: &[u8],
    ) -> Option<LookupResult> {
        let found = self.find_entry(Search::new(owner, rrtype, now_s, route))?;
        self.entries[found.slot].unpack(found.ttl_s)
    }

    /// Return the fresh result for *question*, which may be an alias (`lookup_result.from_cache`).
    /// Return None in place of YXDOMAIN.
    pub fn look_up(
        &mut self,
        question: &Question,
        now_s: f64,
        needs_validated: bool,
        route: &[u8],
    ) -> Option<LookupResult> {
        let search = Search::new(&question.qname, question.qtype, now_s, route);
        let found = self.find_entry_or_alias(search, needs_validated)?;
        self.to_result(search, found)
    }

    /// Return what is cached for *question* (`stale_answers.find_cached`). Unless this worker has
    /// a result with time to live, the other workers may have a newer one.
    pub fn find_cached(
        &mut self,
        question: &Question,
        now_s: f64,
        needs_validated: bool,
        route: &[u8],
    ) -> Cached {
        let fresh = Search::new(&question.qname, question.qtype, now_s, route);
        let search = Search { allows_stale: true, ..fresh };
        let mut found = self.find_entry_or_alias(search, needs_validated);
        if self.shared.is_some() && found.is_none_or(|found| found.is_stale || found.is_due) {
            if self.read_answers(question, now_s) {
                found = self.find_entry_or_alias(search, needs_validated);
            }
            if found.is_none_or(|found| found.is_stale)
                && self.read_others(question, found.is_some(), now_s)
            {
                found = self.find_entry_or_alias(search, needs_validated);
            }
        }
        match found {
            None => Cached::Missing,
            Some(found) if found.is_stale => Cached::Stale,
            Some(found) if found.is_due => {
                self.to_result(search, found).map_or(Cached::Stale, Cached::Due)
            }
            Some(found) => self.to_result(search, found).map_or(Cached::Stale, Cached::Fresh),
        }
    }

    /// Return whether any worker has a fresh NODATA for *owner* and *rrtype*, however credible.
    pub fn has_no_data(&mut self, owner: &[u8], rrtype: u16, now_s: f64) -> bool {
        self.copy_shared((owner, rrtype), now_s);
        let is_no_data = |entry: &RRsetEntry| entry.is(Kind::Negative) && entry.is_fresh(now_s);
        self.entries
            .find_if((owner, rrtype), is_no_data)
            .map(|slot| self.use_fresh(slot, now_s))
            .is_some()
    }

    /// Return the RRset or negative answer, which may be an NXDOMAIN for an ancestor.
    pub fn find_entry(&mut self, search: Search<'_>) -> Option<Found> {
        let own = self.entries.find(search.key());
        let fresh = own.filter(|&slot| {
            search.accepts(&self.entries[slot]) && !self.is_hidden(slot, search.now_s)
        });
        if let Some(slot) = fresh.or_else(|| self.find_nxdomain(search)) {
            self.hits += 1;
            return Some(self.use_fresh(slot, search.now_s));
        }
        self.misses += 1;
        if !search.allows_stale || (own.is_none() && !self.entries.has_nxdomains()) {
            return None;
        }
        let slot = self.find_stale(search).filter(|&slot| !search.is_alias(&self.entries[slot]))?;
        Some(self.use_stale(slot))
    }

    /// Return the CNAME of the name, or else the closest DNAME above it. A stale alias is returned
    /// only if there is no newer entry for the name and type.
    pub fn find_alias(&mut self, search: Search<'_>) -> Option<Found> {
        let (mut has_expired, mut fresh) = (false, None);
        let names_max = if self.entries.has_dnames() { usize::MAX } else { 1 };
        for name in search.names().take(names_max) {
            let alias = self.entries.find_if(search.alias_key(name), |entry| entry.is(Kind::RRset));
            let Some(slot) = alias else { continue };
            if search.accepts(&self.entries[slot]) {
                fresh = Some(self.use_fresh(slot, search.now_s));
                break;
            }
            has_expired |= search.now_s >= self.entries[slot].expires_s;
        }
        if !(search.allows_stale && has_expired) {
            return fresh;
        }
        let stale = self.find_stale(search).filter(|&slot| search.is_alias(&self.entries[slot]));
        stale.map(|slot| self.use_stale(slot)).or(fresh)
    }

    /// Return the slot of the latest entry that applies, if it may be served as stale.
    pub(super) fn find_stale(&self, search: Search<'_>) -> Option<usize> {
        let slot = find_latest(&self.entries, search, self.trusts_unproven_nxdomain)?;
        let (entry, window_s) = (&self.entries[slot], 0.0..f64::from(self.settings.stale_max_s));
        let is_stale = window_s.contains(&(search.now_s - entry.expires_s));
        (is_stale && !entry.is(Kind::Tombstone)).then_some(slot)
    }

    fn find_entry_or_alias(&mut self, search: Search<'_>, needs_validated: bool) -> Option<Found> {
        let found = self.find_entry(search).filter(|found| {
            // An unproven NXDOMAIN may be from the child zone, which has no authority over its DS.
            let entry = &self.entries[found.slot];
            search.rrtype != DS || !entry.hides() || entry.is_secure()
        });
        let usable = found.filter(|found| self.may_use(found, needs_validated));
        let is_fresh = usable.is_some_and(|found| !found.is_stale);
        if is_fresh || CNAME_EXEMPT_TYPES.contains(&search.rrtype) {
            return usable;
        }
        let alias = self.find_alias(search).filter(|alias| self.may_use(alias, needs_validated));
        alias.filter(|alias| found.is_none() || !alias.is_stale).or(usable)
    }

    fn may_use(&self, found: &Found, needs_validated: bool) -> bool {
        !needs_validated || self.entries[found.slot].state.security != Security::Indeterminate
    }

    /// Return whether a fresh NXDOMAIN that is at least as secure overrides the entry in *slot*.
    fn is_hidden(&self, slot: usize, now_s: f64) -> bool {
        let entry = &self.entries[slot];
        let overrides = |denial: &RRsetEntry| {
            denial.hides() && denial.is_fresh(now_s) && (denial.is_secure() || !entry.is_secure())
        };
        self.entries.has_nxdomains()
            && entry.rrtype != WHOLE_NAME
            && self.entries.get((entry.owner(), WHOLE_NAME)).is_some_and(overrides)
    }

    fn find_nxdomain(&self, search: Search<'_>) -> Option<usize> {
        if !self.entries.has_nxdomains() {
            return None;
        }
        search.names().find_map(|name| {
            let is_trusted = name == search.owner || self.trusts_unproven_nxdomain;
            self.entries.find_if((name, WHOLE_NAME), |entry| {
                search.accepts(entry) && (is_trusted || entry.is_secure())
            })
        })
    }

    fn use_fresh(&mut self, slot: usize, now_s: f64) -> Found {
        let entry = &mut self.entries[slot];
        let ttl_s = entry.ttl_s.min((entry.expires_s - now_s).ceil() as u32);
        let share_s = u64::from(entry.ttl_s) * u64::from(self.prefetch_percent) / 100;
        // The TTL of a cached reply is rounded, so its prefetch may come a second earlier.
        let is_due = u64::from(ttl_s) <= share_s + 1;
        entry.is_used = true;
        Found { slot, ttl_s, is_stale: false, is_due }
    }

    fn use_stale(&mut self, slot: usize) -> Found {
        self.entries[slot].is_used = true;
        Found { slot, ttl_s: self.settings.stale_ttl_s, is_stale: true, is_due: false }
    }

    /// Decode a hit, and add the target of an alias. Return None if the target is too long.
    fn to_result(&self, search: Search<'_>, found: Found) -> Option<LookupResult> {
        let entry = &self.entries[found.slot];
        let mut result = entry.unpack(found.ttl_s)?;
        if search.is_alias(entry) {
            if entry.rrtype == DNAME {
                result.answer.push(synthesize_cname(search.owner, result.answer.first()?)?);
            }
            result.target = result.answer.last()?.rdatas.first().cloned();
        }
        Some(result)
    }
}

/// Return the CNAME that *dname* implies for *qname*, or None if its target would be too long.
fn synthesize_cname(qname: &[u8], dname: &OwnedRRset) -> Option<OwnedRRset> {
    let prefix = qname.strip_suffix(&dname.owner[..])?;
    let substitute = |suffix: &Vec<u8>| [prefix, suffix].concat();
    let target = substitute(dname.rdatas.first()?);
    (target.len() <= NAME_OCTETS_MAX).then(|| OwnedRRset {
        owner: qname.to_vec(),
        rrtype: CNAME,
        ttl_s: dname.ttl_s,
        rdatas: vec![target],
        signatures: Vec::new(),
        spelled_rdatas: dname.spelled_rdatas.iter().take(1).map(substitute).collect(),
        security: dname.security,
    })
}
