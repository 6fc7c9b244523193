//! The EDNS Client Subnet option (`dns_node.dns.wire.client_subnet`).

use std::net::IpAddr;

/// The data of the longest option.
pub const SUBNET_OCTETS_MAX: usize = 4 + 16;

/// The option of a query (RFC 7871 section 6).
#[derive(Clone, Copy, Debug)]
pub struct Subnet<'q> {
    /// As it was sent.
    pub data: &'q [u8],
    /// The address in it; None if the source prefix has no bits.
    pub address: Option<IpAddr>,
}

impl<'q> Subnet<'q> {
    /// Return the option with *data*; None if it is malformed.
    pub fn parse(data: &'q [u8]) -> Option<Self> {
        let (&[0, family, source, 0], given) = data.split_first_chunk()? else { return None };
        let bits = *[0, 32, 128].get(usize::from(family))?;
        if source > bits || given.len() != usize::from(source).div_ceil(8) {
            return None;
        }
        let Some(last) = given.last() else { return Some(Subnet { data, address: None }) };
        if source % 8 != 0 && last << (source % 8) != 0 {
            return None;
        }
        let mut octets = [0; 16];
        octets[..given.len()].copy_from_slice(given);
        let [a, b, c, d, ..] = octets;
        let address = if family == 1 { IpAddr::from([a, b, c, d]) } else { IpAddr::from(octets) };
        Some(Subnet { data, address: Some(address) })
    }

    /// Say whether the address is one of IPv6 in which IPv4 may be embedded.  The readers of geo
    /// databases count the prefixes of these in different ways.
    pub fn may_embed_ipv4(&self) -> bool {
        matches!(self.address, Some(IpAddr::V6(address)) if u128::from(address) >> 48 == 0)
    }
}
