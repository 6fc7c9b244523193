//! The entries of the RRset cache (`dns_node.resolver.cache.rrset_entry`).

use crate::name::name_size;
use crate::resolver::cache::packing::{unpack_negative, unpack_rrset};
use crate::resolver::question::{Credibility, LookupResult, Security, NXDOMAIN};
use crate::rrtypes::{CNAME, DNAME, NS};

/// The type in the key of an NXDOMAIN; no record type has this number.
pub const WHOLE_NAME: u16 = 0;

/// What an entry counts towards the size limit, without its key and data. This is its size in
/// Python, so that one configuration holds the same entries with and without the core.
const ENTRY_SIZE_OCTETS: usize = 320;

const CREDIBILITY_BITS: u8 = 0x07;
const SECURITY_SHIFT: u8 = 3;
const KIND_SHIFT: u8 = 5;

/// A cache key: the owner name and the type. For a failure, a flag octet follows the name.
pub type Key<'a> = (&'a [u8], u16);

/// Return *key* in the form that Python, files and other workers use.
pub fn compose_key((name, rrtype): Key<'_>) -> Vec<u8> {
    [name, &rrtype.to_be_bytes()].concat()
}

/// Undo `compose_key`; return None if *octets* are too short or too long for a key.
pub fn parse_key(octets: &[u8]) -> Option<Key<'_>> {
    let (name, rrtype) = octets.split_last_chunk()?;
    (1..=256).contains(&name.len()).then_some((name, u16::from_be_bytes(*rrtype)))
}

/// The kind of data in an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// An RRset.
    RRset,
    /// An NXDOMAIN or NODATA answer.
    Negative,
    /// A resolution failure. Only Python decodes its data.
    Failure,
    /// No data. The expiry time is the time at which an uncacheable answer was received.
    Tombstone,
}

/// What an entry holds, and how far it is trusted.
#[derive(Clone, Copy, Debug)]
pub struct State {
    /// The kind of data.
    pub kind: Kind,
    /// The credibility of the source.
    pub credibility: Credibility,
    /// The security status.
    pub security: Security,
}

impl State {
    /// The state of every failure, which ranks below all data.
    pub const FAILURE: Self =
        State { kind: Kind::Failure, credibility: Credibility::Hint, security: Security::Bogus };

    /// Decode the bit field of `to_bits`; return None for an unknown credibility.
    pub fn from_bits(bits: u8) -> Option<Self> {
        let kinds = [Kind::RRset, Kind::Negative, Kind::Failure, Kind::Tombstone];
        Some(State {
            kind: kinds[usize::from((bits >> KIND_SHIFT) & 3)],
            credibility: *Credibility::ALL.get(usize::from(bits & CREDIBILITY_BITS))?,
            security: Security::ALL[usize::from((bits >> SECURITY_SHIFT) & 3)],
        })
    }

    /// Return the bit field that Python, files and other workers use.
    pub fn to_bits(self) -> u8 {
        self.credibility as u8
            | ((self.security as u8) << SECURITY_SHIFT)
            | ((self.kind as u8) << KIND_SHIFT)
    }
}

/// A cached RRset, negative answer, failure or tombstone.
#[derive(Debug)]
pub struct RRsetEntry {
    /// The name of the key, then the data.
    octets: Box<[u8]>,
    name_octets: u16,
    /// The type of the key.
    pub rrtype: u16,
    /// The original TTL; 0 for failures and tombstones.
    pub ttl_s: u32,
    /// The expiry time.
    pub expires_s: f64,
    /// The kind, credibility and security status.
    pub state: State,
    /// Whether the entry was used since the eviction hand last passed.
    pub is_used: bool,
    /// The stamp that the table has given to the entry.
    pub stamp: u32,
}

impl RRsetEntry {
    /// Return an entry with the data *packed*, which must be well-formed and have the TTL *ttl_s*.
    pub fn new(key: Key<'_>, packed: &[u8], state: State, ttl_s: u32, expires_s: f64) -> Self {
        RRsetEntry {
            octets: [key.0, packed].concat().into_boxed_slice(),
            name_octets: key.0.len() as u16,
            rrtype: key.1,
            ttl_s,
            expires_s,
            state,
            is_used: false,
            stamp: 0,
        }
    }

