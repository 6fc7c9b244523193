//! Selects the rule that rewrites an answer, and applies it (`dns_node.resolver.policy.rpz`).
//!
//! Falls back for the actions DROP and TCP-only, and for rules about clients or name servers.

use std::net::IpAddr;

use crate::name::{name_size, NAME_OCTETS_MAX};
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::policy::decision::{Answered, Match, PolicyRequest};
use crate::resolver::policy::filters::Query;
use crate::resolver::policy::rpz_match::{
    find_address, find_question, has_client_filter, PolicyZone,
};
use crate::resolver::policy::rpz_rules::{trigger, Action, ActionKind, RRset, BLOCKED, WILDCARD};
use crate::resolver::question::{
    ExtendedError, Outcome, OwnedRRset, Question, Security, NOERROR, NXDOMAIN,
};
use crate::rrtypes::{A, AAAA, CNAME, SOA};

/// How long clients may cache that a name is blocked.
const NEGATIVE_TTL_S: u32 = 10;
const SOA_NAMES: &[u8] = b"\x09localhost\0\x06nobody\x07invalid\0";

/// Policy zones, in order.
#[derive(Default)]
pub struct Rpz {
    pub zones: Vec<PolicyZone>,
    /// Whether signed answers are rewritten even for clients that requested signatures.
    pub breaks_dnssec: bool,
}

impl Rpz {
    /// Return whether a client IP rule may match *address*.
    pub fn has_client_rule(&self, address: IpAddr) -> bool {
        let octets = match address.to_canonical() {
            IpAddr::V4(address) => address.octets().to_vec(),
            IpAddr::V6(address) => address.octets().to_vec(),
        };
        let find = |zone: &PolicyZone| find_address(&zone.table, trigger::CLIENT_IP, [&octets]);
        self.zones.iter().any(|zone| !matches!(find(zone), Ok(None)))
    }

    /// Return whether any policy zone has client IP rules.
    pub fn depends_on_client(&self) -> bool {
        self.zones.iter().any(|zone| zone.table.has(trigger::CLIENT_IP))
    }

    /// Return whether a rule matches the name of *question*.
    pub fn has_rule(&self, question: &Question) -> Result<bool> {
        Ok(self.match_question(question)?.iter().any(Option::is_some))
    }

    /// Resolve the question of *request* and apply the matching rule, if any. Add the rules that
    /// are followed or watched to *matches*.
    pub async fn steps(
        &self,
        request: &PolicyRequest,
        matches: &mut Vec<Match>,
        resolve: &impl AsyncFn(Question) -> Result<Outcome>,
    ) -> Result<Answered> {
        if self.zones.is_empty() {
            return Ok(Answered::new(resolve(request.question.clone()).await?));
        }
        let mut decision = self.decide(request, matches, resolve).await?;
        for zone in self.zones.iter().filter(|zone| zone.table.header.has_client_filters) {
            for (name, _) in chain_of(&request.question, &decision.outcome) {
                decision.may_cache &= !has_client_filter(&zone.table, name)?;
            }
        }
        Ok(decision)
    }

    async fn decide(
        &self,
        request: &PolicyRequest,
        matches: &mut Vec<Match>,
        resolve: &impl AsyncFn(Question) -> Result<Outcome>,
    ) -> Result<Answered> {
        let question = &request.question;
        let passed = |outcome| Answered { has_rule: true, ..Answered::new(outcome) };
        let keeps_signed = request.is_do && !self.breaks_dnssec;
        let by_qname = self.match_question(question)?;
        if let Some(hit) = self.final_hit(question, &by_qname).filter(|_| !keeps_signed) {
            matches.push(hit.to_match());
            return match hit.action.kind {
                ActionKind::Passthru => Ok(passed(resolve(question.clone()).await?)),
                _ => hit.apply(question.qtype, resolve).await,
            };
        }
        let outcome = resolve(question.clone()).await?;
        let fails = outcome.security == Security::Bogus && !request.is_cd;
        if fails || (keeps_signed && is_signed(&outcome)) {
            return Ok(Answered::new(outcome));
        }
        match self.match_answer(question, &outcome, &by_qname, matches)? {
            None => Ok(Answered::new(outcome)),
            Some(hit) if hit.action.kind == ActionKind::Passthru => Ok(passed(outcome)),
            Some(hit) => hit.apply(question.qtype, resolve).await,
        }
    }

    /// Return the action that each zone has for the query name, up to the first that decides.
    fn match_question(&self, question: &Question) -> Result<Vec<Option<Action>>> {
        let query = Query { name: &question.qname, qtype: question.qtype, is_alias: false };
        let mut by_qname = Vec::with_capacity(self.zones.len());
        let mut selection = Selection::default();
        for zone in &self.zones {
            let action = find_question(&zone.table, query)?;
            let is_last = action.as_ref().is_some_and(|action| selection.decides(zone, action));
            by_qname.push(action);
            if is_last {
                break;
            }
        }
        Ok(by_qname)
    }

