//! Builds the chain of trust from a trust anchor to the keys of a zone (RFC 4035 section 5.2).

use std::cell::RefCell;
use std::rc::Rc;

use crate::name::is_at_or_below;
use crate::resolver::budget::Budget;
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::question::{
    parent, Claim, ExtendedError, Name, OwnedRRset, Question, Security,
};
use crate::resolver::validator::anchors::Anchors;
use crate::resolver::validator::claim::{aged, require, Fetch};
use crate::resolver::validator::denial::{Absence, Proof};
use crate::resolver::validator::ds_selection::{choose_ds, matching_keys};
use crate::resolver::validator::keys::{is_supported, ZoneKey};
use crate::resolver::validator::names::{between, name_text};
use crate::resolver::validator::proofs::{
    has_signer, nsec3_of, nsec_of, signer_of, signer_of_proofs, Proofs,
};
use crate::resolver::validator::records::{parse_ds, DsRecord};
use crate::resolver::validator::signature::Verifier;
use crate::resolver::validator::zone_status::{ZoneStatus, ZoneStatusCache};
use crate::rrtypes::{CNAME, DNSKEY, DS, NSEC, NSEC3};

const TTL_S_MAX: u32 = 86_400;
const INSECURE_TTL_S_MAX: u32 = 3600;
const NSECS_MAX: usize = 8;
/// Maximum number of names that are checked for an insecure delegation with unrequested proofs.
const NAMES_NOTED_MAX: usize = 4;

const DNSSEC_BOGUS: u16 = 6;
const NEGATIVE_TRUST_ANCHOR: u16 = 33;

/// The state that all validations share.
pub struct ValidatorState {
    pub accepts_sha1: bool,
    pub anchors: RefCell<Anchors>,
    pub zone_statuses: RefCell<ZoneStatusCache>,
    pub verifier: Verifier,
}

/// Establishes the keys and security status of the zones that one validation needs.
pub struct ChainOfTrust<'a, 'f> {
    state: &'a ValidatorState,
    pub budget: &'a Budget,
    now_s: f64,
    fetch: Fetch<'f>,
    /// Within one validation, results with a TTL of 0 are used too.
    found: Vec<Rc<ZoneStatus>>,
}

impl<'a, 'f> ChainOfTrust<'a, 'f> {
    pub fn new(
        state: &'a ValidatorState,
        budget: &'a Budget,
        now_s: f64,
        fetch: Fetch<'f>,
    ) -> Self {
        ChainOfTrust { state, budget, now_s, fetch, found: Vec::new() }
    }

    /// Return the status, secure or insecure, of the zone that contains *name*. That is *signer* if
    /// a signature names one; otherwise the search starts at *hint*, a zone at or above *name*.
    pub async fn zone_of(
        &mut self,
        name: &[u8],
        signer: Option<&[u8]>,
        hint: Option<&[u8]>,
    ) -> Result<Rc<ZoneStatus>> {
        let Some(signer) = signer else { return self.enclosing(name, hint).await };
        if self.has_closer_negative_anchor(signer, name) {
            return self.enclosing(name, hint).await;
        }
        require(self.may_speak_for(signer, name))?;
        self.status_of(signer, None).await
    }

    /// The records of *zone* don't count for a *name* that has a closer trust anchor.
    fn may_speak_for(&self, zone: &[u8], name: &[u8]) -> bool {
        if self.has_closer_negative_anchor(zone, name) {
            return false;
        }
        self.state.anchors.borrow().closest(name).is_none_or(|anchor| anchor.len() <= zone.len())
    }

    fn has_closer_negative_anchor(&self, zone: &[u8], name: &[u8]) -> bool {
        let negative = self.state.anchors.borrow().closest_negative(name, self.now_s);
        negative.is_some_and(|negative| negative.len() > zone.len())
    }

    /// Return the known status of *zone*.
    pub fn known(&self, zone: &[u8]) -> Option<Rc<ZoneStatus>> {
        let found = self.found.iter().rfind(|status| *status.zone == *zone).cloned();
        found.or_else(|| self.state.zone_statuses.borrow_mut().find(zone, self.now_s))
    }

