//! Reads the records of a response (`dns_node.wire.messages` and `dns_node.wire.compression`).
//!
//! Python remembers the names that it has read, and does not count them against the limits again.
//! This reader counts every pointer and every name, so it accepts nothing that Python rejects.

use std::ops::Range;

use crate::edns::COOKIE;
use crate::name::NAME_OCTETS_MAX;
use crate::query::HEADER_SIZE_OCTETS;
use crate::resolver::question::{ancestors, Question, ROOT, TTL_S_MAX};
use crate::rrtypes::{rdata_names, A, AAAA, NAPTR, OPT, RRSIG, SIG, TSIG};
use crate::sections::ADDITIONAL;
use crate::spelling::has_capitals;

/// The Internet class.
pub const IN: u16 = 1;
const EDE: u16 = 15;

/// Longer sections are rare, and left to Python.
const SECTION_RECORDS_MAX: u16 = 256;
const OPTIONS_MAX: usize = 32;
/// Maximum number of compression pointers followed in one name.
const POINTERS_MAX: usize = 32;
/// Maximum total size of the names of a message after decompression.
const NAMES_SIZE_OCTETS_MAX: usize = 65_536;

/// One record of a response.
#[derive(Clone, Copy, Debug)]
pub struct Record<'a> {
    /// The owner name in lower case.
    pub owner: &'a [u8],
    /// The type.
    pub rrtype: u16,
    /// The class.
    pub rrclass: u16,
    /// The TTL; 0 if its highest bit was set (RFC 2181 section 8).
    pub ttl_s: u32,
    /// The data in canonical form (RFC 4034 section 6.2).
    pub rdata: &'a [u8],
    /// The data in its original case; empty if that equals the canonical form.
    pub spelled_rdata: &'a [u8],
}

/// A `Record` whose octets are given as ranges of `Records::octets`.
#[derive(Clone, Debug)]
struct Entry {
    owner: Range<usize>,
    rrtype: u16,
    rrclass: u16,
    ttl_s: u32,
    rdata: Range<usize>,
    spelled_rdata: Range<usize>,
}

/// The decompressed records of a response. They share one buffer, because many are never used.
#[derive(Clone, Debug)]
pub struct Records {
    octets: Vec<u8>,
    sections: [Vec<Entry>; 3],
}

impl Records {
    /// Return the records of *section* in the order of the message.
    pub fn section(&self, section: usize) -> impl Iterator<Item = Record<'_>> {
        self.sections[section].iter().map(|entry| Record {
            owner: &self.octets[entry.owner.clone()],
            rrtype: entry.rrtype,
            rrclass: entry.rrclass,
            ttl_s: entry.ttl_s,
            rdata: &self.octets[entry.rdata.clone()],
            spelled_rdata: &self.octets[entry.spelled_rdata.clone()],
        })
    }
}

/// The parts of an OPT record that the resolver uses.
#[derive(Default)]
pub struct Edns {
    /// The upper bits of the response code.
    pub rcode_high: u8,
    /// The data of the first cookie option.
    pub cookie: Option<Vec<u8>>,
    /// The info code of the first extended error.
    pub error_code: Option<u16>,
}

/// Return the ID, the flags and the four counts of a message.
pub fn header(octets: &[u8]) -> Option<[u16; 6]> {
    words(octets)
}

fn words<const N: usize>(octets: &[u8]) -> Option<[u16; N]> {
    let octets = octets.get(..2 * N)?;
    Some(std::array::from_fn(|at| u16::from_be_bytes([octets[2 * at], octets[2 * at + 1]])))
}

