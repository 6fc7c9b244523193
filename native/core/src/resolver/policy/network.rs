//! IP networks, for addresses as they appear in rdata: 4 or 16 octets.

use serde::Deserialize;

/// The prefix of IPv4-mapped IPv6 addresses.
pub const MAPPED: &[u8] = b"\0\0\0\0\0\0\0\0\0\0\xFF\xFF";

/// A network address and its prefix length.
#[derive(Deserialize)]
pub struct Network {
    pub address: Vec<u8>,
    pub length: u8,
}

impl Network {
    /// Return whether *address* is of the same family, and in the network.
    pub fn contains(&self, address: &[u8]) -> bool {
        masked(address, self.length).eq(self.address.iter().copied())
    }
}

/// Return the octets of *address* with all but the first *length* bits cleared.
pub fn masked(address: &[u8], length: u8) -> impl Iterator<Item = u8> + '_ {
    address.iter().enumerate().map(move |(at, octet)| {
        let bits = usize::from(length).saturating_sub(8 * at).min(8);
        octet & (0xFF00_u16 >> bits) as u8
    })
}
