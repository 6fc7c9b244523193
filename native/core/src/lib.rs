//! The native data path of dns-node: what a worker does with a packet, without Python.
//!
//! `respond` is a shortcut to `dns_node.dns.answer.respond.respond`, which defines every answer:
//! it may always punt (`Decision::Punt`), and what it answers equals the definition octet for
//! octet.  Nothing is allocated for a packet that is answered.
#![deny(unsafe_code)]
#![deny(missing_docs)]

pub mod access;
pub mod additional;
pub mod ahead;
pub mod allocator;
pub mod cached_reply;
pub mod client;
pub mod client_set;
pub mod client_subnet;
pub mod clock;
pub mod closest_zone;
#[rustfmt::skip] // it is generated
pub mod config;
pub mod cookies;
pub mod counter_table;
pub mod counters;
pub mod data_file;
pub mod decision;
pub mod denial;
pub mod device_id;
pub mod device_rules;
pub mod devices;
pub mod dns64;
pub mod doh;
pub mod domain_sets;
pub mod edns;
pub mod exchange;
pub mod find;
pub mod geo;
pub mod guess;
pub mod hpack;
pub mod lookup;
pub mod mapping;
pub mod message;
pub mod message_cache;
pub mod name;
pub mod neighbours;
pub mod nsec3;
pub mod outbox;
pub mod overlay;
pub mod padding;
pub mod page;
pub mod pinned;
pub mod pool_answer;
pub mod query;
pub mod query_lines;
pub mod rate;
pub mod recursion;
pub mod refused_clients;
pub mod resolver;
pub mod respond;
pub mod return_address;
pub mod round_robin;
pub mod router_options;
pub mod rows;
pub mod rrtypes;
pub mod sampler;
pub mod scratch;
pub mod sections;
pub mod serve;
pub mod settings;
pub mod shared_block;
pub mod siphash;
pub mod snapshot;
pub mod socket;
pub mod spelling;
pub mod store;
pub mod stored_views;
pub mod tcp;
pub mod transport;
pub mod tree;
pub mod turn;
pub mod views;
pub mod witness;
pub mod zone_file;
pub mod zone_transfer;

pub use access::Networks;
pub use client::Client;
pub use decision::{Decision, Facts};
pub use respond::{respond, respond_limited, respond_servfail};
pub use scratch::Scratch;
pub use settings::Settings;
pub use snapshot::Snapshot;
pub use store::{Store, StoreError};
pub use transport::Transport;
