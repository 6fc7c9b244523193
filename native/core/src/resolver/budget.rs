//! The limit on all the work that one client question causes (`dns_node.resolver.budget`).

use std::cell::Cell;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::settings::Limits;

/// The amount of one kind of work, and its limit.
#[derive(Debug)]
pub struct Allowance {
    /// The work done so far.
    pub spent: Cell<usize>,
    limit: usize,
}

impl Allowance {
    fn new(limit: usize) -> Self {
        Allowance { spent: Cell::new(0), limit }
    }

    /// Charge *amount*. If that would exceed the limit, charge nothing and fall back.
    pub fn charge(&self, amount: usize) -> Result<()> {
        let spent = self.spent.get() + amount;
        (spent <= self.limit).then(|| self.spent.set(spent)).ok_or(Fallback::Limit)
    }
}

/// The work done for one client question. After a fallback, Python gets only the remainder.
#[derive(Debug)]
pub struct Budget {
    /// The limits.
    pub limits: Limits,
    /// Queries to servers.
    pub queries: Allowance,
    /// The size of their replies.
    pub octets: Allowance,
    /// Restarts at the target of an alias.
    pub restarts: Allowance,
    /// Referrals.
    pub referrals: Allowance,
    /// Signature verifications.
    pub checks: Allowance,
    /// Iterations of NSEC3 hashes.
    pub hashes: Allowance,
    /// Address lookups for name servers without glue.
    pub address_lookups: Allowance,
}

impl Budget {
    /// Return an unspent budget.
    pub fn new(limits: Limits) -> Self {
        Budget {
            limits,
            queries: Allowance::new(limits.queries_max),
            octets: Allowance::new(limits.octets_max),
            restarts: Allowance::new(limits.restarts_max),
            referrals: Allowance::new(limits.referrals_max),
            checks: Allowance::new(limits.checks_max),
            hashes: Allowance::new(limits.nsec3_hashes_max),
            address_lookups: Allowance::new(limits.queries_max),
        }
    }
}
