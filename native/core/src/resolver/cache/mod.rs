//! The RRset cache, which Python uses through the binding (`dns_node.resolver.cache`).

pub mod entry_table;
pub mod invalidations;
pub mod packing;
pub mod rrset_cache;
pub mod rrset_entry;
pub mod shared_store;
pub mod stale_entries;
