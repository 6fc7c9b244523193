//! Turns the answer of a server into a `LookupResult`, and caches it.

use std::mem::take;
use std::rc::Rc;

use crate::resolver::cache::rrset_cache::WHOLE_NAME;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{Claim, LookupResult, Question, Security, NOERROR, NXDOMAIN};
use crate::resolver::upstreams::delegation::Delegation;
use crate::resolver::upstreams::response_classifier::{Answer, AnswerKind};
use crate::resolver::validator::proofs::wildcard_proofs;
use crate::resolver::validator::validation::ValidationResult;
use crate::rrtypes::{AAAA, HTTPS, NS, SOA};

/// The answer at the end of the referrals.
pub(super) struct ServerAnswer {
    pub answer: Answer,
    /// The delegation whose servers sent the answer.
    pub delegation: Rc<Delegation>,
    /// The question that they were asked, which may be a minimised one.
    pub asked: Question,
}

impl ServerAnswer {
    /// Move the records into a `Claim`, the input of the validator.
    pub fn take_claim(&mut self) -> Claim {
        let mut answer = take(&mut self.answer.aliases);
        answer.append(&mut self.answer.answer);
        Claim {
            question: self.asked.clone(),
            rcode: self.rcode(),
            answer,
            authority: take(&mut self.answer.authority),
            zone: (!self.delegation.is_forwarder).then(|| self.delegation.apex.to_vec()),
            is_open: self.answer.kind == AnswerKind::Alias,
            said_s: None,
        }
    }

    fn rcode(&self) -> u16 {
        match self.answer.kind {
            AnswerKind::NxDomain => NXDOMAIN,
            _ => NOERROR,
        }
    }

    fn is_negative(&self) -> bool {
        matches!(self.answer.kind, AnswerKind::NoData | AnswerKind::NxDomain)
    }
}

impl ResolutionState {
    /// Take the *validated* records of *found*, with TTLs within the configured bounds.
    pub(super) fn to_result(
        &self,
        found: &ServerAnswer,
        validated: &mut ValidationResult,
        ttl_max_s: u32,
    ) -> LookupResult {
        let settings = &self.resolver.settings.cache;
        let (mut answer, authority) = (take(&mut validated.answer), take(&mut validated.authority));
        let security = validated.security;
        let mut ttl_s = settings.ttl_max_s;
        if found.is_negative() {
            let has_soa = authority.iter().any(|owned| owned.rrtype == SOA);
            let negative_ttl_s = match found.answer.negative_ttl_s {
                0 if !has_soa => settings.bare_negative_ttl_s,
                ttl_s => ttl_s,
            };
            ttl_s = ttl_s.min(negative_ttl_s).min(settings.negative_ttl_max_s);
        }
        let ends_with_ns = answer.last().is_some_and(|owned| owned.rrtype == NS);
        for owned in &mut answer {
            if ends_with_ns {
                let left_s = found.delegation.limit_s(&owned.owner, owned.rrtype) - self.now();
                owned.ttl_s = owned.ttl_s.min(left_s.ceil() as u32);
            }
            owned.ttl_s = owned.ttl_s.min(settings.ttl_max_s).min(ttl_max_s);
            ttl_s = ttl_s.min(owned.ttl_s);
        }
        if !answer.is_empty() && security != Security::Secure {
            ttl_s = ttl_s.max(settings.ttl_min_s);
        }
        let rcode = if security == Security::Secure { validated.rcode } else { found.rcode() };
        let target = (found.answer.kind == AnswerKind::Alias).then(|| found.answer.target.clone());
        LookupResult { rcode, answer, authority, target, ttl_s: ttl_s.min(ttl_max_s), security }
    }

    /// Cache *result*, and return the owner and type of each entry. Data that can't be cached still
    /// invalidates older entries (RFC 8767 section 4).
    pub(super) fn cache_result<'a>(
        &self,
        found: &'a ServerAnswer,
        result: &'a LookupResult,
        validated: &ValidationResult,
        ttl_max_s: u32,
    ) -> Vec<(&'a [u8], u16)> {
        let (mut cache, now_s) = (self.resolver.cache.borrow_mut(), self.now());
        let (mut keys, credibility) = (Vec::new(), found.answer.credibility);
        for owned in &result.answer {
            keys.push((&owned.owner[..], owned.rrtype));
            let until_s = found
                .delegation
                .limit_s(&owned.owner, owned.rrtype)
                .min(now_s + f64::from(ttl_max_s));
            let proofs = wildcard_proofs(owned, &result.authority);
            if !cache.put(owned, &proofs, credibility, now_s, until_s) {
                cache.put_tombstone(&owned.owner, owned.rrtype, credibility, owned.security, now_s);
            }
        }
        if found.is_negative() {
            // A proven denial is secure even if an unsigned alias has led to it.
            let (rcode, security) = match validated.denial_zone {
                Some(_) => (validated.rcode, Security::Secure),
                None => (result.rcode, result.security),
            };
            // The name may have an A record nevertheless (RFC 4074 section 4.2).
            let is_doubtful = rcode == NXDOMAIN
                && matches!(found.asked.qtype, AAAA | HTTPS)
                && result.authority.iter().all(|owned| owned.signatures.is_empty());
            let rrtype =
                if rcode == NXDOMAIN && !is_doubtful { WHOLE_NAME } else { found.asked.qtype };
            let (owner, ttl_s) =
                (&found.answer.target[..], found.answer.negative_ttl_s.min(ttl_max_s));
            let authority = &result.authority;
            keys.push((owner, rrtype));
            if is_doubtful
                || !cache.put_negative(
                    owner,
                    rrtype,
                    authority,
                    security,
                    ttl_s,
                    credibility,
                    now_s,
                )
            {
                cache.put_tombstone(owner, rrtype, credibility, security, now_s);
            }
        }
        keys
    }
}
