//! The path of a query that is not in the message cache (`dns_node.resolver.pipeline`).

pub mod client_reply;
mod outstanding;
pub mod questions;
pub mod task;