/// Read a message that must consist of a header, *question*, and sections of *counts* records.
pub fn read(
    octets: &[u8],
    question: &Question,
    counts: [u16; 3],
) -> Option<(Records, Option<Edns>)> {
    let qname = HEADER_SIZE_OCTETS..HEADER_SIZE_OCTETS + question.qname.len();
    let asked = octets.get(qname.clone())?;
    // Names that are compressed against the question must not inherit its random letter case.
    let mut message = octets.to_vec();
    message[qname].make_ascii_lowercase();
    let mut reader = Reader {
        message: &message,
        asked,
        offset: HEADER_SIZE_OCTETS,
        names_left_octets: NAMES_SIZE_OCTETS_MAX - asked.len(),
        records: Records {
            octets: Vec::with_capacity(2 * octets.len()),
            sections: Default::default(),
        },
        edns: None,
    };
    if reader.take(asked.len())? != question.qname || reader.words()? != [question.qtype, IN] {
        return None;
    }
    for (section, count) in counts.into_iter().enumerate() {
        reader.read_section(section, count)?;
    }
    (reader.offset == octets.len()).then_some((reader.records, reader.edns))
}

/// A cursor in a message. Its methods return None if the message is malformed or exceeds a limit.
struct Reader<'m> {
    message: &'m [u8],
    /// The name of the question in the letter case of the message.
    asked: &'m [u8],
    offset: usize,
    names_left_octets: usize,
    records: Records,
    edns: Option<Edns>,
}

impl<'m> Reader<'m> {
    fn take(&mut self, size: usize) -> Option<&'m [u8]> {
        let taken = self.message.get(self.offset..self.offset + size)?;
        self.offset += size;
        Some(taken)
    }

    fn words<const N: usize>(&mut self) -> Option<[u16; N]> {
        words(self.take(2 * N)?)
    }

    /// Append the next *size* octets to the buffer of the records, and return their range.
    fn copy(&mut self, size: usize) -> Option<Range<usize>> {
        let (start, taken) = (self.records.octets.len(), self.take(size)?);
        self.records.octets.extend_from_slice(taken);
        Some(start..start + size)
    }

    /// Decompress the next name into the buffer of the records, and return its range.
    fn copy_name(&mut self) -> Option<Range<usize>> {
        let start = self.records.octets.len();
        let mut name_end = None;
        for _ in 0..=POINTERS_MAX {
            let segment = self.offset;
            let mut at = segment;
            while let size @ 1..=63 = *self.message.get(at)? {
                at += 1 + usize::from(size);
            }
            let is_complete = self.message[at] == 0;
            let name = start..self.copy(at - segment + usize::from(is_complete))?.end;
            if name.len() > NAME_OCTETS_MAX {
                return None;
            }
            if is_complete {
                self.names_left_octets = self.names_left_octets.checked_sub(name.len())?;
                self.offset = name_end.unwrap_or(self.offset);
                return Some(name);
            }
            let [pointer] = self.words()?;
            name_end.get_or_insert(self.offset);
            self.offset = pointer.checked_sub(0xC000)?.into();
            if self.offset >= segment {
                return None;
            }
        }
        None
    }

    fn read_section(&mut self, section: usize, count: u16) -> Option<()> {
        if count > SECTION_RECORDS_MAX {
            return None;
        }
        self.records.sections[section].reserve_exact(count.into());
        for _ in 0..count {
            self.read_record(section)?;
        }
        Some(())
    }

    fn read_record(&mut self, section: usize) -> Option<()> {
        let owner = self.copy_name()?;
        self.records.octets[owner.clone()].make_ascii_lowercase();
        let [rrtype, rrclass, ttl_high, ttl_low, size] = self.words()?;
        if rrtype == OPT {
            let is_in_place = section == ADDITIONAL && self.records.octets[owner] == *ROOT;
            let edns = parse_opt(ttl_high.to_be_bytes(), self.take(size.into())?)?;
            return (is_in_place && self.edns.replace(edns).is_none()).then_some(());
        }
        if rrtype == TSIG || (rrtype == A && size != 4) || (rrtype == AAAA && size != 16) {
            return None;
        }
        let (rdata, names) = self.copy_rdata(rrtype, size.into())?;
        let spelled_rdata = self.fold_rdata(rrtype, rdata.clone(), names)?;
        let ttl_s = (u32::from(ttl_high) << 16) | u32::from(ttl_low);
        let ttl_s = if ttl_s > TTL_S_MAX { 0 } else { ttl_s };
        let entry = Entry { owner, rrtype, rrclass, ttl_s, rdata, spelled_rdata };
        self.records.sections[section].push(entry);
        Some(())
    }

    /// Decompress the next rdata. Return its range and the range of the names in it.
    fn copy_rdata(&mut self, rrtype: u16, size: usize) -> Option<(Range<usize>, Range<usize>)> {
        let Some((before, count, rest_min, rest_max)) = rdata_names(rrtype) else {
            return Some((self.copy(size)?, 0..0));
        };
        let end = self.offset + size;
        let start = self.copy(before)?.start;
        if rrtype == NAPTR {
            for _ in 0..3 {
                self.copy(1 + usize::from(*self.message.get(self.offset)?))?;
            }
        }
        let names_start = self.records.octets.len();
        for _ in 0..count {
            self.copy_name()?;
        }
        let rest = self.copy(end.checked_sub(self.offset)?)?;
        let is_valid = (rest_min..=rest_max).contains(&rest.len());
        is_valid.then_some((start..rest.end, names_start..rest.start))
    }

    /// Convert the *names* in *rdata*, the end of the buffer, to lower case. Return the range of a
    /// copy in the original case, which is empty if there are no capitals to preserve.
    fn fold_rdata(
        &mut self,
        rrtype: u16,
        rdata: Range<usize>,
        names: Range<usize>,
    ) -> Option<Range<usize>> {
        let octets = &mut self.records.octets;
        if matches!(rrtype, SIG | RRSIG) || !has_capitals(&octets[names.clone()]) {
            octets[names].make_ascii_lowercase();
            return Some(0..0);
        }
        octets.extend_from_within(rdata.clone());
        octets[names].make_ascii_lowercase();
        let (canonical, spelled) = octets[rdata.start..].split_at_mut(rdata.len());
        remove_echo(spelled, canonical, self.asked)?;
        Some(if spelled == canonical { 0..0 } else { rdata.end..octets.len() })
    }
}