    /// Return a tombstone, which invalidates data received before *learnt_s*.
    pub fn tombstone(key: Key<'_>, state: State, learnt_s: f64) -> Self {
        Self::new(key, b"", State { kind: Kind::Tombstone, ..state }, 0, learnt_s)
    }

    /// Return an entry from a file or another worker, or None if it is malformed or a failure.
    pub fn parse(key: Key<'_>, packed: &[u8], state: State, expires_s: f64) -> Option<Self> {
        let ttl_s = match state.kind {
            Kind::RRset => {
                let (rrset, _) = unpack_rrset(packed, key.0, state.security)?;
                let is_name = |rdata: &Vec<u8>| name_size(rdata) == Some(rdata.len());
                if matches!(key.1, CNAME | DNAME | NS) && !rrset.rdatas.iter().all(is_name) {
                    return None;
                }
                (rrset.rrtype == key.1 && !rrset.rdatas.is_empty()).then_some(rrset.ttl_s)?
            }
            Kind::Negative => unpack_negative(packed)?.0,
            Kind::Tombstone if packed.is_empty() => 0,
            Kind::Tombstone | Kind::Failure => return None,
        };
        Some(Self::new(key, packed, state, ttl_s, expires_s))
    }

    /// Return the key.
    pub fn key(&self) -> Key<'_> {
        (&self.octets[..usize::from(self.name_octets)], self.rrtype)
    }

    /// Return the owner name.
    pub fn owner(&self) -> &[u8] {
        &self.octets[..usize::from(self.name_octets) - usize::from(self.is(Kind::Failure))]
    }

    /// Return the MessagePack data.
    pub fn packed(&self) -> &[u8] {
        &self.octets[usize::from(self.name_octets)..]
    }

    /// Return what the entry counts towards the size limit of the cache.
    pub fn size_octets(&self) -> usize {
        ENTRY_SIZE_OCTETS + self.octets.len() + size_of_val(&self.rrtype)
    }

    /// Return the time at which the data was received. For a failure, return its expiry time.
    pub fn learnt_s(&self) -> f64 {
        self.expires_s - f64::from(self.ttl_s)
    }

    /// Return whether the entry is of *kind*.
    pub fn is(&self, kind: Kind) -> bool {
        self.state.kind == kind
    }

    /// Return whether the entry is an unexpired RRset or negative answer.
    pub fn is_fresh(&self, now_s: f64) -> bool {
        now_s < self.expires_s && matches!(self.state.kind, Kind::RRset | Kind::Negative)
    }

    /// Return whether the data was validated as secure.
    pub fn is_secure(&self) -> bool {
        self.state.security == Security::Secure
    }

    /// Return whether the entry is an NXDOMAIN, which hides the other entries for its name.
    pub fn hides(&self) -> bool {
        self.rrtype == WHOLE_NAME && self.is(Kind::Negative)
    }

    /// Return the rank of the entry for replacement.
    pub fn strength(&self) -> (bool, Credibility) {
        (self.is_secure(), self.state.credibility)
    }

    /// Decode the entry, with all TTLs set to *ttl_s*. Return None for failures and tombstones.
    pub fn unpack(&self, ttl_s: u32) -> Option<LookupResult> {
        let (packed, security) = (self.packed(), self.state.security);
        let mut result = LookupResult { ttl_s, security, ..LookupResult::default() };
        match self.state.kind {
            Kind::RRset => {
                let (rrset, proofs) = unpack_rrset(packed, self.owner(), security)?;
                result.answer = vec![rrset];
                result.authority = proofs;
            }
            Kind::Negative => result.authority = unpack_negative(packed)?.1,
            Kind::Failure | Kind::Tombstone => return None,
        }
        if self.hides() {
            result.rcode = NXDOMAIN;
        }
        for rrset in result.answer.iter_mut().chain(&mut result.authority) {
            rrset.ttl_s = ttl_s;
        }
        Some(result)
    }
}
