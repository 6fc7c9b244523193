//! Decides which expired entry may be served as a stale answer (RFC 8767). The rules are explained
//! in `dns_node.resolver.cache.stale_entries`.

use crate::resolver::cache::entry_table::EntryTable;
use crate::resolver::cache::rrset_entry::{Key, Kind, RRsetEntry, WHOLE_NAME};
use crate::resolver::question::{ancestors, Credibility};
use crate::rrtypes::{ANY, CNAME, DNAME, DNSKEY, DS, KEY, NSEC, RRSIG};

/// Types for which an alias is not followed.
pub const CNAME_EXEMPT_TYPES: [u16; 7] = [CNAME, KEY, RRSIG, NSEC, DS, DNSKEY, ANY];

/// The parameters of a search in the cache.
#[derive(Clone, Copy, Debug)]
pub struct Search<'a> {
    /// The name.
    pub owner: &'a [u8],
    /// The type.
    pub rrtype: u16,
    /// The current time.
    pub now_s: f64,
    /// The forwarded or stub zone that contains the name; entries above it are ignored.
    pub route: &'a [u8],
    /// Less credible entries are ignored.
    pub credibility_min: Credibility,
    /// Whether stale data is returned if there is nothing fresh.
    pub allows_stale: bool,
}

impl<'a> Search<'a> {
    /// Return a search for fresh data that may be sent to clients.
    pub fn new(owner: &'a [u8], rrtype: u16, now_s: f64, route: &'a [u8]) -> Self {
        let credibility_min = Credibility::Answer;
        Search { owner, rrtype, now_s, route, credibility_min, allows_stale: false }
    }

    /// Return the key of the requested RRset.
    pub fn key(self) -> Key<'a> {
        (self.owner, self.rrtype)
    }

    /// Return the name and its ancestors within the route.
    pub fn names(self) -> impl Iterator<Item = &'a [u8]> {
        ancestors(self.owner).take_while(move |name| name.len() >= self.route.len())
    }

    /// Return the key of an alias at *name*, one of `names`, that would apply.
    pub fn alias_key(self, name: &[u8]) -> Key<'_> {
        (name, if name == self.owner { CNAME } else { DNAME })
    }

    /// Return whether *entry* is fresh and credible enough.
    pub fn accepts(self, entry: &RRsetEntry) -> bool {
        entry.is_fresh(self.now_s) && entry.state.credibility >= self.credibility_min
    }

    /// Return whether *entry* is a CNAME or DNAME to follow rather than the answer itself.
    pub fn is_alias(self, entry: &RRsetEntry) -> bool {
        entry.is(Kind::RRset) && entry.key() != self.key()
    }
}

/// Return the slot of the most recently received entry that applies, which may be a tombstone.
pub fn find_latest(
    entries: &EntryTable,
    search: Search<'_>,
    trusts_unproven_nxdomain: bool,
) -> Option<usize> {
    let follows_aliases = !CNAME_EXEMPT_TYPES.contains(&search.rrtype);
    let others = search.names().flat_map(|name| {
        let is_trusted = name == search.owner || trusts_unproven_nxdomain;
        let is_alias = |entry: &RRsetEntry| follows_aliases && !entry.is(Kind::Negative);
        let denial = entries.find_if((name, WHOLE_NAME), |entry| is_trusted || entry.is_secure());
        denial.into_iter().chain(entries.find_if(search.alias_key(name), is_alias))
    });
    let rank = |slot: usize| (entries[slot].learnt_s(), !entries[slot].is(Kind::Tombstone));
    let candidates = entries.find(search.key()).into_iter().chain(others);
    candidates
        .filter(|&slot| entries[slot].state.credibility >= search.credibility_min)
        .reduce(|latest, slot| if rank(slot) > rank(latest) { slot } else { latest })
}

/// Return the slots of the older entries that *entry* contradicts: any NXDOMAIN at or above its
/// owner that is not more secure, and an expired CNAME at the same name.
pub fn find_superseded(entries: &EntryTable, entry: &RRsetEntry) -> Vec<usize> {
    let (owner, learnt_s, mut slots) = (entry.owner(), entry.learnt_s(), Vec::new());
    if entry.rrtype == WHOLE_NAME || entry.state.credibility < Credibility::Answer {
        return slots;
    }
    if entries.has_nxdomains() {
        let is_weak = |old: &RRsetEntry| {
            old.hides() && (entry.is_secure() || !old.is_secure()) && old.learnt_s() <= learnt_s
        };
        let denial_at = |name| entries.find_if((name, WHOLE_NAME), is_weak);
        slots.extend(ancestors(owner).filter_map(denial_at));
    }
    if !CNAME_EXEMPT_TYPES.contains(&entry.rrtype) {
        let has_expired = |old: &RRsetEntry| old.is(Kind::RRset) && old.expires_s <= learnt_s;
        slots.extend(entries.find_if((owner, CNAME), has_expired));
    }
    slots
}
