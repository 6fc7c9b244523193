//! DNS over HTTPS (RFC 8484) by HTTP/2: frames of plain requests to queries, replies to frames.
//!
//! `dns_node.transports.doh` and `dns_node.transports.http.http2` are the definition, and keep the
//! state of the connection.  Both functions stop before the first thing that is unusual.

use std::borrow::Cow;

use crate::hpack::{read_fields, Field};

const CONTENT_TYPE: &[u8] = b"application/dns-message";
const DNS_HEADER_OCTETS: usize = 12;
const FRAME_OCTETS_MAX: usize = 16_384;
/// The size of a date in HTTP (RFC 9110 section 5.6.7).
pub const DATE_OCTETS: usize = 29;

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const END_STREAM: u8 = 0x01;
const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const HAS_PRIORITY: u8 = 0x20;
const PRIORITY_OCTETS: usize = 5;

/// What a connection has room for.
#[derive(Clone, Copy)]
pub struct Room {
    /// New streams must have higher numbers than this.
    pub last_stream: u32,
    /// How many streams may be opened.
    pub streams: usize,
    /// The size of all bodies together.
    pub bodies_octets: usize,
}

/// The plain requests at the beginning of what a client sent.
#[derive(Default)]
pub struct Requests {
    /// The size of their frames.
    pub consumed: usize,
    /// The size of their bodies.
    pub bodies_octets: usize,
    /// Their streams.
    pub streams: Vec<u32>,
    /// Their queries, each behind its length.
    pub queries: Vec<u8>,
}

/// Return the plain requests that *octets* begin with; *table* returns a field by its index.
///
/// A plain request is a GET in one frame, or a POST in two that follow each other, which the
/// definition reads as a query, and which leaves the table alone. It must be for *path*.
pub fn read_requests<'a>(
    octets: &'a [u8],
    path: &[u8],
    table: &impl Fn(usize) -> Option<Field<'a>>,
    room: Room,
) -> Requests {
    let (mut found, mut rest) = (Requests::default(), octets);
    while found.streams.len() < room.streams {
        let Some((stream, query, body_octets)) = take_request(&mut rest, path, table) else {
            break;
        };
        let is_new = stream & 1 == 1 && stream > *found.streams.last().unwrap_or(&room.last_stream);
        let has_room = found.bodies_octets + body_octets <= room.bodies_octets;
        if !is_new || !has_room || query.len() < DNS_HEADER_OCTETS {
            break;
        }
        found.consumed = octets.len() - rest.len();
        found.bodies_octets += body_octets;
        found.streams.push(stream);
        found.queries.extend((query.len() as u16).to_be_bytes());
        found.queries.extend_from_slice(&query);
    }
    found
}

/// Take one request; return its stream, its query and the size of its body.
fn take_request<'a>(
    octets: &mut &'a [u8],
    path: &[u8],
    table: &impl Fn(usize) -> Option<Field<'a>>,
) -> Option<(u32, Cow<'a, [u8]>, usize)> {
    let (flags, stream, payload) = take_frame(octets, HEADERS)?;
    if flags & END_HEADERS == 0 {
        return None;
    }
    let block = payload.get(if flags & HAS_PRIORITY == 0 { 0 } else { PRIORITY_OCTETS }..)?;
    let head = read_head(block, table)?;
    let (query, body_octets) = match (&*head.method, flags & END_STREAM != 0) {
        (b"GET", true) => {
            let text = head.path.strip_prefix(path)?.strip_prefix(b"?dns=")?;
            (decode_base64url(text)?.into(), 0)
        }
        (b"POST", false) if head.path == path && head.content_type == CONTENT_TYPE => {
            let (flags, of_body, body) = take_frame(octets, DATA)?;
            (flags & END_STREAM != 0 && of_body == stream).then_some((body.into(), body.len()))?
        }
        _ => return None,
    };
    let is_as_announced = head.size.is_none_or(|size| size == body_octets.to_string().as_bytes());
    is_as_announced.then_some((stream, query, body_octets))
}

