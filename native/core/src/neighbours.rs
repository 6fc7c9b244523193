//! The MAC addresses of the clients in the node's own networks (`dns_node.dns.answer.neighbours`).

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::access::Networks;
use crate::router_options::{Forwarded, Mac};

/// A copy of the worker's neighbour table. It is empty unless a setting lists a MAC address.
#[derive(Clone, Debug, Default)]
pub struct Neighbours {
    networks: Networks,
    /// A host without a MAC address here is identified by its IP address alone.
    macs: BTreeMap<u128, Option<Mac>>,
}

impl Neighbours {
    /// Return an empty table for the hosts in *networks*.
    pub fn new(networks: Networks) -> Self {
        Neighbours { networks, macs: BTreeMap::new() }
    }

    /// Set the MAC address of *address*, which may be empty. None removes the entry.
    pub fn update(&mut self, address: IpAddr, mac: Option<&str>) {
        match mac {
            Some(text) => self.macs.insert(key(address), Mac::parse(text)),
            None => self.macs.remove(&key(address)),
        };
    }

    /// Return whether the client at *address* should have a MAC address, but none is known.
    #[inline]
    pub fn is_unresolved(&self, address: IpAddr) -> bool {
        self.networks.lists(address) && !self.macs.contains_key(&key(address))
    }

    /// Return the client that a router has *named*, or else *source*, with its MAC address.
    #[inline]
    pub fn identify(&self, named: Forwarded, source: IpAddr) -> Forwarded {
        if self.macs.is_empty() || named.mac.is_some() {
            return named;
        }
        let address = named.address.unwrap_or(source);
        Forwarded { mac: self.macs.get(&key(address)).copied().flatten(), ..named }
    }
}

fn key(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().into(),
        IpAddr::V6(address) => address.into(),
    }
}
