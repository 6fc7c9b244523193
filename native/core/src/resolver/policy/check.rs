//! Applies policy to questions and their answers (`dns_node.resolver.policy.policy`).

use std::cell::Cell;
use std::collections::{HashMap, HashSet};
use std::mem::take;
use std::net::IpAddr;
use std::sync::Arc;

use serde::Deserialize;

use crate::domain_sets::DomainSets;
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::policy::aaaa_filter::filter_aaaa;
use crate::resolver::policy::compact_denial::is_compact_nxdomain;
use crate::resolver::policy::decision::Match;
pub use crate::resolver::policy::decision::{Answered, PolicyRequest};
use crate::resolver::policy::difference::{differing_zones, Difference};
use crate::resolver::policy::dns64::Dns64;
use crate::resolver::policy::local_names::LocalNames;
use crate::resolver::policy::rebinding::RebindingProtection;
use crate::resolver::policy::rpz::Rpz;
use crate::resolver::policy::rpz_match::{PolicyZone, ZoneSettings};
use crate::resolver::policy::rpz_table::Table;
use crate::resolver::policy::special_names::SpecialNames;
use crate::resolver::question::{Name, Outcome, Question, NXDOMAIN};
use crate::rrtypes::{A, AAAA, HTTPS};

/// A policy without its tables, as encoded by `dns_node.resolver.pipeline.native_policy`.
#[derive(Default, Deserialize)]
struct Settings {
    zones: Vec<ZoneSettings>,
    safe_search: Vec<ZoneSettings>,
    /// The names that safe search leaves alone.
    #[serde(default)]
    without_safe_search: Vec<Name>,
    breaks_dnssec: bool,
    /// The domains whose AAAA records are removed.
    #[serde(default)]
    without_aaaa: HashSet<Name>,
    #[serde(default)]
    local: LocalNames,
    #[serde(default)]
    special: SpecialNames,
    dns64: Dns64,
    rebinding: Option<RebindingProtection>,
    /// The Unix time at which the policy gives way to another.
    expiry_s: Option<f64>,
    /// The tags of the common combinations of matches, each of which is sorted.
    tags: HashMap<Vec<Match>, u32>,
}

/// An immutable snapshot of the policy of one view or device. The default has no rules.
#[derive(Default)]
pub struct Policy {
    settings: Settings,
    local: Arc<LocalNames>,
    special: Arc<SpecialNames>,
    rpz: Rpz,
    safe_search: Rpz,
    depends_on_client: bool,
    /// Whether a table is unreadable, so that every question falls back.
    is_incomplete: bool,
    /// Set for a device that can share cached replies with its view.
    pub difference: Option<Difference>,
}

impl Policy {
    /// Return the policy with the *settings* in MessagePack. *tables* are those of its zones, then
    /// that of safe search; None stands for a table that the core can't read.
    pub fn new(
        settings: &[u8],
        tables: Vec<Option<Arc<Table>>>,
    ) -> std::result::Result<Self, rmp_serde::decode::Error> {
        let mut settings: Settings = rmp_serde::from_slice(settings)?;
        let is_incomplete = tables.iter().any(Option::is_none);
        let mut tables = tables.into_iter();
        let [rpz, safe_search] = [&mut settings.zones, &mut settings.safe_search].map(|zones| {
            let with_table = |settings| Some(PolicyZone { settings, table: tables.next()?? });
            let zones = zones.drain(..).filter_map(with_table).collect();
            Rpz { zones, breaks_dnssec: settings.breaks_dnssec }
        });
        let depends_on_client = rpz.depends_on_client();
        let local = Arc::new(take(&mut settings.local));
        let special = Arc::new(take(&mut settings.special));
        Ok(Policy {
            settings,
            local,
            special,
            rpz,
            safe_search,
            depends_on_client,
            is_incomplete,
            difference: None,
        })
    }

    /// Give this new policy the domains of the routes for *sets*.
    pub fn use_sets(&mut self, sets: DomainSets) {
        if let Some(special) = Arc::get_mut(&mut self.special) {
            special.sets = sets;
        }
    }

    /// Make this the policy of a device in *view*. It shares the view's local and special names,
    /// and where possible the cached replies in *view_scope*.
    pub fn join(&mut self, view: &Policy, view_scope: u16) {
        self.local = view.local.clone();
        self.special = view.special.clone();
        self.difference = self.difference_from(view, view_scope);
    }