/// Take a whole frame of this *kind* without padding; return its flags, stream and payload.
fn take_frame<'a>(octets: &mut &'a [u8], kind: u8) -> Option<(u8, u32, &'a [u8])> {
    let (&[a, b, c, found, flags, ref stream @ ..], rest) = octets.split_first_chunk::<9>()?;
    let size = u32::from_be_bytes([0, a, b, c]) as usize;
    if found != kind || flags & PADDED != 0 || size > FRAME_OCTETS_MAX {
        return None;
    }
    let (payload, rest) = rest.split_at_checked(size)?;
    *octets = rest;
    Some((flags, u32::from_be_bytes(*stream) & 0x7FFF_FFFF, payload))
}

/// The fields of a request that matter.
#[derive(Default)]
struct Head<'a> {
    method: Cow<'a, [u8]>,
    path: Cow<'a, [u8]>,
    content_type: Cow<'a, [u8]>,
    size: Option<Cow<'a, [u8]>>,
}

/// Return what *block* says; None if it is malformed (RFC 9113 sections 8.2 and 8.3), or has a
/// field that the definition must see.
fn read_head<'a>(block: &'a [u8], table: &impl Fn(usize) -> Option<Field<'a>>) -> Option<Head<'a>> {
    // One bit for each field that may appear only once.
    const METHOD: u8 = 1;
    const SCHEME: u8 = 2;
    const TARGET: u8 = 4;
    const AUTHORITY: u8 = 8;
    const TYPE: u8 = 16;
    const SIZE: u8 = 32;
    const TE: u8 = 64;
    let (mut head, mut seen, mut is_past_pseudo) = (Head::default(), 0, false);
    read_fields(block, table, |name, value| {
        let is_pseudo = name.starts_with(b":");
        if !is_valid_value(&value) || (is_pseudo && is_past_pseudo) {
            return None;
        }
        is_past_pseudo = !is_pseudo;
        let bit = match name {
            b":method" => METHOD,
            b":scheme" => SCHEME,
            b":path" => TARGET,
            b":authority" => AUTHORITY,
            b"content-type" => TYPE,
            b"content-length" => SIZE,
            b"te" if *value == *b"trailers" => TE,
            _ => return is_ignored_name(name).then_some(()),
        };
        match bit {
            _ if seen & bit != 0 => return None,
            METHOD => head.method = value,
            TARGET => head.path = value,
            TYPE => head.content_type = value,
            SIZE => head.size = Some(value),
            _ => {}
        }
        seen |= bit;
        Some(())
    })?;
    (seen & SCHEME != 0).then_some(head)
}

/// Return whether *value* has no line end, and no white space at either end.
fn is_valid_value(value: &[u8]) -> bool {
    let is_space = |octet: Option<&u8>| matches!(octet, Some(b' ' | b'\t'..=b'\r'));
    let has_line_end = value.iter().any(|octet| matches!(octet, b'\n' | b'\r' | 0));
    !has_line_end && !is_space(value.first()) && !is_space(value.last())
}

/// Return whether *name* is valid, and its field has no effect on the response.
fn is_ignored_name(name: &[u8]) -> bool {
    match name {
        b"" | b"connection" | b"keep-alive" | b"proxy-connection" | b"transfer-encoding"
        | b"upgrade" | b"te" | b"expect" => false,
        // Signs of a proxy, as in `dns_node.transports.clients`.
        b"forwarded"
        | b"forwarded-for"
        | b"via"
        | b"cdn-loop"
        | b"x-real-ip"
        | b"client-ip"
        | b"x-client-ip"
        | b"true-client-ip"
        | b"cf-connecting-ip"
        | b"fastly-client-ip"
        | b"x-cluster-client-ip"
        | b"x-original-forwarded-for"
        | b"x-envoy-external-address" => false,
        _ if name.starts_with(b"x-forwarded") => false,
        _ => name.iter().all(|octet| matches!(octet, b'!'..=b'9' | b';'..=b'@' | b'['..=b'~')),
    }
}

/// Return the octets that *text* stands for; it has no padding (RFC 8484 section 6).
fn decode_base64url(text: &[u8]) -> Option<Vec<u8>> {
    let mut octets = Vec::with_capacity(text.len());
    let (mut bits, mut count) = (0u32, 0);
    for letter in text {
        let digit = match letter {
            b'A'..=b'Z' => letter - b'A',
            b'a'..=b'z' => letter - b'a' + 26,
            b'0'..=b'9' => letter - b'0' + 52,
            b'-' => 62,
            b'_' => 63,
            _ => return None,
        };
        bits = bits << 6 | u32::from(digit);
        count += 6;
        if count >= 8 {
            count -= 8;
            octets.push((bits >> count) as u8);
        }
    }
    (count < 6).then_some(octets)
}

