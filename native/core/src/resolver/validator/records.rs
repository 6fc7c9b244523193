//! Parses DNSSEC records (`dns_node.dns.dnssec.records`). Malformed rdata gives None.

use std::borrow::Cow;

use crate::name::name_size;
use crate::nsec3::{spell, Label};

/// Split *octets* into the name at their start, in lower case, and the rest.
pub(super) fn split_name(octets: &[u8]) -> Option<(Cow<'_, [u8]>, &[u8])> {
    let (name, rest) = octets.split_at_checked(name_size(octets)?)?;
    let has_capitals = name.iter().any(u8::is_ascii_uppercase);
    Some((if has_capitals { name.to_ascii_lowercase().into() } else { name.into() }, rest))
}

/// An RRSIG record.
pub(super) struct Signature<'r> {
    pub covered: u16,
    pub algorithm: u8,
    pub labels: usize,
    pub original_ttl_s: u32,
    pub expiration: u32,
    pub inception: u32,
    pub tag: u16,
    pub signer: Cow<'r, [u8]>,
    /// The rdata before the signer's name.
    pub head: &'r [u8],
    pub signature: &'r [u8],
    pub rdata: &'r [u8],
}

pub(super) fn parse_signature(rdata: &[u8]) -> Option<Signature<'_>> {
    let (head, rest) = rdata.split_first_chunk::<18>()?;
    let (signer, signature) = split_name(rest)?;
    let u16_at = |at: usize| u16::from_be_bytes([head[at], head[at + 1]]);
    let u32_at = |at: usize| (u32::from(u16_at(at)) << 16) | u32::from(u16_at(at + 2));
    Some(Signature {
        covered: u16_at(0),
        algorithm: head[2],
        labels: head[3].into(),
        original_ttl_s: u32_at(4),
        expiration: u32_at(8),
        inception: u32_at(12),
        tag: u16_at(16),
        signer,
        head,
        signature,
        rdata,
    })
}

/// A DS record.
#[derive(Clone, Debug)]
pub struct DsRecord {
    /// The tag of the key.
    pub tag: u16,
    /// The algorithm of the key.
    pub algorithm: u8,
    /// The algorithm of the digest.
    pub digest_type: u8,
    /// The digest of the owner name and the key.
    pub digest: Vec<u8>,
}

/// Return the DS record with *rdata*.
pub fn parse_ds(rdata: &[u8]) -> Option<DsRecord> {
    let (&[high, low, algorithm, digest_type], digest) = rdata.split_first_chunk()?;
    let tag = u16::from_be_bytes([high, low]);
    (!digest.is_empty()).then(|| DsRecord { tag, algorithm, digest_type, digest: digest.to_vec() })
}

/// Well-formed type bit maps (RFC 4034 section 4.1.2).
#[derive(Clone, Copy)]
pub(crate) struct Types<'r>(&'r [u8]);

impl<'r> Types<'r> {
    fn parse(octets: &'r [u8]) -> Option<Self> {
        let (mut rest, mut last) = (octets, None);
        while let [window, size @ 1..=32, tail @ ..] = rest {
            if Some(window) <= last {
                return None;
            }
            (rest, last) = (tail.get(usize::from(*size)..)?, Some(window));
        }
        rest.is_empty().then_some(Types(octets))
    }

    /// Return whether *rrtype* is listed.
    pub fn has(self, rrtype: u16) -> bool {
        let ([high, low], mut rest) = (rrtype.to_be_bytes(), self.0);
        while let [window, size, tail @ ..] = rest {
            let bits;
            (bits, rest) = tail.split_at(usize::from(*size));
            if *window == high {
                let octet = bits.get(usize::from(low >> 3));
                return octet.is_some_and(|octet| octet & (0x80 >> (low & 7)) != 0);
            }
        }
        false
    }
}

/// An NSEC record with its owner name.
pub(crate) struct Nsec<'r> {
    pub owner: &'r [u8],
    pub next_name: Cow<'r, [u8]>,
    pub types: Types<'r>,
}

pub(super) fn parse_nsec<'r>(owner: &'r [u8], rdata: &'r [u8]) -> Option<Nsec<'r>> {
    let (next_name, types) = split_name(rdata)?;
    Some(Nsec { owner, next_name, types: Types::parse(types)? })
}

/// An NSEC3 record. The hashes are in base32hex, which preserves their order.
pub(crate) struct Nsec3<'r> {
    pub owner_hash: Label,
    pub next_hash: Label,
    pub is_opt_out: bool,
    pub iterations: u16,
    pub salt: &'r [u8],
    pub types: Types<'r>,
}

/// Unknown hash algorithms and flags give None too (RFC 5155 sections 8.1 and 8.2).
pub(super) fn parse_nsec3<'r>(owner: &[u8], rdata: &'r [u8]) -> Option<Nsec3<'r>> {
    let [1, flags @ (0 | 1), high, low, salt_size, rest @ ..] = rdata else { return None };
    let (salt, rest) = rest.split_at_checked(usize::from(*salt_size))?;
    let (next_hash, types) = rest.strip_prefix(&[20])?.split_first_chunk()?;
    let owner_hash: Label = *owner.strip_prefix(&[32])?.first_chunk()?;
    owner_hash.iter().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'v')).then_some(Nsec3 {
        owner_hash,
        next_hash: spell(next_hash),
        is_opt_out: *flags == 1,
        iterations: u16::from_be_bytes([*high, *low]),
        salt,
        types: Types::parse(types)?,
    })
}
