//! Round robin: rotates the addresses in a finished reply (`dns_node.dns.answer.round_robin`).

use crate::cached_reply::name_end_in;
use crate::query::HEADER_SIZE_OCTETS;
use crate::rrtypes::{A, AAAA};

/// The size of a record's type, class, TTL and data length.
const FIXED_SIZE_OCTETS: usize = 10;
const POINTER_OFFSET_MAX: usize = 0x3FFF;

/// The constants of MurmurHash3's 64-bit finalizer.
const MULTIPLIERS: [u64; 2] = [0xFF51_AFD7_ED55_8CCD, 0xC4CE_B9FE_1A85_EC53];

/// The type of a record, and the offsets of its parts in the message.
struct Record {
    rrtype: u16,
    start: usize,
    owner_end: usize,
    rdata_start: usize,
    end: usize,
}

/// Rotate the first A or AAAA RRset in the answer section of *reply*, for a client at *port*.
#[inline]
pub fn rotate_addresses(reply: &mut [u8], port: u16, now_s: f64) {
    if let Some(answers @ 2..) = parse_u16(reply, 6) {
        rotate(reply, answers.into(), port, now_s);
    }
}

/// Return None, and leave *reply* unchanged, if it is malformed or no address has to move.
#[inline(never)]
fn rotate(reply: &mut [u8], mut records_left: usize, port: u16, now_s: f64) -> Option<()> {
    let mut first = parse_record(reply, name_end_in(reply, HEADER_SIZE_OCTETS)? + 4)?;
    while !matches!(first.rrtype, A | AAAA) {
        records_left -= 1;
        if records_left < 2 {
            return None;
        }
        first = parse_record(reply, first.end)?;
    }
    let second = parse_record(reply, first.end)?;
    if !is_same_rrset(reply, &first, &second) {
        return None;
    }
    // The same owner name and fixed fields stand between all addresses of an RRset.
    let (separator, stride) = (&reply[second.start..second.rdata_start], second.end - second.start);
    let (mut count, mut end) = (2, second.end);
    while count < records_left && reply.get(end..)?.starts_with(separator) {
        count += 1;
        end += stride;
    }
    let steps = draw(count, parse_u16(reply, 0)?, port, now_s);
    if steps == 0 {
        return None;
    }
    let (separator_octets, moved_octets) = (separator.len(), steps * stride);
    reply.get_mut(first.rdata_start..end)?.rotate_left(moved_octets);
    // The moved part ends with a separator, and has to begin with it.
    reply[end - moved_octets..end].rotate_right(separator_octets);
    Some(())
}

fn parse_u16(reply: &[u8], offset: usize) -> Option<u16> {
    Some(u16::from_be_bytes(*reply.get(offset..)?.first_chunk()?))
}

fn parse_record(reply: &[u8], start: usize) -> Option<Record> {
    let owner_end = name_end_in(reply, start)?;
    let rdata_start = owner_end + FIXED_SIZE_OCTETS;
    let end = rdata_start + usize::from(parse_u16(reply, rdata_start - 2)?);
    Some(Record { rrtype: parse_u16(reply, owner_end)?, start, owner_end, rdata_start, end })
}

/// Return whether *second* has the fixed fields of *first*, and repeats its owner name or points to
/// it.
fn is_same_rrset(reply: &[u8], first: &Record, second: &Record) -> bool {
    if reply[first.owner_end..first.rdata_start] != reply[second.owner_end..second.rdata_start] {
        return false;
    }
    let owner = &reply[second.start..second.owner_end];
    if owner == &reply[first.start..first.owner_end] {
        return true;
    }
    first.start <= POINTER_OFFSET_MAX && owner == (0xC000 | first.start as u16).to_be_bytes()
}

/// Return a pseudo-random number below *count*.
fn draw(count: usize, message_id: u16, port: u16, now_s: f64) -> usize {
    let mut bits = now_s.to_bits() ^ (u64::from(port) << 48) ^ (u64::from(message_id) << 32);
    for multiplier in MULTIPLIERS {
        bits = (bits ^ (bits >> 33)).wrapping_mul(multiplier);
    }
    (((bits >> 32) * count as u64) >> 32) as usize
}
