//! Runs validations: fetches the DS and DNSKEY records that the validator needs.

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{Claim, LookupResult, Question, Security};
use crate::resolver::validator::validation::{Fetch, ValidationResult, Validator};
use crate::rrtypes::DS;

/// Return the records of *claim* as they are, for a question that needs no validation.
pub(super) fn unvalidated(claim: Claim) -> ValidationResult {
    let Claim { answer, authority, rcode, .. } = claim;
    let security = Security::Indeterminate;
    ValidationResult { security, answer, authority, rcode, ..Default::default() }
}

impl ResolutionState {
    pub(super) async fn validate(
        &self,
        validator: &Validator,
        claim: Claim,
    ) -> Result<ValidationResult> {
        let fetch: Fetch = &|question, is_fresh| Box::pin(self.fetch(question, is_fresh));
        self.progress.borrow_mut().validation_s = Some(self.now());
        let result = validator.validate(claim, &self.budget, self.now(), fetch).await?;
        self.progress.borrow_mut().validation_s = None;
        Ok(result)
    }

    async fn fetch(&self, question: Question, is_fresh: bool) -> Result<Claim> {
        if let Some(claim) = (!is_fresh).then(|| self.cached_claim(&question)).flatten() {
            return Ok(claim);
        }
        if self.in_progress.borrow().contains(&question) {
            return Err(Fallback::Validation);
        }
        self.in_progress.borrow_mut().push(question.clone());
        let mut found = self.follow_referrals(&question, 0).await?;
        self.in_progress.borrow_mut().pop();
        Ok(found.take_claim())
    }

    /// Return the DS part of a cached referral, or a secure entry of the RRset cache.
    fn cached_claim(&self, question: &Question) -> Option<Claim> {
        let (delegations, Question { qname, qtype }) = (&self.resolver.delegations, question);
        if *qtype == DS {
            // A zone whose servers fail may have moved, and have another DS by now.
            let known = delegations.find(qname, self.now()).filter(|each| each.failures.get() == 0);
            if let Some(ds) = known.and_then(|known| known.ds()) {
                return Some(ds);
            }
        }
        let route = delegations.route(question);
        let cached = self.resolver.cache.borrow_mut().find(qname, *qtype, self.now(), route);
        let LookupResult { rcode, answer, authority, .. } =
            cached.filter(|cached| cached.security == Security::Secure)?;
        let question = question.clone();
        Some(Claim { question, rcode, answer, authority, zone: None, is_open: false, said_s: None })
    }
}
