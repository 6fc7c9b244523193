//! The data that `tests.model.make_fuzz_seeds` has made with the Python implementation.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use dns_node_core::resolver::question::Name;
use dns_node_core::resolver::settings::ResolverSettings;
use serde::Deserialize;

/// A time at which the signatures are valid.
pub const NOW_S: f64 = 1_800_000_000.0;

pub static SEEDS: LazyLock<Seeds> = LazyLock::new(|| {
    rmp_serde::from_slice(include_bytes!("../../resolver.msgpack"))
        .expect("the seeds are out of date: run `python -m tests.model.make_fuzz_seeds`")
});

#[derive(Deserialize)]
pub struct Seeds {
    /// The default settings.
    pub settings: ResolverSettings,
    /// Inputs for `responses`.
    pub responses: Vec<Vec<u8>>,
    pub signed: SignedZones,
    /// The settings of a policy with one zone, rebinding protection and DNS64.
    pub policy: Vec<u8>,
    /// Rule tables for that zone.
    pub tables: Vec<Vec<u8>>,
}

/// A signed root zone and its children, which have no children of their own.
#[derive(Deserialize)]
pub struct SignedZones {
    /// The DS rdata of the root.
    pub anchor: Vec<u8>,
    /// All names that exist, including empty non-terminals.
    pub names: BTreeSet<Name>,
    /// The zones that are unsigned or use opt-out.
    pub insecure: Vec<Name>,
    pub rrsets: Vec<SignedRRset>,
    /// Genuine responses.
    pub responses: Vec<Vec<u8>>,
}

/// An RRset that one of the zones has signed.
#[derive(Deserialize)]
pub struct SignedRRset {
    pub owner: Name,
    pub rrtype: u16,
    pub ttl_s: u32,
    pub rdatas: Vec<Vec<u8>>,
}
