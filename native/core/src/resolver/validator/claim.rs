//! The records that a validation asks for, its result, and the conditions for falling back.

use std::future::Future;
use std::pin::Pin;

use crate::resolver::budget::Allowance;
use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::question::{Claim, ExtendedError, Name, OwnedRRset, Question, Security};

/// Fetches a DS or DNSKEY RRset without validating it. With the flag, a server has to be asked.
pub type Fetch<'a> =
    &'a dyn Fn(Question, bool) -> Pin<Box<dyn Future<Output = Result<Claim>> + 'a>>;

/// The result of a validation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ValidationResult {
    /// The status of the least secure part.
    pub security: Security,
    /// The answer. A secure RRset keeps only the accepted signatures, and does not outlive them.
    pub answer: Vec<OwnedRRset>,
    /// The SOA and the proofs that the answer needs.
    pub authority: Vec<OwnedRRset>,
    /// The reasons for an insecure status.
    pub errors: Vec<ExtendedError>,
    /// The response code. NXDOMAIN becomes NOERROR if the proofs show that the name exists.
    pub rcode: u16,
    /// The zone that securely proved a negative answer.
    pub denial_zone: Option<Name>,
}

/// Fall back unless *condition* holds.
pub fn require(condition: bool) -> Result<()> {
    condition.then_some(()).ok_or(Fallback::Validation)
}

/// Fall back unless *amount* fits in the first half of an *allowance* of *limit*. The other half
/// lets Python repeat all the work after a fallback.
pub fn require_headroom(allowance: &Allowance, amount: usize, limit: usize) -> Result<()> {
    (allowance.spent.get() + amount <= limit / 2).then_some(()).ok_or(Fallback::Limit)
}

/// Return *claim* with the TTLs that remain at *now_s*, or None if one has expired.
pub fn aged(mut claim: Claim, now_s: f64) -> Option<Claim> {
    let age_s = claim.said_s.take().map_or(0, |said_s| (now_s - said_s) as u32);
    if age_s > 0 {
        for owned in claim.answer.iter_mut().chain(&mut claim.authority) {
            owned.ttl_s = owned.ttl_s.checked_sub(age_s).filter(|left_s| *left_s > 0)?;
        }
    }
    Some(claim)
}
