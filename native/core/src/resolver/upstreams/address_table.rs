//! The addresses of name servers, by name and address family, with their expiry times
//! (`dns_node.resolver.upstreams.address_table`).

use std::hash::RandomState;
use std::net::IpAddr;

use hashlink::LinkedHashMap;

use crate::name::is_at_or_below;
use crate::resolver::question::{Name, ALLOCATION_OCTETS};
use crate::rrtypes::{A, AAAA};

/// Time after its last query for which a lookup counts as under way.
const UNDER_WAY_S: f64 = 2.0;
const ENTRY_OCTETS: usize = 256;

/// The result of looking up a name server.
#[derive(Debug, Default)]
pub struct Addresses {
    /// The usable addresses; none if the name has none or the lookup failed.
    pub ips: Vec<IpAddr>,
    /// The expiry time.
    pub expires_s: f64,
    /// Whether the addresses come from a referral.
    pub is_glue: bool,
}

/// Return the address in the *rdata* of an A or AAAA record.
pub fn parse_address(rdata: &[u8]) -> Option<IpAddr> {
    let ipv4 = <[u8; 4]>::try_from(rdata).map(IpAddr::from);
    ipv4.or_else(|_| <[u8; 16]>::try_from(rdata).map(IpAddr::from)).ok()
}

#[derive(Default)]
struct Entry {
    /// The results for A and for AAAA.
    by_type: [Addresses; 2],
    /// The server that a lookup is asking, and the time until which that holds.
    asked: Option<(IpAddr, f64)>,
}

/// The table of one resolver. The name that was used least recently is evicted first.
pub struct AddressTable {
    entries: LinkedHashMap<Name, Entry, RandomState>,
    size_octets: usize,
    size_octets_max: usize,
}

impl AddressTable {
    /// Return an empty table.
    pub fn new(size_octets_max: usize) -> Self {
        AddressTable { entries: LinkedHashMap::default(), size_octets: 0, size_octets_max }
    }

    /// Return the unexpired addresses of *name* with their types, A before AAAA.
    pub fn find(&mut self, name: &[u8], now_s: f64) -> impl Iterator<Item = (u16, &Addresses)> {
        let by_type = self.entries.to_back(name).map_or(&[][..], |entry| &entry.by_type);
        [A, AAAA].into_iter().zip(by_type).filter(move |(_, found)| found.expires_s > now_s)
    }

    /// Store the result of a lookup of type A or AAAA, which has ended.
    pub fn put(&mut self, name: &[u8], rrtype: u16, addresses: Addresses) {
        self.change(name, |entry| {
            entry.by_type[usize::from(rrtype == AAAA)] = addresses;
            entry.asked = None;
        });
    }

    /// Record that a lookup of *name* is asking the server at *address*.
    pub fn note_asking(&mut self, name: &[u8], address: IpAddr, now_s: f64) {
        self.change(name, |entry| entry.asked = Some((address, now_s + UNDER_WAY_S)));
    }

    /// Return the address that a lookup of *name* is asking, or None if none is under way.
    pub fn asked(&self, name: &[u8], now_s: f64) -> Option<IpAddr> {
        let (address, until_s) = self.entries.get(name)?.asked?;
        (until_s > now_s).then_some(address)
    }

    /// Remove the names at and below *apex*.
    pub fn flush(&mut self, apex: &[u8]) {
        self.entries.retain(|name, _| !is_at_or_below(name, apex));
        self.size_octets = self.entries.iter().map(|(name, entry)| size_octets(name, entry)).sum();
    }

    fn change(&mut self, name: &[u8], change: impl FnOnce(&mut Entry)) {
        let old = self.entries.remove(name);
        self.size_octets -= old.as_ref().map_or(0, |entry| size_octets(name, entry));
        let mut entry = old.unwrap_or_default();
        change(&mut entry);
        self.size_octets += size_octets(name, &entry);
        self.entries.insert(name.to_vec(), entry);
        while self.size_octets > self.size_octets_max {
            let Some((name, entry)) = self.entries.pop_front() else { return };
            self.size_octets -= size_octets(&name, &entry);
        }
    }
}

fn size_octets(name: &[u8], entry: &Entry) -> usize {
    let addresses: usize = entry.by_type.iter().map(|found| found.ips.len()).sum();
    ENTRY_OCTETS + name.len() + addresses * ALLOCATION_OCTETS
}
