//! The field `answer` of a line (`dns_node.query_log.logged_answer`).

use std::net::IpAddr;

use super::{number_at, put, put_address, put_labels, put_number, skip_name, LineSettings};
use crate::query::HEADER_SIZE_OCTETS;
use crate::rrtypes::{A, AAAA, CAA, CNAME, DNAME, HTTPS, MX, NS, PTR, RRSIG, SRV, SVCB, TXT};

const RECORDS_MAX: usize = 8;
const LENGTH_MAX: usize = 512;
const DATA_OCTETS_MAX: usize = 255;

/// Append the first records of *reply* as JSON strings with commas between them; None if Python
/// has to do it.
pub fn put_answer(out: &mut Vec<u8>, reply: &[u8], settings: &LineSettings) -> Option<()> {
    let mut at = skip_name(reply, HEADER_SIZE_OCTETS)? + 4;
    let (start, mut records) = (out.len(), 0);
    for _ in 0..number_at(reply, 6)? {
        let fixed = skip_name(reply, at)?;
        let (rrtype, data_at) = (number_at(reply, fixed)? as u16, fixed + 10);
        at = data_at + number_at(reply, fixed + 8)?;
        if rrtype == RRSIG {
            continue;
        }
        let before = out.len();
        put(out, if records == 0 { "\"" } else { ",\"" });
        put(out, settings.types.get(usize::from(rrtype))?);
        if let Some(numbers) = numbers_before_target(rrtype) {
            for index in 0..numbers {
                put_number(out, " ", number_at(reply, data_at + 2 * index)?);
            }
            put(out, " ");
            let target = out.len();
            put_labels(out, reply, data_at + 2 * numbers)?;
            if is_ignored(&out[target..], settings)? {
                out.truncate(before);
                break;
            }
        } else {
            put_data(out, rrtype, reply.get(data_at..at)?)?;
        }
        put(out, "\"");
        records += 1;
        if records == RECORDS_MAX || out.len() - start >= LENGTH_MAX {
            break;
        }
    }
    Some(())
}

/// Return how many 16-bit numbers precede the name in data of *rrtype*; None for other layouts.
fn numbers_before_target(rrtype: u16) -> Option<usize> {
    match rrtype {
        CNAME | DNAME | NS | PTR => Some(0),
        MX => Some(1),
        SRV => Some(3),
        _ => None,
    }
}

fn put_data(out: &mut Vec<u8>, rrtype: u16, data: &[u8]) -> Option<()> {
    let address = match rrtype {
        A => IpAddr::from(<[u8; 4]>::try_from(data).ok()?),
        AAAA => IpAddr::from(<[u8; 16]>::try_from(data).ok()?),
        TXT | HTTPS | SVCB | CAA if data.len() <= DATA_OCTETS_MAX => {
            put_number(out, r" \\# ", data.len());
            put(out, " ");
            let digits = data.iter().flat_map(|octet| [octet >> 4, octet & 15]);
            out.extend(digits.map(|digit| b"0123456789abcdef"[usize::from(digit)]));
            return Some(());
        }
        _ => return Some(()),
    };
    put(out, " ");
    put_address(out, address)
}

/// Return whether the name *text*, which has no escapes, is left out; None if it is too long.
fn is_ignored(text: &[u8], settings: &LineSettings) -> Option<bool> {
    if settings.ignored_names.is_empty() {
        return Some(false);
    }
    let (mut name, mut size) = ([0; 255], 0);
    for label in text.split(|&octet| octet == b'.').filter(|label| !label.is_empty()) {
        name.get_mut(size + 1..size + 1 + label.len())?.copy_from_slice(label);
        name[size] = label.len() as u8;
        size += 1 + label.len();
    }
    Some(settings.ignores(name.get(..=size)?))
}