/// Give *send* the frames of the response to each of *streams*, as far as *replies* has a reply
/// (behind its length) that fits into one frame and into the windows.  *date* is the value of Date.
///
/// Returns the size of the replies that were sent, without their lengths.
pub fn compose_responses(
    streams: &[u32],
    mut replies: &[u8],
    (stream_window, connection_window): (usize, usize),
    date: &[u8; DATE_OCTETS],
    mut send: impl FnMut(&[u8]),
) -> usize {
    let (mut frames, mut sent_octets) = (Vec::with_capacity(replies.len().min(512) + 128), 0);
    for &stream in streams {
        let Some((size, rest)) = replies.split_first_chunk() else { break };
        let size = usize::from(u16::from_be_bytes(*size));
        let Some((reply, rest)) = rest.split_at_checked(size) else { break };
        let fits = size <= FRAME_OCTETS_MAX.min(stream_window).min(connection_window - sent_octets);
        let (true, Some(ttl_s)) = (fits, least_ttl_s(reply)) else { break };
        let (age, length) = (format!("max-age={ttl_s}"), size.to_string());
        // Status 200; then content-type, cache-control, content-length and date, by their indexes.
        let block: [&[u8]; 8] = [
            &[0x88, 0x0F, 0x10, CONTENT_TYPE.len() as u8],
            CONTENT_TYPE,
            &[0x0F, 0x09, age.len() as u8],
            age.as_bytes(),
            &[0x0F, 0x0D, length.len() as u8],
            length.as_bytes(),
            &[0x0F, 0x12, DATE_OCTETS as u8],
            date,
        ];
        frames.clear();
        append_frame(&mut frames, HEADERS, END_HEADERS, stream, &block);
        append_frame(&mut frames, DATA, END_STREAM, stream, &[reply]);
        send(&frames);
        sent_octets += size;
        replies = rest;
    }
    sent_octets
}

fn append_frame(frames: &mut Vec<u8>, kind: u8, flags: u8, stream: u32, parts: &[&[u8]]) {
    let size: usize = parts.iter().map(|part| part.len()).sum();
    frames.extend(&(size as u32).to_be_bytes()[1..]);
    frames.extend([kind, flags]);
    frames.extend(stream.to_be_bytes());
    parts.iter().for_each(|part| frames.extend_from_slice(part));
}

/// Return for how long *reply* may be cached (RFC 8484 section 5.1), None if it is malformed.
fn least_ttl_s(reply: &[u8]) -> Option<u32> {
    let (header, mut rest) = reply.split_first_chunk::<DNS_HEADER_OCTETS>()?;
    let answers = u16::from_be_bytes([header[6], header[7]]);
    let authorities = u16::from_be_bytes([header[8], header[9]]);
    let (is_error, is_truncated) = (!matches!(header[3] & 15, 0 | 3), header[2] & 2 != 0);
    if is_error || is_truncated {
        return Some(0);
    }
    if header[5] != 0 {
        rest = skip_name(rest)?.get(4..)?;
    }
    let mut least_s = None;
    for _ in 0..if answers > 0 { answers } else { authorities } {
        let (fixed, data) = skip_name(rest)?.split_first_chunk::<10>()?;
        let ttl_s = u32::from_be_bytes([fixed[4], fixed[5], fixed[6], fixed[7]]);
        if answers > 0 || u16::from_be_bytes([fixed[0], fixed[1]]) == crate::rrtypes::SOA {
            least_s = Some(ttl_s.min(least_s.unwrap_or(ttl_s)));
        }
        rest = data.get(usize::from(u16::from_be_bytes([fixed[8], fixed[9]]))..)?;
    }
    Some(least_s.unwrap_or(0))
}

/// Return what follows the name that *octets* begin with.
fn skip_name(mut octets: &[u8]) -> Option<&[u8]> {
    loop {
        match *octets.first()? {
            0 => return octets.get(1..),
            0xC0.. => return octets.get(2..),
            0x40.. => return None,
            size => octets = octets.get(1 + usize::from(size)..)?,
        }
    }
}
