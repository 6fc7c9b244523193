//! The servers that the resolver asks (`dns_node.resolver.upstreams`).

pub mod address_table;
pub mod datagrams;
pub mod delegation;
pub mod message;
pub mod name_servers;
pub mod random_numbers;
pub mod response_classifier;
pub mod shared_queries;
