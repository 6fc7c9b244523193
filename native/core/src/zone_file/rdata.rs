//! Record data of the common types, as `dns_node.dns.wire.rdata` reads them from a master file.

use std::net::{Ipv4Addr, Ipv6Addr};

use crate::rrtypes::{A, AAAA, CAA, CNAME, DNAME, DS, MX, NS, PTR, SOA, SRV, TXT};
use crate::zone_file::fields::{append_name, Fields};

const NAMES: [(&[u8], u16); 12] = [
    (b"A", A),
    (b"AAAA", AAAA),
    (b"CNAME", CNAME),
    (b"MX", MX),
    (b"NS", NS),
    (b"TXT", TXT),
    (b"PTR", PTR),
    (b"SRV", SRV),
    (b"SOA", SOA),
    (b"DS", DS),
    (b"CAA", CAA),
    (b"DNAME", DNAME),
];
const STRING_OCTETS_MAX: usize = 255;
const RDATA_OCTETS_MAX: usize = 65_000;

/// Return the type that *text* names, if it is one of those that `append` reads.
pub fn parse_type(text: &[u8]) -> Option<u16> {
    NAMES.iter().find(|(name, _)| text.eq_ignore_ascii_case(name)).map(|(_, rrtype)| *rrtype)
}

/// Append the spelled data that *fields* write to *rdata*; names are relative to *origin*.
pub fn append(
    rrtype: u16,
    fields: &mut Fields<'_>,
    origin: &[u8],
    rdata: &mut Vec<u8>,
) -> Option<()> {
    match rrtype {
        A => rdata.extend(parse_address(fields.word())?.octets()),
        AAAA => rdata.extend(parse_address_6(fields.word())?.octets()),
        NS | CNAME | PTR | DNAME => match fields.word() {
            b"." if rrtype == CNAME => rdata.push(0), // the usual rule of a policy zone
            word => append_name(word, origin, rdata)?,
        },
        MX => {
            append_u16(fields, rdata)?;
            append_name(fields.word(), origin, rdata)?;
        }
        SRV => {
            for _ in 0..3 {
                append_u16(fields, rdata)?;
            }
            append_name(fields.word(), origin, rdata)?;
        }
        SOA => append_soa(fields, origin, rdata)?,
        TXT => append_strings(fields, rdata)?,
        CAA => append_caa(fields, rdata)?,
        DS => append_ds(fields, rdata)?,
        _ => return None,
    }
    fields.is_over().then_some(())
}

fn append_u16(fields: &mut Fields<'_>, rdata: &mut Vec<u8>) -> Option<()> {
    rdata.extend((fields.number(0xFFFF)? as u16).to_be_bytes());
    Some(())
}

fn parse_address(text: &[u8]) -> Option<Ipv4Addr> {
    std::str::from_utf8(text).ok()?.parse().ok()
}

fn parse_address_6(text: &[u8]) -> Option<Ipv6Addr> {
    // Of the rarer forms, the definition says which are addresses.
    if text.contains(&b'.') || text.ends_with(b"::") && text.len() > 2 {
        return None;
    }
    std::str::from_utf8(text).ok()?.parse().ok()
}

fn append_soa(fields: &mut Fields<'_>, origin: &[u8], rdata: &mut Vec<u8>) -> Option<()> {
    append_name(fields.word(), origin, rdata)?;
    append_name(fields.word(), origin, rdata)?;
    for _ in 0..5 {
        rdata.extend(fields.number(u32::MAX)?.to_be_bytes());
    }
    Some(())
}

fn append_strings(fields: &mut Fields<'_>, rdata: &mut Vec<u8>) -> Option<()> {
    let begin = rdata.len();
    while !fields.is_over() {
        let string = fields.string().filter(|string| string.len() <= STRING_OCTETS_MAX)?;
        rdata.push(string.len() as u8);
        rdata.extend_from_slice(string);
    }
    (begin + 1..=begin + RDATA_OCTETS_MAX).contains(&rdata.len()).then_some(())
}

fn append_caa(fields: &mut Fields<'_>, rdata: &mut Vec<u8>) -> Option<()> {
    rdata.push(fields.number(0xFF)? as u8);
    let tag = fields.word();
    if !(1..=15).contains(&tag.len()) || !tag.iter().all(u8::is_ascii_alphanumeric) {
        return None;
    }
    rdata.push(tag.len() as u8);
    rdata.extend_from_slice(tag);
    rdata.extend_from_slice(fields.string()?);
    Some(())
}

fn append_ds(fields: &mut Fields<'_>, rdata: &mut Vec<u8>) -> Option<()> {
    append_u16(fields, rdata)?;
    rdata.push(fields.number(0xFF)? as u8);
    let digest_type = fields.number(0xFF)? as u8;
    rdata.push(digest_type);
    let size = match digest_type {
        1 => 20,
        2 => 32,
        4 => 48,
        _ => return None,
    };
    let digits = fields.word();
    if digits.len() != 2 * size {
        return None;
    }
    for pair in digits.chunks_exact(2) {
        let value = |digit: u8| char::from(digit).to_digit(16);
        rdata.push((value(pair[0])? << 4 | value(pair[1])?) as u8);
    }
    Some(())
}
