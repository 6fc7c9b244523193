//! The OPT record of a reply and what it carries (`dns_node.dns.answer.edns`).

use crate::client_subnet::SUBNET_OCTETS_MAX;
use crate::transport::{Transport, UDP_SIZE_OCTETS};

/// Options of EDNS that matter here.
pub const NSID: u16 = 3;
/// Client Subnet (RFC 7871).
pub const CLIENT_SUBNET: u16 = 8;
/// COOKIE (RFC 7873).
pub const COOKIE: u16 = 10;
/// edns-tcp-keepalive (RFC 7828).
pub const TCP_KEEPALIVE: u16 = 11;
const EDE: u16 = 15;

/// Info codes of RFC 8914.
pub const OTHER_ERROR: u16 = 0;
/// There is no store yet.
pub const NOT_READY: u16 = 14;
/// The client may not ask.
pub const PROHIBITED: u16 = 18;
/// None of our zones encloses the name.
pub const NOT_AUTHORITATIVE: u16 = 20;
/// The type is none that can be asked for.
pub const INVALID_QUERY_TYPE: u16 = 30;

/// NSID returns no more of the identity.
const IDENTITY_SIZE_OCTETS_MAX: usize = 128;
/// Header, NSID, Client Subnet, COOKIE, keepalive, extended error.
const OPT_OCTETS_MAX: usize =
    11 + 4 + IDENTITY_SIZE_OCTETS_MAX + 4 + SUBNET_OCTETS_MAX + 4 + 40 + 6 + 6;

/// The OPT record of a query; the first option of each code counts.
#[derive(Clone, Copy, Debug)]
pub struct Edns<'q> {
    /// The largest datagram that the client takes; at least 512.
    pub payload_size_octets: u16,
    /// The version.
    pub version: u8,
    /// DO.
    pub is_do: bool,
    /// Whether there is an NSID option.
    pub has_nsid: bool,
    /// The data of the Client Subnet option.
    pub subnet: Option<&'q [u8]>,
    /// The data of the COOKIE option.
    pub cookie: Option<&'q [u8]>,
    /// The data of the keepalive option.
    pub keepalive: Option<&'q [u8]>,
    /// All options in wire format, for `find_option`; empty unless the version is 0.
    pub options: &'q [u8],
}

/// Return the size that a reply may have.
pub fn reply_size_octets_max(edns: Option<&Edns<'_>>, transport: Transport) -> usize {
    match edns {
        _ if !transport.is_datagram() => transport.size_octets_max(),
        None => 512,
        Some(edns) => usize::from(edns.payload_size_octets).min(transport.size_octets_max()),
    }
}

/// An OPT record, or nothing.
pub struct Opt {
    octets: [u8; OPT_OCTETS_MAX],
    size: usize,
}

impl Opt {
    /// No OPT record, for a query without one.
    pub fn none() -> Opt {
        Opt { octets: [0; OPT_OCTETS_MAX], size: 0 }
    }

    /// Return the OPT record that answers *edns*.  *cookie* is the data of the COOKIE option, empty
    /// for none; *idle_timeout_s* is 0 over UDP; *error* is an info code without text.  *subnet*
    /// is the data of the query's Client Subnet option, and the scope of the reply.
    pub fn answer(
        edns: &Edns<'_>,
        rcode: u16,
        nsid: &[u8],
        subnet: Option<(&[u8], u8)>,
        cookie: &[u8],
        idle_timeout_s: u32,
        error: Option<u16>,
    ) -> Opt {
        let mut opt = Opt::none();
        let flags = if edns.is_do { 0x80 } else { 0 };
        let [high, low] = UDP_SIZE_OCTETS.to_be_bytes();
        opt.put(&[0, 0, 41, high, low, (rcode >> 4) as u8, 0, flags, 0, 0, 0]);
        if edns.has_nsid && !nsid.is_empty() {
            opt.put_option(NSID, &nsid[..nsid.len().min(IDENTITY_SIZE_OCTETS_MAX)]);
        }
        if let Some((data, scope)) = subnet {
            opt.put_option(CLIENT_SUBNET, data);
            opt.octets[opt.size - data.len() + 3] = scope;
        }
        if !cookie.is_empty() {
            opt.put_option(COOKIE, cookie);
        }
        if idle_timeout_s != 0 && edns.keepalive.is_some() {
            let timeout = idle_timeout_s.saturating_mul(10).min(65535) as u16;
            opt.put_option(TCP_KEEPALIVE, &timeout.to_be_bytes());
        }
        if let Some(error) = error {
            opt.put_option(EDE, &error.to_be_bytes());
        }
        let size = (opt.size - 11) as u16;
        opt.octets[9..11].copy_from_slice(&size.to_be_bytes());
        opt
    }

    /// The record.
    pub fn octets(&self) -> &[u8] {
        &self.octets[..self.size]
    }

    fn put_option(&mut self, code: u16, data: &[u8]) {
        self.put(&code.to_be_bytes());
        self.put(&(data.len() as u16).to_be_bytes());
        self.put(data);
    }

    fn put(&mut self, octets: &[u8]) {
        self.octets[self.size..self.size + octets.len()].copy_from_slice(octets);
        self.size += octets.len();
    }
}
