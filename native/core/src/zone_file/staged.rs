//! Rows of a zone on their way from the log into the store: judged, and composed for its table.

use crate::name::{label_starts, name_size, Owner};
use crate::rrtypes::{
    A, AAAA, CAA, CNAME, DNAME, DNSKEY, DS, MX, NS, NSEC, NSEC3, PTR, RRSIG, SOA, SRV, TXT,
};
use crate::spelling::is_spelling_of;
use crate::zone_file::digest::Digest;
use crate::zone_file::encoding::Reader;
use crate::zone_file::node::{flags, Node, Spelling};
use crate::zone_file::sieve::{is_sound, Limits};

const RDATA_OCTETS_MAX: usize = 65_000;
/// The longest TTL (RFC 2181 section 8).
pub const TTL_S_MAX: u32 = (1 << 31) - 1;

/// Counts and digest of rows (`dns_node.store.rows.Tally`).
#[derive(Default, Debug)]
pub struct Tally {
    /// Owners.
    pub names: u32,
    /// Records.
    pub records: u64,
    /// Delegations.
    pub cuts: u32,
    /// Owners with a DNAME.
    pub dnames: u32,
    /// Wildcards.
    pub wildcards: u32,
    /// The digest.
    pub digest: Digest,
}

impl Tally {
    /// Count one row.
    pub fn add(&mut self, owner_key: &[u8], row: &[u8]) {
        let has = |flag| u32::from(row[0] & flag != 0);
        self.names += 1;
        self.records += u64::from(u32::from_be_bytes([row[4], row[5], row[6], row[7]]));
        self.cuts += has(flags::CUT);
        self.dnames += has(flags::DNAME);
        self.wildcards += has(flags::WILDCARD);
        self.digest.add_row(owner_key, row);
    }
}

/// Rows as the store has them: the owner key and the row of each, one behind the other.
#[derive(Default)]
pub struct Rows {
    octets: Vec<u8>,
    /// Where each key and each row ends.
    ends: Vec<(usize, usize)>,
}

impl Rows {
    /// Add the row of *name*, and count it in *tally*.
    pub fn add(&mut self, name: &[u8], key: &[u8], node: &Node<'_>, tally: &mut Tally) {
        let start = self.octets.len();
        self.octets.extend_from_slice(key);
        let middle = self.octets.len();
        node.compose_row(name, &mut self.octets);
        self.ends.push((middle, self.octets.len()));
        tally.add(&self.octets[start..middle], &self.octets[middle..]);
    }

    /// Return (owner key, row) in order.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &[u8])> + '_ {
        let mut start = 0;
        self.ends.iter().map(move |(middle, end)| {
            let pair = (&self.octets[start..*middle], &self.octets[*middle..*end]);
            start = *end;
            pair
        })
    }
}

/// Compose the rows in *encoded*, and count them.  None unless they surely break no rule.
pub fn compose_rows(encoded: &[u8], limits: Limits) -> Option<(Rows, Tally)> {
    let (mut rows, mut tally) = (Rows::default(), Tally::default());
    read_rows(encoded, limits, |name, key, node| rows.add(name, key, node, &mut tally))?;
    Some((rows, tally))
}

/// Hand *take* name, owner key and RRsets of each owner in *encoded*, in the order of the keys.
/// None, whatever was handed out, unless the rows are sorted and surely break no rule.
pub fn read_rows(
    encoded: &[u8],
    limits: Limits,
    mut take: impl FnMut(&[u8], &[u8], &Node<'_>),
) -> Option<()> {
    let mut reader = Reader::new(encoded);
    let (mut owner, mut node) = (Owner::default(), Node::default());
    let mut last: Option<Vec<u8>> = None;
    for _ in 0..reader.array()? {
        if reader.array()? != 2 {
            return None;
        }
        let name = reader.octets()?;
        if !owner.set(name) || name.iter().any(u8::is_ascii_uppercase) {
            return None;
        }
        read_node(&mut reader, name, &mut node)?;
        if node.rrsets.is_empty() || node.has(NSEC3) || !is_sound(&node, node.has(SOA), limits) {
            return None;
        }
        let depth = owner.depth();
        let key = &owner.name_key(0, depth)[4..];
        if last.as_deref() >= Some(key) {
            return None;
        }
        let last = last.get_or_insert_with(Vec::new);
        last.clear();
        last.extend_from_slice(key);
        take(name, key, &node);
    }
    reader.is_over().then_some(())
}

fn read_node<'e>(reader: &mut Reader<'e>, name: &[u8], node: &mut Node<'e>) -> Option<()> {
    node.clear();
    let mut last = None;
    for _ in 0..reader.array()? {
        read_rrset(reader, name, last, node)?;
        last = node.rrsets.last().map(|rrset| rrset.rrtype);
    }
    Some(())
}

