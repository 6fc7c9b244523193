//! Recognises the node's own health probes (`dns_node.wire.health_probe`).

use std::net::{Ipv4Addr, Ipv6Addr};

use crate::client::Client;
use crate::transport::Transport;

/// The query after its ID.
const PROBE: &[u8; 25] = b"\0\0\0\x01\0\0\0\0\0\0\x02id\x06server\0\0\x10\0\x03";

/// Return whether *query* is a health probe from this machine.
#[inline]
pub fn is_probe(query: &[u8], client: &Client) -> bool {
    query.len() == 2 + PROBE.len()
        && query.ends_with(PROBE)
        && (client.address == Ipv4Addr::LOCALHOST || client.address == Ipv6Addr::LOCALHOST)
        && matches!(client.transport, Transport::Udp | Transport::Tcp)
}