    /// Return the rule for the query name, unless a rule about the answer could override it.
    fn final_hit<'h>(
        &'h self,
        question: &'h Question,
        by_qname: &[Option<Action>],
    ) -> Option<Hit<'h>> {
        let mut selection = Selection::default();
        for (zone, action) in self.zones.iter().zip(by_qname) {
            if let Some(action) = action.as_ref().filter(|action| selection.decides(zone, action)) {
                return Some(Hit::new(zone, action.clone(), &question.qname, &[]));
            }
            let may_need_answer = zone.table.has(trigger::IP) || zone.table.has_servers();
            if zone.settings.is_applied && may_need_answer {
                break;
            }
        }
        None
    }

    /// Return the rule that applies to the alias chain in *outcome*.
    fn match_answer<'h>(
        &'h self,
        question: &'h Question,
        outcome: &'h Outcome,
        by_qname: &[Option<Action>],
        matches: &mut Vec<Match>,
    ) -> Result<Option<Hit<'h>>> {
        let chain = chain_of(question, outcome);
        let mut selection = Selection::default();
        let mut exception = None;
        for (position, &(name, prefix)) in chain.iter().enumerate() {
            let query = Query { name, qtype: question.qtype, is_alias: position > 0 };
            let answer = if position + 1 == chain.len() { &outcome.answer[..] } else { &[] };
            for (number, zone) in self.zones.iter().enumerate() {
                let by_name = match position {
                    0 => by_qname[number].clone(),
                    _ if zone.settings.is_question_only => None,
                    _ => find_question(&zone.table, query)?,
                };
                let by_address = find_address(&zone.table, trigger::IP, addresses_in(answer))?;
                if by_name.is_none() && by_address.is_none() && zone.table.has_servers() {
                    return Err(Fallback::Policy);
                }
                for action in by_name.into_iter().chain(by_address) {
                    let decides = selection.decides(zone, &action);
                    let hit = Hit::new(zone, action, name, prefix);
                    if decides {
                        matches.push(hit.to_match());
                        return Ok(Some(hit));
                    }
                    if zone.settings.is_applied {
                        exception.get_or_insert(hit);
                    } else {
                        matches.push(hit.to_match());
                    }
                }
            }
        }
        matches.extend(exception.as_ref().map(Hit::to_match));
        Ok(exception)
    }
}

/// Takes the matching rules in the order of their precedence, until one decides.
#[derive(Default)]
struct Selection {
    /// The highest layer whose blocks an exception has lifted.
    lifted: Option<u8>,
}

impl Selection {
    fn decides(&mut self, zone: &PolicyZone, action: &Action) -> bool {
        let settings = &zone.settings;
        if !settings.is_applied {
            return false;
        }
        if settings.r#override.as_ref().unwrap_or(action).kind != ActionKind::Passthru {
            return Some(settings.layer) > self.lifted;
        }
        if settings.keeps_higher_layers {
            self.lifted = self.lifted.max(Some(settings.layer));
        }
        !settings.keeps_higher_layers
    }
}

/// Return the SOA that lets clients cache a negative answer about *name* (RFC 2308 section 5).
pub fn negative_soa(name: &[u8], ttl_s: u32) -> OwnedRRset {
    let numbers = [1, 3600, 1200, 604_800, ttl_s].map(u32::to_be_bytes);
    RRset::new(SOA, ttl_s, vec![[SOA_NAMES, numbers.as_flattened()].concat()]).owned_by(name)
}

/// Return the names of the alias chain, each with the RRsets that lead to it.
fn chain_of<'c>(question: &'c Question, outcome: &'c Outcome) -> Vec<(&'c [u8], &'c [OwnedRRset])> {
    let mut name = &question.qname[..];
    let mut chain = vec![(name, &outcome.answer[..0])];
    for (number, owned) in outcome.answer.iter().enumerate() {
        if question.qtype != CNAME && owned.rrtype == CNAME && owned.owner == name {
            name = &owned.rdatas[0];
            chain.push((name, &outcome.answer[..=number]));
        }
    }
    chain
}

fn addresses_in(answer: &[OwnedRRset]) -> impl Iterator<Item = &Vec<u8>> {
    answer.iter().filter(|owned| matches!(owned.rrtype, A | AAAA)).flat_map(|owned| &owned.rdatas)
}

fn is_signed(outcome: &Outcome) -> bool {
    outcome.security == Security::Secure
        || outcome.answer.iter().chain(&outcome.authority).any(|owned| !owned.signatures.is_empty())
}

/// A rule that matched a name in the alias chain.
struct Hit<'h> {
    zone: &'h PolicyZone,
    action: Action,
    name: &'h [u8],
    /// The aliases that lead from the query name to `name`.
    prefix: &'h [OwnedRRset],
}

