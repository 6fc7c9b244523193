//! Owners that break no rule of `dns_node.dns.zone.check`, told from those that may.

use crate::name::{is_at_or_below, label_starts};
use crate::rrtypes::{
    A, AAAA, CNAME, DNAME, DNSKEY, KEY, MX, NS, NSEC, NSEC3, NSEC3PARAM, NXT, OPT, RRSIG, SIG, SOA,
    SRV,
};
use crate::zone_file::contents::Contents;
use crate::zone_file::node::Node;
use crate::zone_file::order::Order;

const RRSET_OCTETS_MAX: usize = 65_535 - 12 - 255 - 4 - 11;
const NODE_OCTETS_MAX: usize = 256 * 1024;
const RECORD_OCTETS: usize = 12;

/// The most records of one type at one name, and the most types.
#[derive(Clone, Copy)]
pub struct Limits {
    /// Records.
    pub records_per_type: usize,
    /// Types.
    pub types_per_name: usize,
}

/// Return whether `check_node` surely finds nothing at a name with these records.
pub fn is_sound(node: &Node<'_>, is_apex: bool, limits: Limits) -> bool {
    let mut octets = 0;
    for rrset in &node.rrsets {
        let (records, signatures) = (node.rdatas(rrset), node.signatures(rrset));
        let size: usize = records.iter().chain(signatures).map(|data| data.len()).sum();
        let size = size + RECORD_OCTETS * (records.len() + signatures.len());
        octets += size;
        let is_right = match rrset.rrtype {
            0 | OPT | RRSIG | 128..=255 => false,
            NSEC3PARAM => records.iter().all(|rdata| rdata.get(2..4) == Some(&[0, 0])),
            SOA => is_apex && records.len() == 1,
            DNAME => records.len() == 1 && (is_apex || !node.has(NS)),
            CNAME => records.len() == 1 && stands_alone(node),
            _ => true,
        };
        if !is_right || records.len() > limits.records_per_type || size > RRSET_OCTETS_MAX {
            return false;
        }
        if hosts(rrset.rrtype, records).any(|name| may_be_no_host(rrset.rrtype, name)) {
            return false;
        }
    }
    octets <= NODE_OCTETS_MAX && node.rrsets.len() <= limits.types_per_name
}

fn stands_alone(node: &Node<'_>) -> bool {
    node.rrsets.iter().all(|rrset| matches!(rrset.rrtype, CNAME | SIG | KEY | NXT | NSEC))
}

/// Return the hosts that records of *rrtype* point to.
fn hosts<'h>(rrtype: u16, records: &'h [&[u8]]) -> impl Iterator<Item = &'h [u8]> {
    let skip = match rrtype {
        CNAME | NS => Some(0),
        MX => Some(2),
        SRV => Some(6),
        _ => None,
    };
    records.iter().filter_map(move |rdata| rdata.get(skip?..))
}

/// Return whether *name* may be an IPv4 address, or is the root, which is no name server.
fn may_be_no_host(rrtype: u16, name: &[u8]) -> bool {
    let mut starts = [0; 128];
    match label_starts(name, &mut starts) {
        None => true,
        Some(0) => rrtype == NS,
        Some(4) => name[1].is_ascii_digit(),
        Some(_) => false,
    }
}

/// Return the owners of *contents* about which `check_zone` may find something, in the order of the
/// file.  *order* has all owners; the zone is that at *apex*.
pub fn find_suspects(contents: &Contents, order: &Order, apex: &[u8], limits: Limits) -> Vec<u32> {
    let mut is_suspect = vec![false; contents.len() as usize];
    let mut node = Node::default();
    // Keys of the last cut and the last DNAME: the names below directly follow.
    let (mut cut, mut dname): (Option<&[u8]>, Option<&[u8]>) = (None, None);
    let mut count = 0;
    for (owner, key) in order.iter() {
        let name = contents.name(owner);
        let is_apex = name == apex;
        contents.fill(owner, &mut node);
        cut = cut.filter(|above| key.starts_with(above));
        dname = dname.filter(|above| key.starts_with(above));
        let is_hashed = node.rrsets.iter().all(|rrset| rrset.rrtype == NSEC3);
        let is_glue = node.rrsets.iter().all(|rrset| matches!(rrset.rrtype, A | AAAA));
        let is_hidden = !is_hashed && (dname.is_some() || cut.is_some() && !is_glue);
        let is_odd = is_apex && (!node.has(SOA) || !node.has(NS) || node.has(DNSKEY));
        let is_right = !is_hidden
            && !is_odd
            && is_at_or_below(name, apex)
            && is_sound(&node, is_apex, limits)
            && has_known_hosts(contents, &node, apex);
        if !is_right {
            is_suspect[owner as usize] = true;
            count += 1;
        }
        if node.has(DNAME) && dname.is_none() {
            dname = Some(key);
        }
        if node.has(NS) && !is_apex && cut.is_none() {
            cut = Some(key);
        }
    }
    if count == 0 {
        return Vec::new();
    }
    let all = contents.in_file_order().into_iter();
    all.filter(|owner| is_suspect[*owner as usize]).collect()
}

/// Return whether each host in the zone that *node* points to has an address.
fn has_known_hosts(contents: &Contents, node: &Node<'_>, apex: &[u8]) -> bool {
    node.rrsets.iter().filter(|rrset| rrset.rrtype != CNAME).all(|rrset| {
        hosts(rrset.rrtype, node.rdatas(rrset)).all(|host| match contents.find(host) {
            Some(there) => {
                let has_address = contents.has(there, A) || contents.has(there, AAAA);
                has_address && !contents.has(there, CNAME)
            }
            None => !is_at_or_below(host, apex),
        })
    })
}
