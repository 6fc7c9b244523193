//! Padding of replies that are encrypted (`dns_node.dns.answer.padding`).

use crate::query::HEADER_SIZE_OCTETS;

const BLOCK_OCTETS: usize = 468;
const PADDING: [u8; 2] = [0, 12];
const OPT: [u8; 3] = [0, 0, 41];
/// The OPT record without its options: name, type, class, TTL and the size of what follows.
const OPT_HEAD_OCTETS: usize = 11;

/// Fill the reply in the first *size* octets of *room* up to a multiple of 468 octets, if *query*
/// has the Padding option (RFC 8467 section 4.1); return its new size.
pub fn pad(query: &[u8], room: &mut [u8], size: usize) -> usize {
    if !asks_for_padding(query) {
        return size;
    }
    let Some(at) = find_opt(&room[..size]) else { return size };
    let least = size + 4;
    let padded = (least.div_ceil(BLOCK_OCTETS) * BLOCK_OCTETS).min(room.len()).min(65535);
    if padded < least {
        return size;
    }
    let length = (padded - least) as u16;
    room[size..size + 2].copy_from_slice(&PADDING);
    room[size + 2..least].copy_from_slice(&length.to_be_bytes());
    room[least..padded].fill(0);
    let options = (padded - at - OPT_HEAD_OCTETS) as u16;
    room[at + 9..at + 11].copy_from_slice(&options.to_be_bytes());
    padded
}

/// Whether *query* has one record beside its question, an OPT with the Padding option.
fn asks_for_padding(query: &[u8]) -> bool {
    find_padding(query).is_some()
}

fn find_padding(query: &[u8]) -> Option<()> {
    if query.get(4..12)? != [0, 1, 0, 0, 0, 0, 0, 1] {
        return None;
    }
    let mut at = HEADER_SIZE_OCTETS;
    while *query.get(at)? != 0 {
        at += 1 + usize::from(query[at]);
    }
    at += 5;
    if query.get(at..at + 3)? != OPT {
        return None;
    }
    at += OPT_HEAD_OCTETS;
    let size = usize::from(u16::from_be_bytes([*query.get(at - 2)?, *query.get(at - 1)?]));
    let query = query.get(..at + size).unwrap_or(query);
    loop {
        let option = query.get(at..at + 4)?;
        if option[..2] == PADDING {
            return Some(());
        }
        at += 4 + usize::from(u16::from_be_bytes([option[2], option[3]]));
    }
}

/// Where the OPT record begins that is the last record of *reply*.
fn find_opt(reply: &[u8]) -> Option<usize> {
    if reply.get(10..12)? == [0, 0] {
        return None;
    }
    let mut at = reply.len().checked_sub(OPT_HEAD_OCTETS)?;
    while at >= HEADER_SIZE_OCTETS {
        let options = usize::from(u16::from_be_bytes([reply[at + 9], reply[at + 10]]));
        if reply[at..at + 3] == OPT && at + OPT_HEAD_OCTETS + options == reply.len() {
            return Some(at);
        }
        at -= 1;
    }
    None
}
