//! Decides between rules that have a rank or conditions (`dns_node.resolver.policy.filters`).

use std::cmp::Reverse;

use serde::de::IgnoredAny;
use serde::Deserialize;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::policy::rpz_rules::{Action, ActionKind, RRset};
use crate::resolver::policy::rpz_table::labels;
use crate::rrtypes::CNAME;

const TTL_S: u32 = 300;
const NODATA: Action = Action { kind: ActionKind::NoData, ttl_s: TTL_S, rrsets: Vec::new() };
const RANK_PLAIN: u8 = 1;
const RANK_EXCEPTION: u8 = 2;

/// A query, as filters see it. With `is_alias`, the name is the target of a CNAME.
#[derive(Clone, Copy)]
pub struct Query<'q> {
    pub name: &'q [u8],
    pub qtype: u16,
    pub is_alias: bool,
}

/// A condition: no excluded value must match, and one included value, if there are any.
#[derive(Deserialize)]
struct Choice {
    included: Vec<String>,
    excluded: Vec<String>,
}

impl Choice {
    fn is_empty(&self) -> bool {
        self.included.is_empty() && self.excluded.is_empty()
    }

    fn admits(&self, rrtype: u16) -> bool {
        let has = |texts: &[String]| texts.iter().any(|text| text.parse() == Ok(rrtype));
        !has(&self.excluded) && (self.included.is_empty() || has(&self.included))
    }
}

/// The action and the conditions of one line of a list, with the fields in Python's order.
#[derive(Deserialize)]
pub struct Filter {
    _line: IgnoredAny,
    action: Action,
    rank: u8,
    types: Choice,
    sees_aliases: bool,
    clients: Choice,
    views: Choice,
    spared: Vec<String>,
    rewrite: Option<String>,
    _is_inverted: bool,
}

impl Filter {
    /// Return whether the filter applies to some clients only.
    pub fn is_personal(&self) -> bool {
        !self.clients.is_empty() || !self.views.is_empty()
    }

    /// Return whether the filter is for some record types only. Sparing aliases does not count.
    fn depends_on_type(&self) -> bool {
        match (&self.types.included[..], &self.types.excluded[..]) {
            ([], []) => false,
            ([], [only]) => only.parse() != Ok(CNAME),
            _ => true,
        }
    }

    /// Return whether the conditions hold for *query*. Falls back if that depends on the client.
    fn applies(&self, query: Query<'_>) -> Result<bool> {
        let qtype = if query.is_alias && self.sees_aliases { CNAME } else { query.qtype };
        if !self.types.admits(qtype) || is_among(query.name, &self.spared)? {
            return Ok(false);
        }
        (!self.is_personal()).then_some(true).ok_or(Fallback::Policy)
    }

    /// Return whether this exception lifts the *rewrite*.
    fn lifts(&self, rewrite: &Filter) -> bool {
        self.rank > rewrite.rank
            && (self.rewrite.as_deref() == Some("") || self.rewrite == rewrite.rewrite)
    }
}

/// Return whether *name* is at or below one of *domains*. `shop.*` stands for `shop.com`,
/// `shop.co.uk` and the like. Falls back for a name whose text may need escapes.
fn is_among(name: &[u8], domains: &[String]) -> Result<bool> {
    if domains.is_empty() {
        return Ok(false);
    }
    let labels = labels(name);
    let is_word = |octet: &u8| octet.is_ascii_alphanumeric() || *octet == b'_';
    if !labels.iter().copied().flatten().all(|octet| is_word(octet) || *octet == b'-') {
        return Err(Fallback::Policy);
    }
    let stem = match &labels[..] {
        [stem @ .., b"co" | b"com" | b"net" | b"org", [a, b]] if is_word(a) && is_word(b) => stem,
        [stem @ .., _] => stem,
        [] => return Err(Fallback::Policy),
    };
    Ok(domains.iter().any(|domain| {
        match &domain.split('.').map(str::as_bytes).collect::<Vec<_>>()[..] {
            [start @ .., b"*"] => stem.ends_with(start),
            whole => labels.ends_with(whole),
        }
    }))
}

/// Return the action that decides *query*: that of one of the *filters* for its name, or of the
/// *standard* rule for it. Rewrites come first, then the highest rank.
pub fn choose_rule(
    filters: &[Filter],
    query: Query<'_>,
    standard: Option<Action>,
) -> Result<Option<Action>> {
    let (mut rewrites, mut others) = (Vec::new(), Vec::new());
    for filter in filters {
        if filter.applies(query)? {
            if filter.rewrite.is_some() { &mut rewrites } else { &mut others }.push(filter);
        }
    }
    let best = others.into_iter().min_by_key(|filter| Reverse(filter.rank));
    let best = best.filter(|best| best.rank > standard.as_ref().map_or(0, rank_of));
    let found = choose_rewrite(&rewrites, query.name)
        .or_else(|| best.map(|best| best.action.clone()))
        .or(standard);
    Ok(found.map(|action| match action.kind {
        // NXDOMAIN would deny the other types too (RFC 8020).
        ActionKind::NxDomain if filters.iter().any(Filter::depends_on_type) => NODATA,
        _ => action,
    }))
}

fn rank_of(action: &Action) -> u8 {
    match action.kind {
        ActionKind::Passthru => RANK_EXCEPTION,
        _ => RANK_PLAIN,
    }
}

/// Return the action that the `$dnsrewrite` *filters* add up to: an alias, else a block, else the
/// records of all of them.
fn choose_rewrite(filters: &[&Filter], name: &[u8]) -> Option<Action> {
    let (exceptions, mut rewrites): (Vec<&Filter>, Vec<&Filter>) =
        filters.iter().partition(|filter| filter.action.kind == ActionKind::Passthru);
    rewrites.retain(|rewrite| !exceptions.iter().any(|exception| exception.lifts(rewrite)));
    let actions = || rewrites.iter().map(|filter| &filter.action);
    for action in actions() {
        if let Some(alias) = action.rrsets.first().filter(|rrset| rrset.rrtype == CNAME) {
            return (alias.rdatas.first()? != name).then(|| action.clone());
        }
    }
    if let Some(block) = actions().find(|action| action.kind == ActionKind::NxDomain) {
        return Some(block.clone());
    }
    let rrsets = merge(actions().flat_map(|action| &action.rrsets));
    let kind = if rrsets.is_empty() { ActionKind::NoData } else { ActionKind::Data };
    (!rewrites.is_empty()).then_some(Action { kind, ttl_s: TTL_S, rrsets })
}

/// Return one RRset for each type in *rrsets*, with the records in their order.
fn merge<'r>(rrsets: impl Iterator<Item = &'r RRset>) -> Vec<RRset> {
    let mut merged: Vec<RRset> = Vec::new();
    for rrset in rrsets {
        for rdata in &rrset.rdatas {
            match merged.iter_mut().find(|known| known.rrtype == rrset.rrtype) {
                Some(known) if known.rdatas.contains(rdata) => {}
                Some(known) => known.rdatas.push(rdata.clone()),
                None => merged.push(RRset::new(rrset.rrtype, TTL_S, vec![rdata.clone()])),
            }
        }
    }
    merged
}
