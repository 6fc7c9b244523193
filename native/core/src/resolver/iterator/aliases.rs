//! Resolves a question, following aliases from name to name (RFC 1034 section 5.3.3).

use std::mem::{replace, take};

use crate::resolver::cache::rrset_cache::Cached;
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::progress::Progress;
use crate::resolver::iterator::resolution_state::{Purpose, ResolutionState};
use crate::resolver::iterator::validation::unvalidated;
use crate::resolver::question::{
    parent, Credibility, LookupResult, Outcome, OwnedRRset, Question, Security, ROOT, TTL_S_MAX,
};
use crate::resolver::upstreams::delegation::Delegation;
use crate::rrtypes::{DNAME, OPT, RRSIG};

/// The prefix of names whose answers depend on the trust anchors (RFC 8509).
const SENTINEL: &[u8] = b"root-key-sentinel-";
/// The key of the route for names without a dot, which Python follows.
const SHORT_NAMES: &[u8] = b"\x0c@short-names\0";
/// Maximum TTL of data that was fetched for a client with CD, and may be bogus.
const UNCHECKED_TTL_S_MAX: u32 = 300;

impl ResolutionState {
    /// Return whether the core resolves questions like *question*.
    pub fn is_supported(question: &Question) -> bool {
        !matches!(question.qtype, 0 | DNAME | OPT | RRSIG | 128..=255)
            && !question.qname[1..].starts_with(SENTINEL)
    }

    /// Follow the alias chain of *question* to its end, and return the outcome.
    pub async fn resolve(&self, mut question: Question) -> Result<Outcome> {
        let is_short =
            parent(&question.qname) == ROOT && self.resolver.delegations.is_configured(SHORT_NAMES);
        if is_short || !Self::is_supported(&question) {
            return Err(Fallback::Question);
        }
        let mut skips_cache = self.purpose == Purpose::Refresh;
        loop {
            let result = self.find(&question, take(&mut skips_cache)).await?;
            let Some(qname) = result.target.clone() else { return Ok(self.finish(result)) };
            let (target, start) = (Question { qname, qtype: question.qtype }, self.checkpoint());
            let mut progress = self.progress.borrow_mut();
            progress.aliases.push((replace(&mut question, target), result));
            progress.current_name = start;
            let is_loop = progress.aliases.iter().any(|(earlier, _)| *earlier == question);
            if is_loop || progress.aliases.len() > self.budget.limits.aliases_max {
                return Err(Fallback::Limit);
            }
            self.budget.restarts.charge(1)?;
        }
    }

    /// Return the outcome of the alias chain that ends with *last*.
    fn finish(&self, last: LookupResult) -> Outcome {
        let Progress { aliases, descents, .. } = self.progress.take();
        // The policy may still fall back. Python then replays the answers that could not be cached.
        self.progress.borrow_mut().descents = descents;
        self.has_outcome.set(true);
        let LookupResult { rcode, mut authority, mut security, mut ttl_s, .. } = last;
        let mut answer = Vec::new();
        for (_, alias) in aliases {
            answer.extend(alias.answer);
            // An alias expanded from a wildcard needs its proofs wherever the chain ends.
            authority.extend(alias.authority);
            (security, ttl_s) = (security.min(alias.security), ttl_s.min(alias.ttl_s));
        }
        answer.extend(last.answer);
        remove_duplicates(&mut authority);
        let (ttl_s, errors) = (ttl_s.min(TTL_S_MAX), self.errors.take());
        Outcome { rcode, answer, authority, security, ttl_s, errors, additional: Vec::new() }
    }

