//! The triggers and actions of rules (`dns_node.resolver.policy.rpz_rules`).

use serde::Deserialize;

use crate::resolver::question::{OwnedRRset, Security};

/// The first octet of a rule's key.
pub mod trigger {
    pub const CLIENT_IP: u8 = 1;
    pub const QNAME: u8 = 2;
    pub const IP: u8 = 3;
    pub const NSDNAME: u8 = 4;
    pub const NSIP: u8 = 5;
    pub const PATTERN: u8 = 6;
    pub const FILTER: u8 = 7;
}

/// The label `*`.
pub const WILDCARD: &[u8] = b"\x01*";
/// The extended error for an answer with local data (RFC 8914 section 4.5).
pub const FORGED_ANSWER: u16 = 4;
/// The extended error for an answer of safe search.
pub const SYNTHESIZED: u16 = 29;
/// The extended error for a blocked answer (RFC 8914 section 4.16).
pub const BLOCKED: u16 = 15;

/// The RPZ action types. `Data` answers with the rule's local data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "u8")]
pub enum ActionKind {
    NxDomain = 1,
    NoData,
    Passthru,
    Drop,
    TcpOnly,
    Data,
}

impl TryFrom<u8> for ActionKind {
    type Error = &'static str;

    fn try_from(number: u8) -> Result<Self, Self::Error> {
        [Self::NxDomain, Self::NoData, Self::Passthru, Self::Drop, Self::TcpOnly, Self::Data]
            .into_iter()
            .find(|kind| *kind as u8 == number)
            .ok_or("unknown action")
    }
}

/// The action of a rule. Its RRsets are its local data, possibly a CNAME.
#[derive(Clone, Deserialize)]
pub struct Action {
    pub kind: ActionKind,
    pub ttl_s: u32,
    pub rrsets: Vec<RRset>,
}

/// Local data, with the fields of `dns_node.wire.rrset.RRset` in their order.
#[derive(Clone, Default, Deserialize)]
pub struct RRset {
    pub rrtype: u16,
    pub ttl_s: u32,
    pub rdatas: Vec<Vec<u8>>,
    signatures: Vec<Vec<u8>>,
    _spelled_owner: Vec<u8>,
    spelled_rdatas: Vec<Vec<u8>>,
}

impl RRset {
    /// Return an RRset without signatures.
    pub fn new(rrtype: u16, ttl_s: u32, rdatas: Vec<Vec<u8>>) -> Self {
        RRset { rrtype, ttl_s, rdatas, ..RRset::default() }
    }

    /// Return the records as insecure data at *owner*.
    pub fn owned_by(self, owner: &[u8]) -> OwnedRRset {
        let RRset { rrtype, ttl_s, rdatas, signatures, spelled_rdatas, .. } = self;
        let (owner, security) = (owner.to_vec(), Security::Insecure);
        OwnedRRset { owner, rrtype, ttl_s, rdatas, signatures, spelled_rdatas, security }
    }
}
