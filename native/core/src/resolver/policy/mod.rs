//! Block lists and other rules for questions and answers (`dns_node.resolver.policy`).

mod aaaa_filter;
pub mod check;
mod compact_denial;
mod decision;
pub mod difference;
mod dns64;
mod filters;
mod local_names;
mod network;
mod rebinding;
mod rpz;
mod rpz_match;
mod rpz_rules;
pub mod rpz_table;
mod special_names;
