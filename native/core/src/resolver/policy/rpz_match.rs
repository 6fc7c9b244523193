//! Finds the rule of one policy zone for a name or address (`dns_node.resolver.policy.rpz_match`).

use std::cmp::Reverse;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::Deserialize;

use crate::resolver::fallback::Result;
use crate::resolver::policy::filters::{choose_rule, Filter, Query};
use crate::resolver::policy::network::masked;
use crate::resolver::policy::rpz_rules::{trigger, Action, ActionKind, RRset, WILDCARD};
use crate::resolver::policy::rpz_table::Table;
use crate::resolver::question::{ancestors, Name};

/// The settings of a policy zone.
#[derive(Deserialize)]
pub struct ZoneSettings {
    pub apex: Name,
    /// Replaces the actions of the rules.
    pub r#override: Option<Action>,
    /// If false, matches are only counted.
    pub is_applied: bool,
    pub ttl_max_s: u32,
    /// Given in place of NXDOMAIN.
    #[serde(default)]
    pub blocked_answer: Option<BlockedAnswer>,
    /// Whether the rules for names ignore the targets of aliases.
    #[serde(default)]
    pub is_question_only: bool,
    /// Whether an exception leaves the zones of higher layers in force.
    #[serde(default)]
    pub keeps_higher_layers: bool,
    /// The layer of the zone in this policy: everybody (0), the view, or the device.
    #[serde(default)]
    pub layer: u8,
    /// The extended error of answers with a rule's own data.
    pub data_error: u16,
}

/// The answer for a blocked name: the RRset of the query's type, or else an empty one with `rcode`.
#[derive(Deserialize)]
pub struct BlockedAnswer {
    pub rcode: u16,
    pub rrsets: Vec<RRset>,
}

/// A policy zone that has been loaded.
pub struct PolicyZone {
    pub settings: ZoneSettings,
    pub table: Arc<Table>,
}

/// Return the action for the name of *query*. PASSTHRU pattern rules come first, then QNAME rules,
/// then the other pattern rules. Filters compete with that rule by their rank.
pub fn find_question(table: &Table, query: Query<'_>) -> Result<Option<Action>> {
    let mut found = find_name(table, &[trigger::QNAME], query.name).next().transpose()?;
    let keys = table.find_patterns(query.name);
    for key in keys.iter().filter(|key| key.starts_with(&[trigger::PATTERN])) {
        let wins = |action: &Action| found.is_none() || action.kind == ActionKind::Passthru;
        found = table.find(key)?.filter(wins).or(found);
    }
    if !table.has(trigger::FILTER) {
        return Ok(found);
    }
    choose_rule(&find_filters(table, query.name, &keys)?, query, found)
}

/// Return the filters for *name*, whatever their conditions: the closest first.
fn find_filters(table: &Table, name: &[u8], pattern_keys: &[&[u8]]) -> Result<Vec<Filter>> {
    let keys = pattern_keys.iter().filter(|key| key.starts_with(&[trigger::FILTER]));
    let entries: Vec<Vec<Filter>> = find_name(table, &[trigger::FILTER, trigger::QNAME], name)
        .chain(keys.filter_map(|key| table.find(key).transpose()))
        .collect::<Result<_>>()?;
    Ok(entries.into_iter().flatten().collect())
}

/// Return whether a filter for *name* applies to some clients only.
pub fn has_client_filter(table: &Table, name: &[u8]) -> Result<bool> {
    Ok(find_filters(table, name, &table.find_patterns(name))?.iter().any(Filter::is_personal))
}

/// Return the entries for *name* and then for the wildcards above it. Keys begin with *prefix*.
fn find_name<'t, T: DeserializeOwned>(
    table: &'t Table,
    prefix: &'t [u8],
    name: &'t [u8],
) -> impl Iterator<Item = Result<T>> + 't {
    let mut key = Vec::with_capacity(prefix.len() + name.len());
    ancestors(name).enumerate().filter_map(move |(height, ancestor)| {
        key.clear();
        key.extend_from_slice(prefix);
        if height > 0 {
            key.extend_from_slice(WILDCARD);
        }
        key.extend_from_slice(ancestor);
        table.find(&key).transpose()
    })
}

/// Return the action of the rule with the longest prefix that matches any of *addresses*. On a tie,
/// the smallest address wins.
pub fn find_address<'a>(
    table: &Table,
    trigger: u8,
    addresses: impl IntoIterator<Item = &'a Vec<u8>>,
) -> Result<Option<Action>> {
    if !table.has(trigger) {
        return Ok(None);
    }
    let mut found = Vec::new();
    for address in addresses {
        for &length in table.lengths(trigger, address) {
            let key: Vec<u8> =
                [trigger, length].into_iter().chain(masked(address, length)).collect();
            if let Some(action) = table.find(&key)? {
                // Prefixes of IPv4 addresses count as those of the mapped IPv6 addresses.
                let length = usize::from(length) + if address.len() == 4 { 96 } else { 0 };
                let number = address.iter().fold(0, |high, &low| high << 8 | u128::from(low));
                found.push(((Reverse(length), number), action));
                break;
            }
        }
    }
    Ok(found.into_iter().min_by_key(|(precedence, _)| *precedence).map(|(_, action)| action))
}
