//! The client that a query came from.

use std::net::IpAddr;

use crate::device_id::DeviceId;
use crate::transport::Transport;

/// A client: the address and port that the query came from, and how it came.
#[derive(Clone, Copy, Debug)]
pub struct Client {
    /// The source address (behind a listed proxy, the inner one).
    pub address: IpAddr,
    /// The source port; nobody can be answered at 0.
    pub port: u16,
    /// How the query came.
    pub transport: Transport,
    /// The id in the TLS server name or the URL path. Anybody can send any id.
    pub claimed_id: Option<DeviceId>,
}

impl Client {
    /// Return a client that has sent no id.
    #[inline]
    pub const fn new(address: IpAddr, port: u16, transport: Transport) -> Self {
        Client { address, port, transport, claimed_id: None }
    }
}
