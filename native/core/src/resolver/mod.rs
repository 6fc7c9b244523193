//! The resolver's fast path. Modules are named after their reference in `dns_node.resolver`.

pub mod budget;
pub mod cache;
pub mod fallback;
pub mod iterator;
pub mod pipeline;
pub mod policy;
pub mod question;
pub mod settings;
pub mod upstreams;
pub mod validator;
