//! Public keys of zones, and signature verification (`dns_node.dns.dnssec.keys`).

use ring::digest;
use ring::signature::{
    self as schemes, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey,
    VerificationAlgorithm,
};

use crate::resolver::validator::records::DsRecord;

const RSASHA256: u8 = 8;
const RSASHA512: u8 = 10;
const P256: u8 = 13;
const P384: u8 = 14;
const ED25519: u8 = 15;
const ED448: u8 = 16;
const SHA1_ALGORITHMS: [u8; 4] = [3, 5, 6, 7];

pub(super) const SHA1: u8 = 1;
const SHA256: u8 = 2;
const SHA384: u8 = 4;

const ZONE_KEY: u16 = 0x0100;
const REVOKED: u16 = 0x0080;

/// Return whether zones that use *algorithm* are validated, by the core or by Python.
pub(super) fn is_supported(algorithm: u8, accepts_sha1: bool) -> bool {
    matches!(algorithm, RSASHA256 | RSASHA512 | P256 | P384 | ED25519 | ED448)
        || (accepts_sha1 && SHA1_ALGORITHMS.contains(&algorithm))
}

/// Return the hash function of a DS digest type, if it is supported.
pub(super) fn digest_algorithm(digest_type: u8) -> Option<&'static digest::Algorithm> {
    match digest_type {
        SHA1 => Some(&digest::SHA1_FOR_LEGACY_USE_ONLY),
        SHA256 => Some(&digest::SHA256),
        SHA384 => Some(&digest::SHA384),
        _ => None,
    }
}

/// A DNSKEY record of a zone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZoneKey {
    rdata: Box<[u8]>,
    flags: u16,
    protocol: u8,
    algorithm: u8,
    tag: u16,
}

impl ZoneKey {
    /// Return the key with *rdata*. A truncated key has no flags, so it may not sign.
    pub fn new(rdata: &[u8]) -> Self {
        let (flags, protocol, algorithm) = match *rdata {
            [high, low, protocol, algorithm, _, ..] => {
                (u16::from_be_bytes([high, low]), protocol, algorithm)
            }
            _ => (0, 0, 0),
        };
        ZoneKey { rdata: rdata.into(), flags, protocol, algorithm, tag: key_tag(rdata) }
    }

    /// Return the rdata of the record.
    pub fn rdata(&self) -> &[u8] {
        &self.rdata
    }

    pub(super) fn algorithm(&self) -> u8 {
        self.algorithm
    }

    /// Return whether a DS or RRSIG with *algorithm* and *tag* may refer to this key.
    pub(super) fn has_id(&self, algorithm: u8, tag: u16) -> bool {
        (self.algorithm, self.tag) == (algorithm, tag)
    }

    /// Return whether the flags and protocol allow the key to sign (RFC 4034 section 2.1).
    pub(super) fn may_sign(&self) -> bool {
        self.flags & ZONE_KEY != 0 && self.protocol == 3 && !self.is_revoked()
    }

    pub(super) fn is_revoked(&self) -> bool {
        self.flags & REVOKED != 0
    }

    /// Return whether *ds* at *owner* holds the digest of this key.
    pub(super) fn matches(&self, owner: &[u8], ds: &DsRecord) -> bool {
        digest_algorithm(ds.digest_type).is_some_and(|algorithm| {
            digest::digest(algorithm, &[owner, &self.rdata].concat()).as_ref() == ds.digest
        })
    }

    /// Return the public key, or None if only Python can use it.
    pub(super) fn load(&self) -> Option<PublicKey<'_>> {
        let octets = self.rdata.get(4..)?;
        match self.algorithm {
            RSASHA256 => load_rsa(octets, &schemes::RSA_PKCS1_1024_8192_SHA256_FOR_LEGACY_USE_ONLY),
            RSASHA512 => load_rsa(octets, &schemes::RSA_PKCS1_1024_8192_SHA512_FOR_LEGACY_USE_ONLY),
            P256 => Some(PublicKey::Ecdsa(octets, &schemes::ECDSA_P256_SHA256_FIXED)),
            P384 => Some(PublicKey::Ecdsa(octets, &schemes::ECDSA_P384_SHA384_FIXED)),
            ED25519 => Some(PublicKey::Ed25519(octets)),
            _ => None,
        }
    }
}

/// A public key that ring supports.
pub(super) enum PublicKey<'k> {
    Rsa(RsaPublicKeyComponents<&'k [u8]>, &'static RsaParameters),
    Ecdsa(&'k [u8], &'static dyn VerificationAlgorithm),
    Ed25519(&'k [u8]),
}

impl PublicKey<'_> {
    /// Return whether *signature* over *data* was made with this key.
    pub fn verifies_signature(&self, signature: &[u8], data: &[u8]) -> bool {
        let verified = match *self {
            Self::Rsa(key, scheme) => key.verify(scheme, data, signature),
            Self::Ecdsa(point, scheme) => {
                let uncompressed = [&[4], point].concat();
                UnparsedPublicKey::new(scheme, uncompressed).verify(data, signature)
            }
            Self::Ed25519(point) => {
                UnparsedPublicKey::new(&schemes::ED25519, point).verify(data, signature)
            }
        };
        verified.is_ok()
    }
}

/// Moduli have at most 4,096 bits (RFC 3110 section 2). ring needs at least 1,024, and limits
/// exponents to 33 bits.
fn load_rsa<'k>(octets: &'k [u8], scheme: &'static RsaParameters) -> Option<PublicKey<'k>> {
    let [exponent_size @ 1..=5, rest @ ..] = octets else { return None };
    let (e, n) = rest.split_at_checked(usize::from(*exponent_size))?;
    let key = RsaPublicKeyComponents { n, e };
    (128..=512).contains(&n.len()).then_some(PublicKey::Rsa(key, scheme))
}

/// Return the key tag of a DNSKEY of any supported algorithm (RFC 4034 appendix B).
fn key_tag(rdata: &[u8]) -> u16 {
    let weighted = rdata.iter().zip([256, 1].iter().cycle());
    let total: u64 = weighted.map(|(octet, weight)| u64::from(*octet) * weight).sum();
    (total + (total >> 16)) as u16
}
