//! The EDNS options in which a router that forwards queries names their client
//! (`dns_node.wire.router_options`).

use std::fmt;
use std::net::IpAddr;

use crate::access::Networks;
use crate::client_subnet::Subnet;
use crate::query::{find_option, Query};

/// The codes that dnsmasq uses for `add-mac`, and for `add-mac=base64` and `add-mac=text`.
const MAC_OPTIONS: [u16; 2] = [65001, 65073];

const BASE64_DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// A MAC address. It is displayed as `aa:bb:cc:dd:ee:ff`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mac([u8; 6]);

impl Mac {
    /// Parse a MAC address in the form in which it is displayed; None for any other *text*.
    pub fn parse(text: &str) -> Option<Mac> {
        Mac::decode(text.as_bytes()).filter(|mac| mac.to_string() == text)
    }

    /// Parse the *data* of an option, whose size shows the encoding: binary, Base64 or text.
    fn decode(data: &[u8]) -> Option<Mac> {
        let number = match data.len() {
            8 => data.iter().try_fold(0, |number, octet| {
                Some(number << 6 | BASE64_DIGITS.iter().position(|digit| digit == octet)? as u64)
            })?,
            17 => {
                let mut digits = data.iter().filter(|&&octet| octet != b':');
                if digits.clone().count() != 12 {
                    return None;
                }
                digits.try_fold(0, |number, &octet| {
                    Some(number << 4 | u64::from(char::from(octet).to_digit(16)?))
                })?
            }
            _ => return data.try_into().ok().map(Mac),
        };
        let [_, _, octets @ ..] = number.to_be_bytes();
        Some(Mac(octets))
    }
}

impl fmt::Display for Mac {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [a, b, c, d, e, f] = self.0;
        write!(out, "{a:02x}:{b:02x}:{c:02x}:{d:02x}:{e:02x}:{f:02x}")
    }
}

/// The client that a router has named in a query. The default value names nobody.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Forwarded {
    /// The address in the Client Subnet option, unless the option holds only a prefix.
    pub address: Option<IpAddr>,
    /// The client's MAC address.
    pub mac: Option<Mac>,
}

impl Forwarded {
    /// Return the client that *query* names, provided that its *source* is one of the *routers*.
    #[inline]
    pub fn of(query: &Query<'_>, source: IpAddr, routers: &Networks) -> Forwarded {
        match &query.edns {
            Some(edns) if routers.lists(source) => Forwarded {
                address: edns.subnet.and_then(parse_client_address),
                mac: parse_client_mac(edns.options),
            },
            _ => Forwarded::default(),
        }
    }
}

fn parse_client_address(data: &[u8]) -> Option<IpAddr> {
    let address = Subnet::parse(data)?.address?;
    let bits = if address.is_ipv4() { 32 } else { 128 };
    (data[2] == bits).then(|| address.to_canonical())
}

/// Return None if two options differ: the router then added one, and its client the other.
fn parse_client_mac(options: &[u8]) -> Option<Mac> {
    let mut found = MAC_OPTIONS.iter().filter_map(|&code| find_option(options, code));
    let mac = Mac::decode(found.next()?)?;
    found.all(|data| Mac::decode(data) == Some(mac)).then_some(mac)
}
