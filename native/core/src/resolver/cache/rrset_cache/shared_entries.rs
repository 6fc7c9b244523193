//! The entries of the RRset cache in the memory that workers share
//! (`dns_node.resolver.cache.shared_entries`).

use super::RRsetCache;
use crate::resolver::cache::rrset_entry::{Key, Kind, RRsetEntry, State, WHOLE_NAME};
use crate::resolver::question::{ancestors, Question, ROOT};
use crate::rrtypes::{A, AAAA, CNAME, DNAME};

const FAILURE_S_MAX: f64 = 300.0;

impl RRsetCache {
    /// Copy the entries under *keys* that are newer in the shared table. Return whether the cache
    /// changed; the caller then repeats its search, so the last miss does not count.
    pub fn read_shared<'k>(&mut self, keys: impl IntoIterator<Item = Key<'k>>, now_s: f64) -> bool {
        let has_changed = keys.into_iter().filter(|&key| self.copy_shared(key, now_s)).count() > 0;
        self.misses = self.misses.saturating_sub(has_changed.into());
        has_changed
    }

    pub(super) fn copy_shared(&mut self, key: Key<'_>, now_s: f64) -> bool {
        let Some(entry) = self.find_shared(key, now_s) else { return false };
        let learnt_s = entry.learnt_s();
        self.entries.get(key).is_none_or(|own| own.learnt_s() < learnt_s)
            && self.store_copy(entry, learnt_s)
    }

    /// Read the shared entries that usually answer *question*; return whether the cache changed.
    pub(super) fn read_answers(&mut self, question: &Question, now_s: f64) -> bool {
        let types = [WHOLE_NAME, CNAME, question.qtype];
        self.read_shared(types.map(|rrtype| (&question.qname[..], rrtype)), now_s)
    }

    /// Read the shared entries that matter if those of `read_answers` give no fresh answer.
    pub(super) fn read_others(&mut self, question: &Question, has_stale: bool, now_s: f64) -> bool {
        let qname = &question.qname[..];
        let above = ancestors(qname).skip(1).filter(|name| *name != ROOT);
        let mut keys: Vec<_> = above.flat_map(|name| [(name, WHOLE_NAME), (name, DNAME)]).collect();
        // Failures, and failures to refresh.
        let flags = if has_stale { 0..4 } else { 0..2 };
        let flagged: Vec<_> = flags.map(|flags| [qname, &[flags]].concat()).collect();
        keys.extend(flagged.iter().map(|name| (&name[..], question.qtype)));
        if has_stale {
            // An address shows that the name exists and is not an alias.
            keys.extend([(qname, A), (qname, AAAA)]);
        }
        self.read_shared(keys, now_s)
    }

    /// Write *entry* to the shared table, unless that has a newer one, or a stronger one that is fresh.
    pub(super) fn publish(&self, entry: &RRsetEntry, now_s: f64) {
        let Some(shared) = &self.shared else { return };
        let is_better = |old: RRsetEntry| {
            old.learnt_s() > entry.learnt_s()
                || now_s < old.expires_s && old.strength() > entry.strength()
        };
        if !self.find_shared(entry.key(), now_s).is_some_and(is_better) {
            let (expires_s, ttl_s) = (entry.expires_s.to_le_bytes(), entry.ttl_s.to_le_bytes());
            let value = [&expires_s[..], &ttl_s, &[entry.state.to_bits()], entry.packed()].concat();
            shared.put(entry.key().0, &entry.rrtype.to_be_bytes(), &value);
        }
    }

    /// Return the entry under *key*, unless it was written before the clock was set back.
    fn find_shared(&self, key: Key<'_>, now_s: f64) -> Option<RRsetEntry> {
        let value = self.shared.as_ref()?.get(key.0, &key.1.to_be_bytes())?;
        let (expires_s, rest) = value.split_first_chunk()?;
        let (ttl_s, rest) = rest.split_first_chunk()?;
        let (state, packed) = rest.split_first()?;
        let (ttl_s, expires_s) = (u32::from_le_bytes(*ttl_s), f64::from_le_bytes(*expires_s));
        let entry = RRsetEntry::new(key, packed, State::from_bits(*state)?, ttl_s, expires_s);
        let ahead_s = if entry.is(Kind::Failure) { FAILURE_S_MAX } else { 0.0 };
        (entry.learnt_s() <= now_s + ahead_s + 1.0).then_some(entry)
    }
}
