//! The addresses of name servers, by name and address family, with their expiry times
//! (`dns_node.resolver.upstreams.address_table`).

use std::hash::RandomState;
use std::net::IpAddr;
use std::sync::Arc;

use hashlink::LinkedHashMap;

use crate::resolver::cache::invalidations::{Invalidations, Table};
use crate::resolver::cache::packing::{Reader, Writer};
use crate::resolver::cache::shared_store::SharedTable;
use crate::resolver::question::{Name, ALLOCATION_OCTETS};
use crate::rrtypes::{A, AAAA};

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

impl Addresses {
    fn pack(&self) -> Vec<u8> {
        let mut writer = Writer::new();
        writer.array(3);
        writer.addresses(&self.ips);
        writer.time(self.expires_s);
        writer.number(self.is_glue.into());
        writer.finish()
    }

    fn unpack(packed: &[u8]) -> Option<Self> {
        let mut reader = Reader(packed);
        reader.array()?;
        let ips = reader.list(|reader| parse_address(reader.octets()?))?;
        Some(Addresses { ips, expires_s: reader.time()?, is_glue: reader.number()? != 0 })
    }
}

/// Return the address in the *rdata* of an A or AAAA record.
pub fn parse_address(rdata: &[u8]) -> Option<IpAddr> {
    let ipv4 = <[u8; 4]>::try_from(rdata).map(IpAddr::from);
    ipv4.or_else(|_| <[u8; 16]>::try_from(rdata).map(IpAddr::from)).ok()
}

/// The results for A and for AAAA, and their stamp.
type Entry = ([Addresses; 2], u32);

/// The table of one resolver. The name that was used least recently is evicted first.
pub struct AddressTable {
    /// The invalidations against which entries are checked.
    pub invalidations: Arc<Invalidations>,
    entries: LinkedHashMap<Name, Entry, RandomState>,
    size_octets: usize,
    size_octets_max: usize,
    shared: Option<SharedTable>,
}

impl AddressTable {
    /// Return an empty table in front of *shared*, the table of all workers.
    pub fn new(size_octets_max: usize, shared: Option<SharedTable>) -> Self {
        AddressTable {
            invalidations: Arc::default(),
            entries: LinkedHashMap::default(),
            size_octets: 0,
            size_octets_max,
            shared,
        }
    }

    /// Return the unexpired addresses of *name* with their types, A before AAAA.
    pub fn find(
        &mut self,
        name: &[u8],
        now_s: f64,
    ) -> impl Iterator<Item = (u16, &Addresses)> + use<'_> {
        self.remove_withdrawn(name);
        if self.shared.is_some() {
            self.read_shared(name, now_s);
        }
        let by_type = self.entries.to_back(name).map_or(&[][..], |entry| &entry.0[..]);
        [A, AAAA].into_iter().zip(by_type).filter(move |(_, found)| found.expires_s > now_s)
    }

    fn remove_withdrawn(&mut self, name: &[u8]) {
        let Some(entry) = self.entries.get(name) else { return };
        if !self.invalidations.is_valid(entry.1, Table::ADDRESS, [name, b""]) {
            self.size_octets -= size_octets(name, entry);
            self.entries.remove(name);
        }
    }

    /// Store the result of a lookup of type A or AAAA.
    pub fn put(&mut self, name: &[u8], rrtype: u16, addresses: Addresses) {
        if let Some(shared) = &self.shared {
            shared.put(name, &rrtype.to_be_bytes(), &addresses.pack());
        }
        self.remove_withdrawn(name);
        self.store(name, rrtype, addresses);
    }

    /// Copy the addresses of *name* that only other workers have.
    fn read_shared(&mut self, name: &[u8], now_s: f64) {
        let own_until_s = self
            .entries
            .get(name)
            .map_or([0.0; 2], |entry| entry.0.each_ref().map(|found| found.expires_s));
        for (rrtype, _) in
            [A, AAAA].into_iter().zip(own_until_s).filter(|&(_, until_s)| until_s <= now_s)
        {
            let packed =
                self.shared.as_ref().and_then(|shared| shared.get(name, &rrtype.to_be_bytes()));
            let found = packed.and_then(|packed| Addresses::unpack(&packed));
            if let Some(found) = found.filter(|found| found.expires_s > now_s) {
                self.store(name, rrtype, found);
            }
        }
    }

    fn store(&mut self, name: &[u8], rrtype: u16, addresses: Addresses) {
        let old = self.entries.remove(name);
        self.size_octets -= old.as_ref().map_or(0, |entry| size_octets(name, entry));
        let mut entry = old.unwrap_or_default();
        entry.0[usize::from(rrtype == AAAA)] = addresses;
        entry.1 = self.invalidations.stamp();
        self.size_octets += size_octets(name, &entry);
        self.entries.insert(name.to_vec(), entry);
        while self.size_octets > self.size_octets_max {
            let Some((name, entry)) = self.entries.pop_front() else { return };
            self.size_octets -= size_octets(&name, &entry);
        }
    }
}

fn size_octets(name: &[u8], entry: &Entry) -> usize {
    let addresses: usize = entry.0.iter().map(|found| found.ips.len()).sum();
    ENTRY_OCTETS + name.len() + addresses * ALLOCATION_OCTETS
}
