//! Which answers from our zones are left to `dns_node.dns.answer.dns64`.

use crate::query::NOERROR;
use crate::rrtypes::{AAAA, PTR};
use crate::sections::{Data, Entry, ANSWER};

const MAPPED: [u8; 12] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF];

/// The size of the reverse name of an IPv6 address.
const REVERSE_NAME_OCTETS: usize = 74;

/// Whether DNS64 may change the answer that *rcode* and *entries* give to *qname* and *qtype*.
pub fn may_rewrite(qtype: u16, qname: &[u8], rcode: u16, entries: &[Entry<'_>]) -> bool {
    let last = entries.iter().rfind(|entry| entry.section == ANSWER);
    match (qtype, last) {
        (AAAA, Some(Entry { rrtype: AAAA, data: Data::Stored(rrset), .. })) => rrset
            .each()
            .take(rrset.rdatas.into())
            .any(|address| address.is_ok_and(|octets| octets.starts_with(&MAPPED))),
        (AAAA, _) => rcode == NOERROR,
        (PTR, Some(entry)) => entry.rrtype != PTR,
        (PTR, None) => qname.len() == REVERSE_NAME_OCTETS,
        _ => false,
    }
}
