//! Verifies the signatures of one RRset (RFC 4035 section 5.3).
//!
//! The first failure falls back, as do keys with colliding tags. So the core stays below the limits
//! against KeyTrap without counting failures.

use std::cell::RefCell;
use std::hash::RandomState;

use hashlink::LruCache;
use sha2::{Digest, Sha256};

use crate::name::is_at_or_below;
use crate::resolver::budget::Budget;
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::question::{ancestors, Name, OwnedRRset, Security};
use crate::resolver::settings::Limits;
use crate::resolver::validator::claim::{require, require_headroom};
use crate::resolver::validator::keys::ZoneKey;
use crate::resolver::validator::names::{label_count, wildcard_at};
use crate::resolver::validator::records::{parse_signature, Signature};
use crate::rrtypes::DNSKEY;

/// Maximum number of successful verifications that are remembered.
const VERIFIED_MAX: usize = 16_384;
const CLASS_IN: u16 = 1;

/// Return the well-formed signatures of *owned* that cover its type.
pub fn parse_signatures(owned: &OwnedRRset) -> impl Iterator<Item = Signature<'_>> {
    let parsed = owned.signatures.iter().filter_map(|rdata| parse_signature(rdata));
    parsed.filter(|signature| signature.covered == owned.rrtype)
}

/// Verifies signatures. It remembers the good ones, because SOA and NSEC3 records repeat.
pub struct Verifier {
    verified: RefCell<LruCache<[u8; 32], (), RandomState>>,
}

impl Default for Verifier {
    fn default() -> Self {
        Verifier { verified: LruCache::with_hasher(VERIFIED_MAX, RandomState::new()).into() }
    }
}

impl Verifier {
    /// Verify *owned* with the *keys* of *zone*, and mark it secure. Return the wildcard that it
    /// was expanded from, if any. An RRset that is already secure is left as it is.
    pub fn check_rrset(
        &self,
        owned: &mut OwnedRRset,
        zone: &[u8],
        keys: &[ZoneKey],
        budget: &Budget,
        now_s: f64,
    ) -> Result<Option<Name>> {
        if owned.security == Security::Secure {
            return Ok(None);
        }
        let now = now_s as u64 as u32;
        let selected = select_signatures(owned, zone, keys, now, &budget.limits)?;
        let first = &selected[0].0;
        let wildcard = wildcard_owner(&owned.owner, first.labels);
        // The second signature is for validating clients. It is verified here only for DNSKEY.
        let checked = if owned.rrtype == DNSKEY { &selected } else { &selected[..1] };
        require(checked.iter().all(|(_, key)| key.load().is_some()))?;
        require_headroom(&budget.checks, checked.len(), budget.limits.checks_max)?;
        for (signature, key) in checked {
            budget.checks.charge(1)?;
            let data = signed_data(signature, wildcard.as_ref().unwrap_or(&owned.owner), owned);
            self.verify(key, signature.signature, &data)?;
        }
        let left_s = |until: u32| (until.wrapping_sub(now) as i32).max(0) as u32;
        let lifetimes_s = selected.iter().map(|(each, _)| left_s(each.expiration));
        let ttl_s = lifetimes_s.fold(owned.ttl_s.min(first.original_ttl_s), u32::min);
        owned.signatures = selected.into_iter().map(|(each, _)| each.rdata.to_vec()).collect();
        owned.signatures.sort();
        (owned.ttl_s, owned.security) = (ttl_s, Security::Secure);
        Ok(wildcard)
    }

    fn verify(&self, key: &ZoneKey, signature: &[u8], data: &[u8]) -> Result<()> {
        let mut hasher = Sha256::new();
        for part in [key.rdata(), signature, data] {
            hasher.update(part.len().to_be_bytes());
            hasher.update(part);
        }
        let digest: [u8; 32] = hasher.finalize().into();
        let mut verified = self.verified.borrow_mut();
        if verified.get(&digest).is_none() {
            require(key.load().is_some_and(|key| key.verifies_signature(signature, data)))?;
            verified.insert(digest, ());
        }
        Ok(())
    }
}

/// Return the signature to verify and at most one more by another key, each with its key.
fn select_signatures<'a>(
    owned: &'a OwnedRRset,
    zone: &[u8],
    keys: &'a [ZoneKey],
    now: u32,
    limits: &Limits,
) -> Result<Vec<(Signature<'a>, &'a ZoneKey)>> {
    require(is_at_or_below(&owned.owner, zone))?;
    // Fewer labels than the zone has would make a wildcard above it (RFC 4035 section 5.3.1).
    let labels = label_count(zone)..=signed_label_count(&owned.owner);
    let mut possible = Vec::new();
    for each in parse_signatures(owned) {
        if each.signer == zone && labels.contains(&each.labels) && is_valid_at(&each, now, limits) {
            let mut candidates = keys.iter().filter(|key| key.has_id(each.algorithm, each.tag));
            let Some(key) = candidates.next() else { continue };
            require(candidates.next().is_none())?;
            possible.push((each, key));
        }
    }
    possible.sort_by_key(|(signature, _)| signature.algorithm);
    let mut possible = possible.into_iter();
    let (first, first_key) = possible.next().ok_or(Fallback::Validation)?;
    let second = possible.find(|(each, key)| *key != first_key && each.labels == first.labels);
    Ok([(first, first_key)].into_iter().chain(second).collect())
}

/// Times are compared with serial number arithmetic (RFC 4034 section 3.1.5).
fn is_valid_at(signature: &Signature, now: u32, limits: &Limits) -> bool {
    let is_ordered = |early: u32, late: u32| late.wrapping_sub(early) < 1 << 31;
    is_ordered(signature.inception, signature.expiration)
        && is_ordered(signature.inception, now.wrapping_add(limits.inception_skew_s))
        && is_ordered(now.wrapping_sub(limits.expiration_skew_s), signature.expiration)
}

/// Return the octets that *signature* covers (RFC 4034 section 3.1.8.1).
fn signed_data(signature: &Signature, owner: &[u8], owned: &OwnedRRset) -> Vec<u8> {
    let mut data = Vec::with_capacity(512);
    data.extend(signature.head);
    data.extend(&*signature.signer);
    for rdata in &owned.rdatas {
        data.extend(owner);
        data.extend(owned.rrtype.to_be_bytes());
        data.extend(CLASS_IN.to_be_bytes());
        data.extend(signature.original_ttl_s.to_be_bytes());
        data.extend((rdata.len() as u16).to_be_bytes());
        data.extend(rdata);
    }
    data
}

/// Return the wildcard that was signed, if a signature counts fewer *labels* than *owner* has.
fn wildcard_owner(owner: &[u8], labels: usize) -> Option<Name> {
    let encloser = ancestors(owner).nth(label_count(owner) - labels)?;
    (labels < signed_label_count(owner)).then(|| wildcard_at(encloser))
}

/// Return whether the unverified signatures of *owned* show that it was expanded from a wildcard.
pub fn is_expanded(owned: &OwnedRRset) -> bool {
    parse_signatures(owned).any(|each| each.labels < signed_label_count(&owned.owner))
}

/// Return the number of labels without the root and an asterisk (RFC 4034 section 3.1.3).
fn signed_label_count(owner: &[u8]) -> usize {
    label_count(owner.strip_prefix(b"\x01*").unwrap_or(owner))
}