    /// Return whether *proofs* show an insecure delegation at or above *name*, and cache that.
    pub fn note_delegation(&mut self, name: &[u8], proofs: &Proofs) -> Result<bool> {
        let mut names = between(&proofs.zone, name);
        names.truncate(NAMES_NOTED_MAX);
        let cost = proofs.rounds() * names.len() * (names.len() + 3);
        if self.budget.hashes.spent.get() + cost > self.budget.limits.nsec3_hashes_max {
            return Ok(false);
        }
        for below in names {
            let is_known = self.known(below).is_some_and(|status| status.is_cut);
            if is_known || !self.may_speak_for(&proofs.zone, below) {
                break;
            }
            if proofs.absence(below, DS, self.budget)?.is_some_and(Proof::is_insecure_cut) {
                self.store_status(self.insecure(below, proofs.ttl_s(), None));
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Verify *owned* with the keys of a secure zone. Return the wildcard that it came from, if any.
    pub fn check(&self, owned: &mut OwnedRRset, status: &ZoneStatus) -> Result<Option<Name>> {
        self.state.verifier.check_rrset(owned, &status.zone, &status.keys, self.budget, self.now_s)
    }

    /// Verify the NSEC and NSEC3 RRsets that a secure zone signed, for a proof about *name*.
    pub fn check_proofs(
        &self,
        authority: &[OwnedRRset],
        status: &ZoneStatus,
        name: &[u8],
    ) -> Result<Proofs> {
        let zone = status.zone.clone();
        let is_proof = |each: &&OwnedRRset| matches!(each.rrtype, NSEC | NSEC3);
        let signed = authority.iter().filter(is_proof).filter(|each| has_signer(each, &zone));
        let owned: Vec<_> = signed.cloned().collect();
        require(owned.len() <= NSECS_MAX.min(self.budget.limits.nsec3_per_answer_max))?;
        let is_well_formed = |each| nsec_of(each).is_some() || nsec3_of(each, &zone).is_some();
        require(owned.iter().all(is_well_formed))?;
        let mut proofs = Proofs { zone, owned };
        proofs.require_affordable(name, self.budget)?;
        for owned in &mut proofs.owned {
            // A record expanded from a wildcard says nothing about the place where it appears.
            require(self.check(owned, status)?.is_none())?;
        }
        Ok(proofs)
    }

    /// Check every name down to *name* for a zone cut, because unsigned data is acceptable only
    /// below a proven insecure delegation.
    async fn enclosing(&mut self, name: &[u8], hint: Option<&[u8]>) -> Result<Rc<ZoneStatus>> {
        let anchor = match self.anchor(name) {
            Ok(anchor) => anchor,
            Err(insecure) => return Ok(insecure),
        };
        let hint = hint.filter(|hint| is_at_or_below(name, hint) && is_at_or_below(hint, anchor));
        let start = hint.unwrap_or(anchor);
        let mut current = self.status_of(start, None).await?;
        for below in between(start, name) {
            if current.security != Security::Secure {
                break;
            }
            let found = self.status_of(below, Some(&current)).await?;
            if found.is_cut {
                current = found;
            }
        }
        Ok(current)
    }

    /// Return the status of *zone*. A search for zone cuts passes the status of the zone *above*.
    /// In all other cases the zone is claimed to exist, and a proof of the opposite falls back.
    async fn status_of(
        &mut self,
        zone: &[u8],
        above: Option<&Rc<ZoneStatus>>,
    ) -> Result<Rc<ZoneStatus>> {
        if let Err(insecure) = self.anchor(zone) {
            return Ok(insecure);
        }
        let is_usable = |status: &ZoneStatus| {
            status.security >= Security::Insecure || (!status.is_cut && above.is_some())
        };
        if let Some(known) = self.known(zone) {
            return require(is_usable(&known)).and(Ok(known));
        }
        let status = Box::pin(self.determine_status(zone, above)).await?;
        require(is_usable(&status))?;
        Ok(self.store_status(status))
    }

    /// Return the closest trust anchor of *name*. If there is none, or a negative trust anchor is
    /// at least as close, return an insecure status instead.
    fn anchor<'n>(&self, name: &'n [u8]) -> std::result::Result<&'n [u8], Rc<ZoneStatus>> {
        let anchors = self.state.anchors.borrow();
        let anchor = anchors.closest(name).ok_or_else(|| self.insecure(name, 0, None))?;
        match anchors.closest_negative(name, self.now_s) {
            Some(negative) if negative.len() >= anchor.len() => {
                let error = (NEGATIVE_TRUST_ANCHOR, format!("at {}", name_text(negative)));
                Err(self.insecure(name, 0, Some(error)).into())
            }
            _ => Ok(anchor),
        }
    }

    fn store_status(&mut self, status: ZoneStatus) -> Rc<ZoneStatus> {
        let status = Rc::new(status);
        if status.error.as_ref().is_none_or(|error| error.code != NEGATIVE_TRUST_ANCHOR) {
            self.found.push(status.clone());
            self.state.zone_statuses.borrow_mut().put(status.clone());
        }
        status
    }

    async fn determine_status(
        &mut self,
        zone: &[u8],
        above: Option<&Rc<ZoneStatus>>,
    ) -> Result<ZoneStatus> {
        let anchors = self.state.anchors.borrow().trusted.get(zone).cloned();
        if let Some(records) = anchors {
            return self.keys(zone, records, TTL_S_MAX).await;
        }
        let claim = self.fetch_ds(zone).await?;
        let is_answer = |each: &OwnedRRset| each.owner == zone && matches!(each.rrtype, DS | CNAME);
        let answer = claim.answer.into_iter().find(is_answer);
        let signer = match &answer {
            Some(owned) => signer_of(owned, owned.rrtype == DS, None),
            None => signer_of_proofs(&claim.authority, zone, true),
        };
        let signer = signer.filter(|signer| *signer != zone);
        let status = match above {
            Some(above) if signer.is_none() => above.clone(),
            _ => self.zone_of(parent(zone), signer, claim.zone.as_deref()).await?,
        };
        if status.security != Security::Secure {
            return Ok(ZoneStatus { zone: zone.into(), ..Rc::unwrap_or_clone(status) });
        }
        require(signer.is_some())?;
        let Some(mut owned) = answer else { return self.no_ds(zone, &claim.authority, &status) };
        let wildcard = self.check(&mut owned, &status)?;
        if owned.rrtype == CNAME {
            return Ok(self.no_cut(zone, owned.ttl_s));
        }
        require(wildcard.is_none())?;
        let records: Option<_> = owned.rdatas.iter().map(|rdata| parse_ds(rdata)).collect();
        self.keys(zone, records.ok_or(Fallback::Validation)?, owned.ttl_s).await
    }

    async fn fetch_ds(&self, zone: &[u8]) -> Result<Claim> {
        match aged((self.fetch)(Question::new(zone, DS), false).await?, self.now_s) {
            Some(claim) => Ok(claim),
            None => (self.fetch)(Question::new(zone, DS), true).await,
        }
    }

    fn no_ds(
        &self,
        zone: &[u8],
        authority: &[OwnedRRset],
        above: &ZoneStatus,
    ) -> Result<ZoneStatus> {
        let proofs = self.check_proofs(authority, above, zone)?;
        let proof = proofs.absence(zone, DS, self.budget)?.ok_or(Fallback::Validation)?;
        if proof.is_insecure_cut() {
            return Ok(self.insecure(zone, proofs.ttl_s(), None));
        }
        // Python knows whether a domain that does not exist is private.
        require(proof.absence != Absence::Name && !proofs.are_compact_nxdomain())?;
        Ok(self.no_cut(zone, proofs.ttl_s()))
    }

    /// Fetch the DNSKEY RRset of *zone*, and authenticate it with its DS *records* or anchors.
    async fn keys(&self, zone: &[u8], records: Vec<DsRecord>, ttl_s: u32) -> Result<ZoneStatus> {
        let (state, limits) = (self.state, &self.budget.limits);
        let chosen = match choose_ds(records, state.accepts_sha1, limits.ds_max) {
            Ok(chosen) => chosen,
            Err(code) => return Ok(self.insecure(zone, ttl_s, Some((code, name_text(zone))))),
        };
        let answer = (self.fetch)(Question::new(zone, DNSKEY), false).await?.answer;
        let owned = answer.into_iter().find(|each| each.owner == zone && each.rrtype == DNSKEY);
        let mut owned = owned.ok_or(Fallback::Validation)?;
        let mut keys: Vec<_> = owned.rdatas.iter().map(|rdata| ZoneKey::new(rdata)).collect();
        let entries = matching_keys(zone, &keys, &chosen, limits.keys_of_one_tag_max);
        require(!entries.is_empty())?;
        let is_observed =
            owned.security != Security::Secure && state.anchors.borrow().trusted.contains_key(zone);
        // The revocation of a trust anchor can't wait in the queue (RFC 5011 section 2.1).
        require(!(is_observed && keys.iter().any(ZoneKey::is_revoked)))?;
        state.verifier.check_rrset(&mut owned, zone, &entries, self.budget, self.now_s)?;
        let status = self.status(zone, Security::Secure, ttl_s.min(owned.ttl_s).min(TTL_S_MAX));
        if is_observed {
            state.anchors.borrow_mut().observe(owned, self.now_s)?;
        }
        keys.retain(|key| key.may_sign() && is_supported(key.algorithm(), state.accepts_sha1));
        Ok(ZoneStatus { keys: keys.into(), ..status })
    }

    fn status(&self, zone: &[u8], security: Security, ttl_s: u32) -> ZoneStatus {
        ZoneStatus {
            zone: zone.into(),
            security,
            expires_s: self.now_s + f64::from(ttl_s),
            made_s: self.now_s,
            keys: Box::default(),
            error: None,
            is_cut: true,
        }
    }

    fn insecure(&self, zone: &[u8], ttl_s: u32, error: Option<(u16, String)>) -> ZoneStatus {
        let error = error.map(|(code, text)| Box::new(ExtendedError { code, text }));
        ZoneStatus { error, ..self.status(zone, Security::Insecure, ttl_s.min(INSECURE_TTL_S_MAX)) }
    }

    fn no_cut(&self, zone: &[u8], ttl_s: u32) -> ZoneStatus {
        let error = Some((DNSSEC_BOGUS, format!("{} is not a zone", name_text(zone))));
        ZoneStatus { security: Security::Bogus, is_cut: false, ..self.insecure(zone, ttl_s, error) }
    }
}
