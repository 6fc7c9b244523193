//! The validator of one resolver (`dns_node.resolver.validator.validator`).

use std::cell::{RefCell, RefMut};

use crate::resolver::budget::Budget;
use crate::resolver::fallback::Result;
use crate::resolver::question::{Claim, LookupResult, Question, Security};
use crate::resolver::settings::ResolverSettings;
use crate::resolver::validator::aggressive_cache::AggressiveCache;
use crate::resolver::validator::anchors::Anchors;
use crate::resolver::validator::chain_of_trust::{ChainOfTrust, ValidatorState};
pub use crate::resolver::validator::claim::{Fetch, ValidationResult};
use crate::resolver::validator::claim_validation::ClaimValidation;
use crate::resolver::validator::proofs::has_signer;
use crate::resolver::validator::signature::Verifier;
use crate::resolver::validator::zone_status::ZoneStatusCache;

/// A DNSSEC validator. Python's validator shares its caches. Times are Unix times.
pub struct Validator {
    state: ValidatorState,
    synthesizes: bool,
    aggressive_cache: RefCell<AggressiveCache>,
}

impl Validator {
    /// Return a validator without anchors, with these bounds for zone statuses and cached proofs.
    pub fn new(
        settings: &ResolverSettings,
        status_octets_max: usize,
        proof_octets_max: usize,
    ) -> Self {
        let state = ValidatorState {
            accepts_sha1: settings.accepts_sha1,
            anchors: RefCell::default(),
            zone_statuses: ZoneStatusCache::new(status_octets_max).into(),
            verifier: Verifier::default(),
        };
        let aggressive_cache = AggressiveCache::new(settings, proof_octets_max).into();
        Validator { state, synthesizes: settings.synthesizes, aggressive_cache }
    }

    /// Validate the response *claim*, and *fetch* the DS and DNSKEY records that this needs.
    ///
    /// Anything bogus or doubtful falls back. The part of the chain of trust that was established
    /// until then stays cached.
    pub async fn validate(
        &self,
        claim: Claim,
        budget: &Budget,
        now_s: f64,
        fetch: Fetch<'_>,
    ) -> Result<ValidationResult> {
        let chain = ChainOfTrust::new(&self.state, budget, now_s, fetch);
        let mut validation = ClaimValidation::new(chain, claim);
        let result = validation.result().await?;
        if self.synthesizes && result.security == Security::Secure {
            self.learn(validation, &result, now_s);
        }
        Ok(result)
    }

    fn learn(&self, validation: ClaimValidation, result: &ValidationResult, now_s: f64) {
        // An alias chain may bring proofs from several zones, and none may speak for another.
        let signed_by = |zone: &[u8]| -> Vec<_> {
            result.authority.iter().filter(|owned| has_signer(owned, zone)).collect()
        };
        for (zone, wildcard, owned) in validation.wildcards {
            self.aggressive_cache().learn(&zone, &signed_by(&zone), &[(wildcard, owned)], now_s);
        }
        if let Some(zone) = &result.denial_zone {
            self.aggressive_cache().learn(zone, &signed_by(zone), &[], now_s);
        }
    }

    /// Return the answer that follows from cached proofs (RFC 8198). Proofs from above *route*, the
    /// forwarded or stub zone that contains the name, are ignored.
    pub fn synthesize(
        &self,
        question: &Question,
        now_s: f64,
        route: &[u8],
    ) -> Option<LookupResult> {
        if self.has_negative_anchor(&question.qname, now_s) {
            return None;
        }
        self.aggressive_cache().synthesize(question, now_s, route)
    }

    /// Return whether a negative trust anchor is active at or above *name*.
    pub fn has_negative_anchor(&self, name: &[u8], now_s: f64) -> bool {
        self.anchors().closest_negative(name, now_s).is_some()
    }

    /// Return whether the chain of trust for *name* begins at or above its ancestor *zone*.
    pub fn is_validated_from(&self, zone: &[u8], name: &[u8], now_s: f64) -> bool {
        !self.has_negative_anchor(name, now_s)
            && self.anchors().closest(name).is_some_and(|anchor| anchor.len() <= zone.len())
    }

    /// Remove the cached status of *zone* if it is bogus, so that the zone is validated again.
    pub fn forget_bogus(&self, zone: &[u8], now_s: f64) {
        let mut statuses = self.zone_statuses();
        if statuses.find(zone, now_s).is_some_and(|status| status.security == Security::Bogus) {
            statuses.forget(zone);
        }
    }

    /// Borrow the anchors.
    pub fn anchors(&self) -> RefMut<'_, Anchors> {
        self.state.anchors.borrow_mut()
    }

    /// Borrow the cache of zone statuses.
    pub fn zone_statuses(&self) -> RefMut<'_, ZoneStatusCache> {
        self.state.zone_statuses.borrow_mut()
    }

    /// Borrow the cache of proofs.
    pub fn aggressive_cache(&self) -> RefMut<'_, AggressiveCache> {
        self.aggressive_cache.borrow_mut()
    }
}