    fn difference_from(&self, view: &Policy, view_scope: u16) -> Option<Difference> {
        if self.is_incomplete || view.is_incomplete {
            return None;
        }
        let (own, other) = (&self.settings, &view.settings);
        let mut zones = differing_zones(&self.rpz.zones, &view.rpz.zones)?;
        let (own_search, other_search) = (&self.safe_search.zones, &view.safe_search.zones);
        if own_search.len() != other_search.len()
            || own.without_safe_search != other.without_safe_search
        {
            zones.extend(
                own_search.iter().chain(other_search).map(|zone| (zone.table.clone(), true)),
            );
        }
        let first_expiry_s = own.expiry_s.into_iter().chain(other.expiry_s).reduce(f64::min);
        Some(Difference {
            view_scope,
            zones,
            // DNS64 also asks for A records, whose aliases the answer may not show.
            is_same_for_aaaa: own.without_aaaa == other.without_aaaa && own.dns64.is_off(),
            expiry_s: first_expiry_s.filter(|_| own.expiry_s != other.expiry_s),
        })
    }

    /// Return whether a client IP rule matches *address*. `check` is not valid for such a client.
    pub fn has_client_rule(&self, address: IpAddr) -> bool {
        self.depends_on_client && self.rpz.has_client_rule(address)
    }

    /// Answer *request*, calling *resolve* for the questions that this takes. *now_s* is Unix time.
    pub async fn check(
        &self,
        request: &PolicyRequest,
        now_s: &Cell<f64>,
        resolve: impl AsyncFn(Question) -> Result<Outcome>,
    ) -> Result<Answered> {
        if self.is_incomplete || self.local.covers(&request.question.qname) {
            return Err(Fallback::Policy);
        }
        let mut matches = Vec::new();
        let mut decision = self.filtered(request, now_s, &mut matches, &resolve).await?;
        if self.settings.dns64.needs_ipv4(request, &decision.outcome)? {
            let question = Question::new(&request.question.qname, A);
            let request = PolicyRequest { question, ..*request };
            let ipv4 = self.filtered(&request, now_s, &mut matches, &resolve).await?;
            decision = self.settings.dns64.answer(decision, ipv4);
        }
        if self.may_filter_aaaa(&request.question) {
            filter_aaaa(&mut decision.outcome, &self.settings.without_aaaa);
        }
        if !matches.is_empty() {
            matches.sort();
            matches.dedup();
            decision.tag = *self.settings.tags.get(&matches).ok_or(Fallback::Policy)?;
        }
        decision.may_cache &= !self.depends_on_client;
        Ok(decision)
    }

    /// Answer one question, subject to everything except DNS64.
    async fn filtered(
        &self,
        request: &PolicyRequest,
        now_s: &Cell<f64>,
        matches: &mut Vec<Match>,
        resolve: &impl AsyncFn(Question) -> Result<Outcome>,
    ) -> Result<Answered> {
        if let Some(outcome) = self.special.answer(&request.question) {
            return Ok(Answered::new(outcome));
        }
        let mut decision = self.rpz.steps(request, matches, resolve).await?;
        if !decision.is_rewritten {
            if self.needs_safe_search(&request.question)? {
                decision = self.safe_search.steps(request, matches, resolve).await?;
            } else if !request.is_do && is_compact_nxdomain(&decision.outcome) {
                decision.outcome.rcode = NXDOMAIN;
            } else if let Some(outcome) = self.protect(&decision.outcome) {
                decision = Answered { outcome, has_rule: false, ..decision };
            }
        }
        if let Some(expiry_s) = self.settings.expiry_s {
            limit_ttls(&mut decision.outcome, (expiry_s - now_s.get()).ceil().max(1.0) as u32);
        }
        Ok(decision)
    }

    fn may_filter_aaaa(&self, question: &Question) -> bool {
        question.qtype == AAAA
            && !self.settings.without_aaaa.is_empty()
            && self.special.answer(question).is_none()
    }

    fn needs_safe_search(&self, question: &Question) -> Result<bool> {
        Ok(matches!(question.qtype, A | AAAA | HTTPS)
            && self.safe_search.has_rule(question)?
            && !self.settings.without_safe_search.contains(&question.qname))
    }

    fn protect(&self, outcome: &Outcome) -> Option<Outcome> {
        self.settings.rebinding.as_ref()?.protect(outcome)
    }
}

fn limit_ttls(outcome: &mut Outcome, ttl_max_s: u32) {
    outcome.ttl_s = outcome.ttl_s.min(ttl_max_s);
    for owned in outcome.answer.iter_mut().chain(&mut outcome.authority) {
        owned.ttl_s = owned.ttl_s.min(ttl_max_s);
    }
}
