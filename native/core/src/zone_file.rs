//! Zone files, read without Python: a shortcut to `dns_node.dns.zone.master_file`.
//!
//! `read` takes the lines that it is sure of, and hands up every other one.  What it takes equals
//! what the definition reads.  `staged` prepares rows for the store, as `dns_node.store` does.

pub mod compare;
pub mod contents;
pub mod digest;
pub mod encoding;
pub mod fields;
pub mod lines;
pub mod node;
pub mod order;
pub mod rdata;
pub mod read;
pub mod sieve;
pub mod staged;
