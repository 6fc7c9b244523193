//! Validates one response: every RRset must be signed, and every negative answer proven.

use std::borrow::Cow;
use std::mem::take;
use std::rc::Rc;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::question::{
    parent, Claim, Name, OwnedRRset, Security, NOERROR, NXDOMAIN, ROOT,
};
use crate::resolver::validator::chain_of_trust::ChainOfTrust;
use crate::resolver::validator::claim::{require, ValidationResult};
use crate::resolver::validator::denial::Absence;
use crate::resolver::validator::proofs::{signer_of, signer_of_proofs, wildcard_proofs, Proofs};
use crate::resolver::validator::records::split_name;
use crate::resolver::validator::zone_status::ZoneStatus;
use crate::rrtypes::{ANY, CNAME, DNAME, DS, RRSIG, SOA};

/// The validation of one response.
pub struct ClaimValidation<'a, 'f> {
    chain: ChainOfTrust<'a, 'f>,
    claim: Claim,
    result: ValidationResult,
    proofs: Vec<Rc<Proofs>>,
    /// The secure RRsets that were expanded from wildcards, each with its zone and wildcard.
    pub wildcards: Vec<(Rc<[u8]>, Name, OwnedRRset)>,
}

impl<'a, 'f> ClaimValidation<'a, 'f> {
    pub fn new(chain: ChainOfTrust<'a, 'f>, claim: Claim) -> Self {
        let (security, rcode) = (Security::Secure, claim.rcode);
        let result = ValidationResult { security, rcode, ..Default::default() };
        Self { chain, claim, result, proofs: Vec::new(), wildcards: Vec::new() }
    }

    /// Run the validation and return its result.
    pub async fn result(&mut self) -> Result<ValidationResult> {
        require(is_supported(&self.claim))?;
        let target = end_of_aliases(&self.claim).ok_or(Fallback::Validation)?;
        let is_negative = is_negative(&self.claim, &target);
        let mut answer = take(&mut self.claim.answer);
        for owned in &mut answer {
            self.positive(owned).await?;
            self.result.security = self.result.security.min(owned.security);
        }
        if self.claim.is_open {
            self.note_insecure_target(&target)?;
        }
        if is_negative {
            let denial = self.negative(&target).await?;
            for owned in denial.into_iter().chain(take(&mut self.result.authority)) {
                push_unique(&mut self.result.authority, owned);
            }
        }
        Ok(ValidationResult { answer, ..take(&mut self.result) })
    }

    /// Validate an RRset of the answer, and set its security status.
    async fn positive(&mut self, owned: &mut OwnedRRset) -> Result<()> {
        if owned.security >= Security::Insecure {
            return Ok(());
        }
        let is_of_parent = owned.rrtype == DS && owned.owner != ROOT;
        let signer = signer_of(owned, is_of_parent, self.claim.zone.as_deref());
        let status = self.status(signer, &owned.owner, is_of_parent).await?;
        if status.security == Security::Insecure {
            owned.security = Security::Insecure;
            // A client may validate this zone, with other trust anchors or algorithms.
            for proof in wildcard_proofs(owned, &self.claim.authority) {
                self.result.authority.push(OwnedRRset { security: Security::Insecure, ..proof });
            }
        } else if let Some(wildcard) = self.chain.check(owned, &status)? {
            self.expanded(owned, wildcard, &status)?;
        }
        Ok(())
    }

    /// Check the proof that no name closer than *wildcard* matches the owner of *owned*.
    fn expanded(
        &mut self,
        owned: &mut OwnedRRset,
        wildcard: Name,
        status: &ZoneStatus,
    ) -> Result<()> {
        let proofs = self.proofs_of(status, &owned.owner)?;
        let proof = proofs.wildcard(&owned.owner, &wildcard, self.chain.budget)?;
        if proof.ok_or(Fallback::Validation)?.is_opt_out {
            owned.security = Security::Insecure;
        } else {
            self.wildcards.push((status.zone.clone(), wildcard, owned.clone()));
        }
        self.result.authority.extend_from_slice(&proofs.owned);
        Ok(())
    }

    /// Cache a proof that the *target* of an alias is below an insecure delegation. A server that
    /// hosts both zones may never send it again.
    fn note_insecure_target(&mut self, target: &[u8]) -> Result<()> {
        let signer = signer_of_proofs(&self.claim.authority, target, false);
        let status = signer.and_then(|signer| self.chain.known(signer));
        if let Some(status) = status.filter(|status| status.security == Security::Secure) {
            let proofs = self.proofs_of(&status, target)?;
            if self.chain.note_delegation(target, &proofs)? {
                self.result.authority.extend_from_slice(&proofs.owned);
            }
        }
        Ok(())
    }

