//! Resolves a question without I/O (`dns_node.resolver.iterator`).
//!
//! The steps are `async` methods of `ResolutionState`, as they are generators in Python. There is no
//! runtime: `Resolution` polls its future after each reply.

mod addresses;
mod aliases;
mod ask_server;
mod ask_zone;
mod early_keys;
pub mod exchange;
mod hedging;
mod lookup_result;
mod priming;
pub mod progress;
mod qname_minimisation;
mod referrals;
pub mod resolution;
pub mod resolution_state;
pub mod resolver;
mod validation;
