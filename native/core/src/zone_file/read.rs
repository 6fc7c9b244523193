//! Reads one zone file into `Contents`, as `dns_node.dns.zone.master_file` does.

use std::mem::swap;

use crate::rrtypes::{PTR, SOA};
use crate::zone_file::contents::{Contents, Taken};
use crate::zone_file::fields::{append_name, parse_number, Fields};
use crate::zone_file::lines::{next_line, Next, Place};
use crate::zone_file::rdata::{append, parse_type};

/// What a line inherits from earlier ones; names are as they were spelled.
#[derive(Clone, Debug, Default)]
pub struct Inherited {
    /// What names are relative to; without it, no record is taken.
    pub origin: Option<Vec<u8>>,
    /// The owner of the last record.
    pub owner: Option<Vec<u8>>,
    /// The TTL that `$TTL` states.
    pub default_ttl_s: Option<u32>,
    /// The last TTL that a record stated.
    pub last_ttl_s: Option<u32>,
    /// The MINIMUM of the first SOA.
    pub minimum_s: Option<u32>,
}

/// Why reading stopped.
#[derive(Debug, PartialEq, Eq)]
pub enum Stop {
    /// The text is over.
    End,
    /// As much was read as was asked for.
    Pause,
    /// Only the definition can read this line; `Progress::line` says which it is.
    HandedUp(Vec<u8>),
    /// Only the definition can tell what stands at `Progress::place`, and where it ends.
    Broken,
}

/// How far reading came.
#[derive(Debug)]
pub struct Progress {
    /// Where to go on.
    pub place: Place,
    /// The number of the line that was handed up, or is broken.
    pub line: u64,
    /// The records that were taken.
    pub records: usize,
    /// Why it stopped.
    pub stop: Stop,
}

#[derive(Default)]
struct Room {
    owner: Vec<u8>,
    rdata: Vec<u8>,
}

/// Read *text* from *place* on, for at least *octets_max*, unless a line must be handed up: any line
/// behind *records_max* records.  Records are from the places *base* + number of their line.
pub fn read(
    text: &[u8],
    mut place: Place,
    base: u64,
    inherited: &mut Inherited,
    contents: &mut Contents,
    octets_max: usize,
    records_max: usize,
) -> Progress {
    let end = place.at.saturating_add(octets_max);
    let (mut joined, mut room) = (Vec::new(), Room::default());
    let mut records = 0;
    loop {
        if place.at >= end && place.at < text.len() {
            return Progress { place, line: 0, records, stop: Stop::Pause };
        }
        let (begin, next) = next_line(text, &mut place, &mut joined);
        let stop = match next {
            Next::End => Stop::End,
            Next::Broken => {
                let (place, line) = (begin, begin.line);
                return Progress { place, line, records, stop: Stop::Broken };
            }
            Next::Line(line) => {
                let at = base + begin.line;
                let may_take = records < records_max;
                if may_take && take(line, at, inherited, contents, &mut room).is_some() {
                    records += 1;
                    continue;
                }
                Stop::HandedUp(line.to_vec())
            }
        };
        return Progress { place, line: begin.line, records, stop };
    }
}

/// Take a directive, with the fields behind its name; None if the definition must read it.
fn direct(word: &[u8], fields: &mut Fields<'_>, inherited: &mut Inherited) -> Option<()> {
    let argument = fields.word();
    if !fields.is_over() {
        return None;
    }
    match word {
        b"$TTL" => inherited.default_ttl_s = Some(parse_short_ttl(argument)?),
        b"$ORIGIN" => {
            let mut name = Vec::new();
            if inherited.origin.is_none() && argument.last() != Some(&b'.') {
                return None;
            }
            append_name(argument, inherited.origin.as_deref().unwrap_or_default(), &mut name)?;
            inherited.origin = Some(name);
        }
        _ => return None,
    }
    Some(())
}

fn parse_short_ttl(word: &[u8]) -> Option<u32> {
    // Longer ones are perhaps above the largest TTL.
    parse_number(word).filter(|_| word.len() <= 9)
}

/// Take the record in *line*; None, and nothing has changed, if the definition must read it.
fn take(
    line: &[u8],
    place: u64,
    inherited: &mut Inherited,
    contents: &mut Contents,
    room: &mut Room,
) -> Option<()> {
    let mut fields = Fields::new(line);
    if line[0] == b'$' {
        return direct(fields.word(), &mut fields, inherited);
    }
    let origin = inherited.origin.as_deref()?;
    let owner_text = if matches!(line[0], b' ' | b'\t') { &[][..] } else { fields.word() };
    let (stated_ttl_s, rrtype) = parse_head(&mut fields)?;
    room.owner.clear();
    if owner_text.is_empty() {
        room.owner.extend_from_slice(inherited.owner.as_deref()?);
    } else {
        if rrtype == PTR && may_be_address(owner_text) {
            return None;
        }
        append_name(owner_text, origin, &mut room.owner)?;
        let is_partial = || owner_text.contains(&b'.') && !owner_text.ends_with(b".");
        if room.owner == [0] || (rrtype == SOA && is_partial()) {
            return None; // Perhaps another name is meant.
        }
    }
    room.rdata.clear();
    append(rrtype, &mut fields, origin, &mut room.rdata)?;
    let mut minimum_s = inherited.minimum_s;
    if rrtype == SOA && minimum_s.is_none() {
        let last = room.rdata.last_chunk::<4>()?;
        minimum_s = Some(u32::from_be_bytes(*last));
    }
    let implied_s = inherited.default_ttl_s.or(inherited.last_ttl_s).or(minimum_s);
    let ttl_s = stated_ttl_s.or(implied_s)?;
    if contents.add(&room.owner, rrtype, ttl_s, &room.rdata, place) != Taken::Whole {
        return None;
    }
    inherited.minimum_s = minimum_s;
    inherited.last_ttl_s = stated_ttl_s.or(inherited.last_ttl_s);
    swap(inherited.owner.get_or_insert_with(Vec::new), &mut room.owner);
    Some(())
}

/// Return TTL and type; class and TTL come in any order (RFC 1035 section 5.1).
fn parse_head(fields: &mut Fields<'_>) -> Option<(Option<u32>, u16)> {
    let (mut ttl_s, mut has_class) = (None, false);
    loop {
        let word = fields.word();
        if ttl_s.is_none() && word.first()?.is_ascii_digit() {
            ttl_s = Some(parse_short_ttl(word)?);
        } else if !has_class && word.eq_ignore_ascii_case(b"IN") {
            has_class = true;
        } else {
            return Some((ttl_s, parse_type(word)?));
        }
    }
}

/// Return whether the owner of a PTR record looks like an IP address, which is an error.
fn may_be_address(text: &[u8]) -> bool {
    text.iter().all(|octet| matches!(octet, b'0'..=b'9' | b'.'))
        && text.iter().filter(|octet| **octet == b'.').count() >= 3
}