/// Restore *canonical* wherever *spelled* has an exact copy of *asked* or of a name above it.
///
/// Returns None if a label of *asked* has a zero octet. Only then can copies overlap, which would
/// make the search slow and its result depend on the order.
fn remove_echo(spelled: &mut [u8], canonical: &[u8], asked: &[u8]) -> Option<()> {
    if asked.split_last()?.1.contains(&0) {
        return None;
    }
    for end in 1..=spelled.len() {
        let pairs = spelled[..end].iter().rev().zip(asked.iter().rev());
        let common = pairs.take_while(|(theirs, ours)| theirs == ours).count();
        if has_capitals(&spelled[end - common..end]) {
            let start = end - ancestors(asked).find(|name| name.len() <= common)?.len();
            spelled[start..end].copy_from_slice(&canonical[start..end]);
        }
    }
    Some(())
}

/// Parse an OPT record from the first two octets of its TTL field and its data.
fn parse_opt([rcode_high, version]: [u8; 2], mut options: &[u8]) -> Option<Edns> {
    let mut edns = Edns { rcode_high, ..Edns::default() };
    if version != 0 {
        return Some(edns); // The option format of other versions is unknown.
    }
    for _ in 0..OPTIONS_MAX {
        let Some([code, size]) = words(options) else { break };
        let (data, rest) = options[4..].split_at_checked(size.into())?;
        if code == COOKIE && edns.cookie.is_none() {
            edns.cookie = Some(data.to_vec());
        } else if code == EDE && edns.error_code.is_none() {
            let octets = data.iter().take(2);
            edns.error_code = Some(octets.fold(0, |code, octet| (code << 8) | u16::from(*octet)));
        }
        options = rest;
    }
    options.is_empty().then_some(edns)
}