    /// Validate the negative answer for *target*, and return the authority RRsets to keep.
    async fn negative(&mut self, target: &[u8]) -> Result<Vec<OwnedRRset>> {
        let is_of_parent = self.claim.question.qtype == DS && target != ROOT;
        let signer = signer_of_proofs(&self.claim.authority, target, is_of_parent).map(Name::from);
        let status = self.status(signer.as_deref(), target, is_of_parent).await?;
        if status.security == Security::Secure {
            return self.signed_negative(target, &status);
        }
        self.result.security = Security::Insecure;
        self.claim.authority.iter_mut().for_each(|owned| owned.security = Security::Insecure);
        Ok(take(&mut self.claim.authority))
    }

    fn signed_negative(&mut self, target: &[u8], status: &ZoneStatus) -> Result<Vec<OwnedRRset>> {
        let proofs = self.proofs_of(status, target)?;
        let proof = proofs.absence(target, self.claim.question.qtype, self.chain.budget)?;
        let proof = proof.ok_or(Fallback::Validation)?;
        if self.claim.rcode == NXDOMAIN && proof.absence == Absence::Type {
            // The absence of a wildcard must be proven too (RFC 5155 section 8.4).
            require(!proof.is_opt_out)?;
            self.result.rcode = NOERROR;
        }
        let mut soa = take(&mut self.claim.authority).into_iter().find(|each| each.rrtype == SOA);
        if let Some(soa) = &mut soa {
            require(*soa.owner == *status.zone)?;
            self.chain.check(soa, status)?;
        }
        if proof.is_opt_out {
            self.result.security = Security::Insecure;
        } else {
            self.result.denial_zone = Some(status.zone.to_vec());
        }
        Ok(soa.into_iter().chain(proofs.owned.iter().cloned()).collect())
    }

    /// Return the status of the zone of a record at *name*. A secure zone requires a *signer*.
    async fn status(
        &mut self,
        signer: Option<&[u8]>,
        name: &[u8],
        is_of_parent: bool,
    ) -> Result<Rc<ZoneStatus>> {
        let name = if is_of_parent { parent(name) } else { name };
        let status = self.chain.zone_of(name, signer, self.claim.zone.as_deref()).await?;
        require(signer.is_some() || status.security == Security::Insecure)?;
        if let Some(error) = status.error.as_deref() {
            push_unique(&mut self.result.errors, error.clone());
        }
        Ok(status)
    }

    fn proofs_of(&mut self, status: &ZoneStatus, name: &[u8]) -> Result<Rc<Proofs>> {
        if let Some(proofs) = self.proofs.iter().find(|proofs| proofs.zone == status.zone) {
            return Ok(proofs.clone());
        }
        let proofs = Rc::new(self.chain.check_proofs(&self.claim.authority, status, name)?);
        self.proofs.push(proofs.clone());
        Ok(proofs)
    }
}

fn is_supported(claim: &Claim) -> bool {
    matches!(claim.rcode, NOERROR | NXDOMAIN)
        && !matches!(claim.question.qtype, ANY | RRSIG)
        && !claim.answer.iter().any(|owned| matches!(owned.rrtype, DNAME | RRSIG))
}

/// Return whether *claim* is NXDOMAIN or NODATA for *target*, the end of its aliases.
fn is_negative(claim: &Claim, target: &[u8]) -> bool {
    let is_wanted = |each: &OwnedRRset| each.owner == target && each.rrtype == claim.question.qtype;
    claim.answer.is_empty() || !(claim.is_open || claim.answer.iter().any(is_wanted))
}

/// Return the name at which the alias chain of *claim* ends, or None if an alias is malformed.
fn end_of_aliases(claim: &Claim) -> Option<Name> {
    let mut name = Cow::from(&claim.question.qname);
    for owned in &claim.answer {
        if owned.rrtype == CNAME && claim.question.qtype != CNAME && name == owned.owner {
            (name, _) = split_name(owned.rdatas.first()?)?;
        }
    }
    Some(name.into_owned())
}

fn push_unique<T: PartialEq>(items: &mut Vec<T>, item: T) {
    if !items.contains(&item) {
        items.push(item);
    }
}
