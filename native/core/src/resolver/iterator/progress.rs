//! Records how far a resolution has come, so that Python continues at the same point after a
//! fallback (`dns_node.resolver.iterator.handover`).

use std::rc::Rc;

use crate::resolver::question::{LookupResult, Name, Question};
use crate::resolver::upstreams::delegation::Delegation;

/// A position on the way from a known zone down to the zone that answers a question.
#[derive(Clone)]
pub struct Descent {
    /// The zone whose servers are asked.
    pub delegation: Rc<Delegation>,
    /// The length of the name that they are asked about, which may be a minimised one.
    pub name_octets: usize,
    /// Whether names are still minimised.
    pub minimises: bool,
    /// Whether the delegation is from a referral of this descent, rather than from the cache.
    pub is_referred: bool,
}

/// The work of a resolution that the caches do not show.
#[derive(Default)]
pub struct Progress {
    /// The results for the names of the alias chain before the current name.
    pub aliases: Vec<(Question, LookupResult)>,
    /// The last position of each descent, in the order in which they began.
    pub descents: Vec<(Question, Descent)>,
    /// The point at which the work on the current name began.
    pub current_name: Checkpoint,
    /// The number of minimised queries (RFC 9156).
    pub minimised: usize,
    /// The zone and the name of each name server that was looked up.
    pub address_lookups: Vec<(Name, Name)>,
    /// The time at which the running validation began.
    pub validation_s: Option<f64>,
}

/// A point in a resolution.
#[derive(Clone, Copy, Default)]
pub struct Checkpoint {
    /// The number of queries before it.
    pub queries: usize,
    /// The number of recorded descents before it.
    pub descents: usize,
}