impl<'h> Hit<'h> {
    fn new(zone: &'h PolicyZone, action: Action, name: &'h [u8], prefix: &'h [OwnedRRset]) -> Self {
        let mut action = zone.settings.r#override.clone().unwrap_or(action);
        action.ttl_s = action.ttl_s.min(zone.settings.ttl_max_s);
        action.rrsets.iter_mut().for_each(|rrset| rrset.ttl_s = action.ttl_s);
        Hit { zone, action, name, prefix }
    }

    fn to_match(&self) -> Match {
        (self.zone.settings.apex.clone(), self.action.kind)
    }

    /// Carry out the action, which is not PASSTHRU.
    async fn apply(
        &self,
        qtype: u16,
        resolve: &impl AsyncFn(Question) -> Result<Outcome>,
    ) -> Result<Answered> {
        let data = |rrtype| self.action.rrsets.iter().find(|rrset| rrset.rrtype == rrtype).cloned();
        let outcome = match (self.action.kind, data(CNAME).or_else(|| data(qtype))) {
            (ActionKind::NxDomain, _) => self.blocked(qtype),
            (ActionKind::NoData, _) | (ActionKind::Data, None) => self.denied(NOERROR),
            (ActionKind::Data, Some(alias)) if alias.rrtype == CNAME => {
                self.redirect(alias, qtype, resolve).await?
            }
            (ActionKind::Data, Some(rrset)) => self.rewritten([rrset.owned_by(self.name)]),
            _ => return Err(Fallback::Policy),
        };
        Ok(Answered { has_rule: true, is_rewritten: true, ..Answered::new(outcome) })
    }

    /// Answer with *alias* and the data at its target. The name replaces an asterisk in the target.
    async fn redirect(
        &self,
        mut alias: RRset,
        qtype: u16,
        resolve: &impl AsyncFn(Question) -> Result<Outcome>,
    ) -> Result<Outcome> {
        let target = alias.rdatas.first().filter(|name| name_size(name) == Some(name.len()));
        let mut target = target.ok_or(Fallback::Policy)?.clone();
        if let Some(suffix) = target.strip_prefix(WILDCARD) {
            target = [&self.name[..self.name.len() - 1], suffix].concat();
        }
        if target.len() > NAME_OCTETS_MAX {
            return Ok(self.denied(NXDOMAIN));
        }
        if target != alias.rdatas[0] {
            alias = RRset::new(CNAME, alias.ttl_s, vec![target.clone()]);
        }
        let alias = [alias.owned_by(self.name)];
        if qtype == CNAME {
            return Ok(self.rewritten(alias));
        }
        let onward = resolve(Question { qname: target, qtype }).await?;
        let is_loop = onward.answer.iter().any(|owned| owned.owner == self.name);
        if is_loop || onward.security == Security::Bogus {
            return Err(Fallback::Policy);
        }
        let mut whole = self.rewritten(alias.into_iter().chain(onward.answer));
        whole.ttl_s = whole.ttl_s.min(onward.ttl_s);
        whole.errors.extend(onward.errors);
        Ok(Outcome { rcode: onward.rcode, authority: onward.authority, ..whole })
    }

    /// Return the answer for a blocked name, according to the blocking mode.
    fn blocked(&self, qtype: u16) -> Outcome {
        let Some(answer) = &self.zone.settings.blocked_answer else {
            return self.denied(NXDOMAIN);
        };
        match answer.rrsets.iter().find(|rrset| rrset.rrtype == qtype) {
            Some(rrset) => self.rewritten([rrset.clone().owned_by(self.name)]),
            None => self.denied(answer.rcode),
        }
    }

    /// Return a negative answer, with an SOA that lets clients cache it (RFC 2308 section 5).
    fn denied(&self, rcode: u16) -> Outcome {
        let outcome = self.rewritten([]);
        let soa = negative_soa(self.name, outcome.ttl_s.min(NEGATIVE_TTL_S));
        Outcome { rcode, authority: vec![soa], ..outcome }
    }

    /// Return the outcome in which *data* follows the aliases.
    fn rewritten(&self, data: impl IntoIterator<Item = OwnedRRset>) -> Outcome {
        let answer: Vec<_> = self.prefix.iter().cloned().chain(data).collect();
        let is_data = self.action.kind == ActionKind::Data;
        let code = if is_data { self.zone.settings.data_error } else { BLOCKED };
        Outcome {
            rcode: NOERROR,
            ttl_s: answer.iter().map(|owned| owned.ttl_s).fold(self.action.ttl_s, u32::min),
            answer,
            authority: Vec::new(),
            additional: vec![self.zone.table.header.soa.clone().owned_by(&self.zone.settings.apex)],
            security: Security::Insecure,
            errors: vec![ExtendedError { code, text: "by policy".into() }],
        }
    }
}
