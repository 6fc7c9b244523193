//! The settings of a resolver. `dns_node.resolver.settings` documents the fields and their defaults.
#![allow(missing_docs)]

use serde::Deserialize;

/// Limits on the total work that one client question may cause.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct Limits {
    pub time_max_s: f64,
    pub queries_max: usize,
    pub octets_max: usize,
    pub restarts_max: usize,
    pub depth_max: usize,
    pub aliases_max: usize,
    pub name_servers_max: usize,
    pub addresses_per_name_server_max: usize,
    pub address_lookups_per_cut_max: usize,
    pub referrals_max: usize,
    pub checks_max: usize,
    pub checks_per_rrset_max: usize,
    pub failures_per_rrset_max: usize,
    pub signatures_per_rrset_max: usize,
    pub ds_max: usize,
    pub keys_of_one_tag_max: usize,
    pub nsec3_iterations_max: usize,
    pub nsec3_per_answer_max: usize,
    pub nsec3_hashes_max: usize,
    pub inception_skew_s: u32,
    pub expiration_skew_s: u32,
}

/// The bounds for TTLs and stale data.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct CacheSettings {
    pub ttl_min_s: u32,
    pub ttl_max_s: u32,
    pub negative_ttl_max_s: u32,
    pub bare_negative_ttl_s: u32,
    pub stale_max_s: u32,
    pub stale_ttl_s: u32,
    pub stale_client_timeout_s: f64,
}

/// The settings that the core reads.
#[derive(Clone, Debug, Deserialize)]
pub struct ResolverSettings {
    pub success_rcodes: Vec<u16>,
    pub server_port: u16,
    pub minimised_types: Vec<u16>,
    pub does_ipv4: bool,
    pub does_ipv6: bool,
    pub minimises_qname: bool,
    pub mixes_case: bool,
    pub has_cookies: bool,
    pub accepts_sha1: bool,
    pub synthesizes: bool,
    pub limits: Limits,
    pub cache: CacheSettings,
}
