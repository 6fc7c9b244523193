//! DNSSEC validation (`dns_node.resolver.validator`).
//!
//! The core finds responses secure or insecure. Only Python declares anything bogus.

pub mod aggressive_cache;
pub mod anchors;
mod chain_of_trust;
mod claim;
mod claim_validation;
mod denial;
mod ds_selection;
pub mod keys;
mod names;
mod nsec3_proofs;
pub(super) mod proofs;
pub mod records;
mod signature;
pub mod validation;
pub mod zone_status;