    /// Look up one name of the alias chain in the cache, or at its servers.
    async fn find(&self, question: &Question, skips_cache: bool) -> Result<LookupResult> {
        self.require_external(&question.qname).await;
        let (resolver, now_s) = (&self.resolver, self.now());
        let route = resolver.delegations.route(question);
        let mut is_stale = false;
        if !skips_cache {
            match resolver.cache.borrow_mut().find_cached(question, now_s, self.validates(), route)
            {
                Cached::Fresh(result) => return Ok(result),
                Cached::Due(_) | Cached::Stale if self.purpose == Purpose::Prefetch => (),
                Cached::Due(result) => {
                    self.has_due.set(true);
                    return Ok(result);
                }
                Cached::Stale => is_stale = true,
                Cached::Missing => (),
            }
        }
        if let Some(result) = self.synthesize(question, route, is_stale) {
            return Ok(result);
        }
        if let Some(reason) = resolver.paused_for.get() {
            return Err(reason);
        }
        if resolver.cache.borrow().has_failure(question, now_s, self.is_cd) {
            return Err(Fallback::CachedFailure);
        }
        if resolver.asked_by_python.borrow().contains_key(question) {
            return Err(Fallback::InProgress);
        }
        self.has_stale.set(self.has_stale.get() || is_stale);
        // Boxed, so that the future of a question that needs no server stays small.
        Box::pin(self.ask(question)).await
    }

    /// Return the result that follows from cached proofs (RFC 8198). It invalidates stale data.
    fn synthesize(
        &self,
        question: &Question,
        route: &[u8],
        is_stale: bool,
    ) -> Option<LookupResult> {
        let validator = self.resolver.validator.as_ref().filter(|_| self.validates())?;
        let result = validator.synthesize(question, self.now(), route)?;
        if is_stale {
            let (mut cache, Question { qname, qtype }) =
                (self.resolver.cache.borrow_mut(), question);
            cache.put_tombstone(qname, *qtype, Credibility::Answer, Security::Secure, self.now());
            cache.note_learnt(qname, *qtype);
        }
        Some(result)
    }

    /// Whether the zone of *delegation* is signed, and may have more than one server.
    fn is_signed_with_other_servers(&self, delegation: &Delegation) -> bool {
        delegation.is_signed() && !self.is_only_server(delegation, &self.servers_of(delegation))
    }

    /// Ask servers about *question*, validate their answer and cache it.
    async fn ask(&self, question: &Question) -> Result<LookupResult> {
        self.sought.borrow_mut().clone_from(&question.qname);
        let mut found = self.follow_referrals(question, 0).await?;
        let claim = found.take_claim();
        let mut ttl_max_s = TTL_S_MAX;
        let mut validated = match &self.resolver.validator {
            Some(validator) if !self.is_cd => self.validate(validator, claim).await?,
            Some(validator) if self.is_signed_with_other_servers(&found.delegation) => {
                // If the response is bogus, Python looks for a server with a valid one.
                self.validate(validator, claim.clone()).await?;
                unvalidated(claim)
            }
            Some(_) if found.delegation.ds().is_none_or(|ds| !ds.answer.is_empty()) => {
                ttl_max_s = UNCHECKED_TTL_S_MAX;
                unvalidated(claim)
            }
            _ => unvalidated(claim),
        };
        self.drop_early_queries();
        validated.errors.drain(..).for_each(|error| self.explain(error));
        let result = self.to_result(&found, &mut validated, ttl_max_s);
        if !self.resolver.delegations.is_parent_side(&found.asked) {
            for (owner, rrtype) in self.cache_result(&found, &result, &validated, ttl_max_s) {
                self.resolver.cache.borrow_mut().note_learnt(owner, rrtype);
            }
        }
        if self.purpose == Purpose::Client {
            self.resolver.note_answer(question, self.now());
        }
        Ok(result)
    }
}

/// Keep only the first of the *rrsets* with the same records, which may differ in their TTLs.
fn remove_duplicates(rrsets: &mut Vec<OwnedRRset>) {
    for at in (1..rrsets.len()).rev() {
        let OwnedRRset { owner, rdatas, .. } = &rrsets[at];
        if rrsets[..at].iter().any(|earlier| earlier.owner == *owner && earlier.rdatas == *rdatas) {
            rrsets.remove(at);
        }
    }
}
