//! The MessagePack data of cache entries, octet for octet as `dns_node.resolver.cache.rrset_entry`
//! writes it.

use std::net::IpAddr;

use rmp::decode::{read_array_len, read_bin_len, read_f64, read_int};
use rmp::encode::{write_array_len, write_bin, write_f64, write_uint, ByteBuf};

use crate::resolver::question::{OwnedRRset, Security};

const RRSET_FIELDS: usize = 6;
const RRSET_FIELDS_MIN: usize = 3;
const INITIAL_CAPACITY_OCTETS: usize = 512;

/// Serialize *rrset* and its *proofs* with the TTL *ttl_s*, without its owner and security status.
pub fn pack_rrset(rrset: &OwnedRRset, proofs: &[OwnedRRset], ttl_s: u32) -> Vec<u8> {
    let mut writer = Writer::new();
    writer.rrset(rrset, proofs, ttl_s);
    writer.finish()
}

/// Serialize a negative answer with the TTL *ttl_s*.
pub fn pack_negative(authority: &[OwnedRRset], ttl_s: u32) -> Vec<u8> {
    let mut writer = Writer::new();
    writer.array(2);
    writer.number(ttl_s);
    writer.section(authority);
    writer.finish()
}

/// Decode the RRset and the proofs of `pack_rrset`; return None if they are malformed.
pub fn unpack_rrset(
    packed: &[u8],
    owner: &[u8],
    security: Security,
) -> Option<(OwnedRRset, Vec<OwnedRRset>)> {
    let mut reader = Reader(packed);
    let fields = reader.array()?;
    let has_proofs = fields == RRSET_FIELDS + 1;
    let rrset = reader.rrset(owner, fields - usize::from(has_proofs))?;
    let proofs = if has_proofs { reader.list(Reader::authority_rrset)? } else { Vec::new() };
    Some((OwnedRRset { security, ..rrset }, proofs))
}

/// Return the TTL and the authority section of a negative answer, or None if it is malformed.
pub fn unpack_negative(packed: &[u8]) -> Option<(u32, Vec<OwnedRRset>)> {
    let mut reader = Reader(packed);
    reader.array().filter(|&fields| fields == 2)?;
    Some((reader.number()?, reader.list(Reader::authority_rrset)?))
}

/// An encoder. Writes to a `ByteBuf` can't fail, so their results are ignored.
pub(crate) struct Writer(ByteBuf);

impl Writer {
    pub fn new() -> Self {
        Writer(ByteBuf::with_capacity(INITIAL_CAPACITY_OCTETS))
    }

    pub fn finish(self) -> Vec<u8> {
        self.0.into_vec()
    }

    pub fn time(&mut self, time_s: f64) {
        let _ = write_f64(&mut self.0, time_s);
    }

    pub fn addresses(&mut self, ips: &[IpAddr]) {
        self.array(ips.len());
        for ip in ips {
            match ip {
                IpAddr::V4(ip) => self.octets(&ip.octets()),
                IpAddr::V6(ip) => self.octets(&ip.octets()),
            }
        }
    }

    pub fn array(&mut self, items: usize) {
        let _ = write_array_len(&mut self.0, items as u32);
    }

    pub fn number(&mut self, number: u32) {
        let _ = write_uint(&mut self.0, number.into());
    }

    pub fn octets(&mut self, octets: &[u8]) {
        let _ = write_bin(&mut self.0, octets);
    }

    pub fn rdatas(&mut self, rdatas: &[Vec<u8>]) {
        self.array(rdatas.len());
        rdatas.iter().for_each(|rdata| self.octets(rdata));
    }

    fn rrset(&mut self, rrset: &OwnedRRset, proofs: &[OwnedRRset], ttl_s: u32) {
        self.array(RRSET_FIELDS + usize::from(!proofs.is_empty()));
        self.number(rrset.rrtype.into());
        self.number(ttl_s);
        self.rdatas(&rrset.rdatas);
        self.rdatas(&rrset.signatures);
        self.octets(b""); // The resolver does not preserve the case of owner names.
        self.rdatas(&rrset.spelled_rdatas);
        if !proofs.is_empty() {
            self.section(proofs);
        }
    }

    fn section(&mut self, rrsets: &[OwnedRRset]) {
        self.array(rrsets.len());
        for rrset in rrsets {
            self.array(3);
            self.octets(&rrset.owner);
            self.rrset(rrset, &[], rrset.ttl_s);
            self.number(rrset.security as u32);
        }
    }
}

/// A decoder, which holds the octets not yet read.
pub(crate) struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    pub fn array(&mut self) -> Option<usize> {
        read_array_len(&mut self.0).ok().map(|items| items as usize)
    }

    pub fn time(&mut self) -> Option<f64> {
        read_f64(&mut self.0).ok()
    }

    pub fn number(&mut self) -> Option<u32> {
        read_int(&mut self.0).ok()
    }

    pub fn octets(&mut self) -> Option<&'a [u8]> {
        let size = read_bin_len(&mut self.0).ok()?;
        let (octets, rest) = self.0.split_at_checked(size as usize)?;
        self.0 = rest;
        Some(octets)
    }

    pub fn list<T>(&mut self, read: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.array()?).map(|_| read(self)).collect()
    }

    pub fn rdatas(&mut self) -> Option<Vec<Vec<u8>>> {
        self.list(|reader| reader.octets().map(<[u8]>::to_vec))
    }

    fn rrset(&mut self, owner: &[u8], fields: usize) -> Option<OwnedRRset> {
        if !(RRSET_FIELDS_MIN..=RRSET_FIELDS).contains(&fields) {
            return None;
        }
        let mut rrset = OwnedRRset {
            owner: owner.to_vec(),
            rrtype: self.number()?.try_into().ok()?,
            ttl_s: self.number()?,
            rdatas: self.rdatas()?,
            ..OwnedRRset::default()
        };
        if fields > 3 {
            rrset.signatures = self.rdatas()?;
        }
        if fields > 4 {
            self.octets()?;
        }
        if fields > 5 {
            rrset.spelled_rdatas = self.rdatas()?;
        }
        Some(rrset)
    }

    fn authority_rrset(&mut self) -> Option<OwnedRRset> {
        self.array().filter(|&fields| fields == 3)?;
        let owner = self.octets()?;
        let fields = self.array()?;
        let rrset = self.rrset(owner, fields)?;
        Some(OwnedRRset { security: *Security::ALL.get(self.number()? as usize)?, ..rrset })
    }
}
