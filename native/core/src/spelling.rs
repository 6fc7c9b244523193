//! Letter case in names: kept beside the canonical form (`dns_node.dns.wire.spelling`).

use std::ops::Range;

use crate::name::name_size;
use crate::rrtypes::{rdata_names, NAPTR, RRSIG, SIG};

/// Say whether *name* has capitals.  Length octets are at most 63, below "A".
#[inline]
pub fn has_capitals(name: &[u8]) -> bool {
    name.iter().any(u8::is_ascii_uppercase)
}

/// Return where the names of *rdata* are, if its canonical form has them in lower case.
pub fn spelled_names(rrtype: u16, rdata: &[u8]) -> Option<Range<usize>> {
    let (mut start, names, ..) = rdata_names(rrtype).filter(|_| !matches!(rrtype, SIG | RRSIG))?;
    if rrtype == NAPTR {
        for _ in 0..3 {
            start += 1 + usize::from(*rdata.get(start)?);
        }
    }
    let mut end = start;
    for _ in 0..names {
        end += name_size(rdata.get(end..)?)?;
    }
    Some(start..end)
}

/// Say whether *rdata* is the canonical form of *spelled*.
pub fn is_spelling_of(rrtype: u16, spelled: &[u8], rdata: &[u8]) -> bool {
    let names = spelled_names(rrtype, spelled).unwrap_or_default();
    let fold = |(at, octet): (usize, &u8)| match names.contains(&at) {
        true => octet.to_ascii_lowercase(),
        false => *octet,
    };
    spelled.iter().enumerate().map(fold).eq(rdata.iter().copied())
}
