//! Questions, RRsets and outcomes (`dns_node.resolver.question`).

/// A valid, uncompressed name in lower case.
pub type Name = Vec<u8>;

/// The name of the root.
pub const ROOT: &[u8] = b"\0";
/// The response code for success.
pub const NOERROR: u16 = 0;
/// The response code for a name that does not exist.
pub const NXDOMAIN: u16 = 3;
/// The largest TTL (RFC 2181 section 8).
pub const TTL_S_MAX: u32 = 0x7FFF_FFFF;
/// The memory that a name or other string of octets takes in addition to its length.
pub const ALLOCATION_OCTETS: usize = 48;

/// Return *name* without its first label. The parent of the root is the root.
pub fn parent(name: &[u8]) -> &[u8] {
    ancestors(name).nth(1).unwrap_or(ROOT)
}

/// Return *name* and all names above it, ending with the root.
pub fn ancestors(name: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::successors(Some(name), |name| match *name.first()? {
        0 => None,
        size => name.get(1 + usize::from(size)..),
    })
}

/// A question of class IN.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Question {
    /// The name.
    pub qname: Name,
    /// The type.
    pub qtype: u16,
}

impl Question {
    /// Return the question for *qname* and *qtype*.
    pub fn new(qname: &[u8], qtype: u16) -> Self {
        Question { qname: qname.to_vec(), qtype }
    }
}

/// The security status of data (RFC 4035 section 4.3), from the worst to the best.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Security {
    /// Validation has failed.
    Bogus,
    /// The data was not validated.
    #[default]
    Indeterminate,
    /// The data is provably unsigned.
    Insecure,
    /// The data has a chain of trust.
    Secure,
}

impl Security {
    /// All values, indexed by their number.
    pub const ALL: [Self; 4] = [Self::Bogus, Self::Indeterminate, Self::Insecure, Self::Secure];
}

/// How credible data is, depending on its source (RFC 2181 section 5.4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Credibility {
    /// A root server from the configuration.
    Hint,
    /// The NS RRset or glue of a referral.
    Additional,
    /// From the answer section of a server that is not authoritative for the name.
    Answer,
    /// From the authority section of an authoritative answer.
    Authority,
    /// The RRset for the question itself in an authoritative answer.
    Authoritative,
}

impl Credibility {
    /// All values, indexed by their number.
    pub const ALL: [Self; 5] =
        [Self::Hint, Self::Additional, Self::Answer, Self::Authority, Self::Authoritative];
}

/// An RRset with its owner name and security status.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnedRRset {
    /// The owner name.
    pub owner: Name,
    /// The type.
    pub rrtype: u16,
    /// The TTL.
    pub ttl_s: u32,
    /// The rdatas in canonical form, sorted and without duplicates.
    pub rdatas: Vec<Vec<u8>>,
    /// The rdatas of the RRSIG records that cover the RRset.
    pub signatures: Vec<Vec<u8>>,
    /// `rdatas` in their original case; empty if they have no upper-case letters.
    pub spelled_rdatas: Vec<Vec<u8>>,
    /// The security status.
    pub security: Security,
}

impl OwnedRRset {
    /// Return the memory for the owner, the records and the signatures.
    pub fn data_octets(&self) -> usize {
        let records = self.rdatas.iter().chain(&self.signatures).chain(&self.spelled_rdatas);
        records.chain([&self.owner]).map(|part| ALLOCATION_OCTETS + part.len()).sum()
    }
}

/// An extended DNS error (RFC 8914).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExtendedError {
    /// The info code.
    pub code: u16,
    /// The explanation for people.
    pub text: String,
}

/// A server's response, not yet validated (`dns_node.resolver.validator.claim.Claim`).
#[derive(Clone, Debug, PartialEq)]
pub struct Claim {
    /// The question that the server was asked.
    pub question: Question,
    /// The response code.
    pub rcode: u16,
    /// The alias chain in order, then the requested RRset.
    pub answer: Vec<OwnedRRset>,
    /// The SOA, then the NSEC and NSEC3 RRsets.
    pub authority: Vec<OwnedRRset>,
    /// The zone whose servers responded; None for a forwarder.
    pub zone: Option<Name>,
    /// Whether the answer is an alias chain whose target is looked up separately.
    pub is_open: bool,
    /// The time from which the TTLs count; None for now.
    pub said_s: Option<f64>,
}

/// The data for one name and type, from the cache or from servers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LookupResult {
    /// The response code.
    pub rcode: u16,
    /// The alias chain in order, then the requested RRset.
    pub answer: Vec<OwnedRRset>,
    /// The SOA of a negative answer, then the proofs.
    pub authority: Vec<OwnedRRset>,
    /// The name to continue with if the answer holds only aliases.
    pub target: Option<Name>,
    /// How long the whole result may be cached.
    pub ttl_s: u32,
    /// The status of the least secure part.
    pub security: Security,
}

/// The result of a question. Failures and stale answers are left to Python.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// The response code.
    pub rcode: u16,
    /// The alias chain in order, then the requested RRset.
    pub answer: Vec<OwnedRRset>,
    /// The SOA of a negative answer, then the proofs.
    pub authority: Vec<OwnedRRset>,
    /// The records that a policy adds.
    pub additional: Vec<OwnedRRset>,
    /// The status of the least secure part.
    pub security: Security,
    /// How long the whole outcome may be cached.
    pub ttl_s: u32,
    /// The extended errors; the client gets the first.
    pub errors: Vec<ExtendedError>,
}
