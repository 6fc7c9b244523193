//! Where an answer came from, and how long it took.

use std::time::Duration;

use crate::resolver::upstreams::name_servers::NameServer;

/// The tag of cached replies from local names (`dns_node.resolver.pipeline.policy_counts`).
pub const LOCAL_TAG: u32 = 1;

/// The part of the node that supplied an answer (`dns_node.query_log.events.Source`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The node's own zones.
    Zone,
    /// A local or special-use name.
    Local,
    /// One of the resolver's caches.
    Cache,
    /// A server that was asked for this query.
    Upstream,
}

impl Source {
    /// Return the word for the log.
    pub fn name(self) -> &'static str {
        match self {
            Source::Zone => "zone",
            Source::Local => "local",
            Source::Cache => "cache",
            Source::Upstream => "upstream",
        }
    }
}

/// The facts about an answer that its octets do not show.
#[derive(Clone, Copy)]
pub struct Provenance<'a> {
    /// The part of the node that supplied the answer.
    pub source: Source,
    /// The server that answered, if one was asked.
    pub upstream: Option<&'a NameServer>,
    /// How long the client waited for the resolver.
    pub waited: Duration,
}

impl Provenance<'_> {
    /// Return the provenance of an answer that *source* supplied without any wait.
    pub fn immediate(source: Source) -> Self {
        Provenance { source, upstream: None, waited: Duration::ZERO }
    }
}