/// Add the next RRset to the *node* of *name*.  None unless it is surely well-formed, and its type is
/// greater than *last*.
fn read_rrset<'e>(
    reader: &mut Reader<'e>,
    name: &[u8],
    last: Option<u16>,
    node: &mut Node<'e>,
) -> Option<()> {
    let is_spelled = match reader.array()? {
        4 => false, // schema 1
        6 => true,
        _ => return None,
    };
    let (rrtype, ttl_s) = (u16::try_from(reader.number()?).ok()?, reader.number()?);
    if last >= Some(rrtype) || ttl_s > TTL_S_MAX {
        return None;
    }
    let rdatas = read_data(reader)?;
    let signatures = read_data(reader)?;
    if rdatas.is_empty() || !rdatas.iter().all(|rdata| is_well_formed(rrtype, rdata)) {
        return None;
    }
    if is_spelled {
        let spelling = Spelling { rrtype, owner: reader.octets()?, rdatas: read_data(reader)? };
        if !is_right_spelling(&spelling, name, &rdatas) {
            return None;
        }
        node.spell(spelling);
    }
    node.add(rrtype, ttl_s, rdatas.into_iter(), signatures.into_iter());
    Some(())
}

fn is_right_spelling(spelling: &Spelling<'_>, name: &[u8], rdatas: &[&[u8]]) -> bool {
    let Spelling { rrtype, owner, rdatas: spelled } = spelling;
    let is_owner = owner.is_empty() || owner.eq_ignore_ascii_case(name) && *owner != name;
    let is_same = |(one, other): (&&[u8], &&[u8])| is_spelling_of(*rrtype, one, other);
    let are_data = || {
        spelled.len() == rdatas.len()
            && spelled != rdatas
            && spelled.iter().zip(rdatas).all(is_same)
    };
    is_owner && (spelled.is_empty() || are_data())
}

/// Return the next array of record data; None if they are too many or too long.
pub fn read_data<'e>(reader: &mut Reader<'e>) -> Option<Vec<&'e [u8]>> {
    let count = reader.array()?;
    let mut data = Vec::new();
    for _ in 0..count.min(usize::from(u16::MAX) + 1) {
        data.push(reader.octets().filter(|octets| octets.len() <= RDATA_OCTETS_MAX)?);
    }
    (data.len() == count && count <= usize::from(u16::MAX)).then_some(data)
}

/// Return whether *rdata* surely has the form of its type (`dns_node.dns.wire.embedded_names`).
pub fn is_well_formed(rrtype: u16, rdata: &[u8]) -> bool {
    let is_name = |octets: &[u8]| label_starts(octets, &mut [0; 128]).is_some();
    match rrtype {
        A => rdata.len() == 4,
        AAAA => rdata.len() == 16,
        NS | CNAME | PTR | DNAME => is_name(rdata),
        MX => rdata.get(2..).is_some_and(is_name),
        SRV => rdata.get(6..).is_some_and(is_name),
        SOA => is_soa(rdata),
        TXT | DS | RRSIG | NSEC | DNSKEY | CAA => true,
        _ => false,
    }
}

fn is_soa(rdata: &[u8]) -> bool {
    let first = name_size(rdata);
    let second = first.and_then(|size| name_size(&rdata[size..]));
    first.zip(second).is_some_and(|(one, other)| one + other + 20 == rdata.len())
}
