//! Lines of the query log for common answers; the fast path of
//! `dns_node.query_log.lines.line_of`, which writes all other lines.

mod answer;
mod provenance;

use std::io::Write;
use std::net::IpAddr;

use crate::access::Networks;
use crate::client::Client;
use crate::client_set::{ClientSet, Sender};
use crate::geo::Geo;
use crate::name::is_at_or_below;
use crate::neighbours::Neighbours;
use crate::query::{Query, HEADER_SIZE_OCTETS};
use crate::router_options::Forwarded;
use crate::rrtypes::SOA;
use crate::transport::Transport;
use crate::views::{Identified, Views};
use answer::put_answer;
pub use provenance::{Provenance, Source, LOCAL_TAG};

const AA: u8 = 0x04;
const TC: u8 = 0x02;
/// The policy zone whose answers lead to another server, and so do not count as blocked.
const REDIRECTING_ZONE: &[u8] = b"\"safe-search.\"";

/// What the lines depend on.
#[derive(Default)]
pub struct LineSettings {
    /// The fields `node` and `worker` as JSON, without braces.
    pub source: String,
    /// The mnemonics of the record types, by number.
    pub types: Vec<String>,
    /// Clients that are left out.
    pub ignored_clients: ClientSet,
    /// Names that are left out with all names below them, in wire format and lower case.
    pub ignored_names: Vec<Vec<u8>>,
    /// Resolvers whose Client Subnet option may choose the view; Python writes their lines.
    pub forwarders: Networks,
    /// The clients in `access.recursion`, whose ids count without roaming.
    pub recursion: Networks,
    /// Routers that may name their clients.
    pub routers: Networks,
    /// The MAC addresses of the clients in the connected networks.
    pub neighbours: Neighbours,
    /// The views of the node.
    pub views: Views,
    /// The locations of addresses.
    pub geo: Geo,
}

/// Collects lines until the worker takes them.
#[derive(Default)]
pub struct QueryLines {
    /// The settings in force.
    pub settings: LineSettings,
    octets: Vec<u8>,
    count: usize,
    time_ms: u64,
    /// The start of a line at `time_ms`, up to the client's address.
    head: Vec<u8>,
}

impl QueryLines {
    /// Return an empty collection.
    pub fn new(settings: LineSettings) -> Self {
        QueryLines { settings, ..QueryLines::default() }
    }

    /// Give the following lines the Unix time *now_s*.
    pub fn set_time(&mut self, now_s: f64) {
        let time_ms = (now_s * 1000.0) as u64;
        if time_ms != self.time_ms || self.head.is_empty() {
            self.time_ms = time_ms;
            self.head.clear();
            self.head.extend_from_slice(b"{\"time\":\"");
            put_time(&mut self.head, time_ms);
            self.head.extend_from_slice(b"\",");
            self.head.extend_from_slice(self.settings.source.as_bytes());
            self.head.extend_from_slice(b",\"client\":\"");
        }
    }

    /// Log that *client* got *reply* to *query*, unless the query is left out. Return false if
    /// Python has to decide that and write the line.
    pub fn note(
        &mut self,
        query: &[u8],
        reply: &[u8],
        client: &Client,
        provenance: Provenance<'_>,
    ) -> bool {
        let start = self.octets.len();
        let is_done = self.put_line(query, reply, client, provenance).is_some();
        if !is_done {
            self.octets.truncate(start);
        }
        is_done
    }

    /// Pass the collected lines and their number to *consume*, and forget them.
    pub fn take<T>(&mut self, consume: impl FnOnce(&[u8], usize) -> T) -> T {
        let result = consume(&self.octets, self.count);
        self.octets.clear();
        self.count = 0;
        result
    }

    fn put_line(
        &mut self,
        query: &[u8],
        reply: &[u8],
        client: &Client,
        provenance: Provenance<'_>,
    ) -> Option<()> {
        let (settings, out) = (&self.settings, &mut self.octets);
        let header = reply.get(..HEADER_SIZE_OCTETS)?;
        if query.len() < HEADER_SIZE_OCTETS || settings.forwarders.lists(client.address) {
            return None;
        }
        let parsed = Query::parse(query, client.transport).ok()?;
        let rcode = match header[3] & 15 {
            _ if parsed.question.is_empty() || parsed.has_tsig => return None,
            0 => "NOERROR",
            3 => "NXDOMAIN",
            5 if provenance.source != Source::Zone => "REFUSED",
            _ => return None,
        };
        let named = Forwarded::of(&parsed, client.address, &settings.routers);
        let named = settings.neighbours.identify(named, client.address);
        let Identified { view, device_id, .. } =
            settings.views.identify(client, named, &settings.recursion, &settings.geo);
        let Forwarded { address, mac } = named;
        let address = address.unwrap_or(client.address);
        let sender = Sender { address, mac, device_id: device_id.copied() };
        if settings.ignored_clients.has(&sender) || settings.ignores(parsed.qname()) {
            return Some(());
        }
        out.extend_from_slice(&self.head);
        put_address(out, address)?;
        put_number(out, "\",\"port\":", client.port.into());
        put(out, ",\"view\":");
        match view.name.as_str() {
            "" => put(out, "null"),
            name => serde_json::to_writer(&mut *out, name).ok()?,
        }
        put(out, ",\"transport\":\"");
        put(out, transport_name(client.transport));
        put(out, "\",\"name\":");
        put_name(out, query, HEADER_SIZE_OCTETS)?;
        put(out, ",\"type\":\"");
        put(out, settings.types.get(usize::from(parsed.qtype))?);
        put_number(out, "\",\"class\":", parsed.qclass.into());
        put(out, ",\"rcode\":\"");
        put(out, rcode);
        put(out, "\",\"blocked_by\":");
        let is_resolved = provenance.source != Source::Zone;
        let may_be_rewritten = is_resolved && number_at(header, 10)? > parsed.edns.is_some().into();
        let zone_at = out.len();
        match if may_be_rewritten { find_additional_soa(reply)? } else { None } {
            Some(owner) => put_name(out, reply, owner)?,
            None if rcode == "REFUSED" => return None,
            None => put(out, "null"),
        }
        let is_blocked = !matches!(&out[zone_at..], b"null" | REDIRECTING_ZONE);
        put_flag(out, ",\"authoritative\":", header[2] & AA != 0);
        put_number(out, ",\"extended_error\":null,\"answers\":", number_at(header, 6)?);
        put_flag(out, ",\"truncated\":", header[2] & TC != 0);
        put_number(out, ",\"query_octets\":", query.len());
        put_number(out, ",\"reply_octets\":", reply.len());
        put(out, ",\"answer\":[");
        put_answer(out, reply, settings)?;
        put(out, "]");
        put_provenance(out, provenance, is_blocked)?;
        if let Some(mac) = mac {
            write!(out, ",\"mac\":\"{mac}\"").ok()?;
        }
        if let Some(id) = device_id {
            write!(out, ",\"device_id\":\"{}\"", id.as_str()).ok()?;
        }
        put(out, "}\n");
        self.count += 1;
        Some(())
    }
}

impl LineSettings {
    fn ignores(&self, qname: &[u8]) -> bool {
        if self.ignored_names.is_empty() {
            return false;
        }
        let mut room = [0; 255];
        let lower = &mut room[..qname.len()];
        lower.copy_from_slice(qname);
        lower.make_ascii_lowercase();
        self.ignored_names.iter().any(|name| is_at_or_below(lower, name))
    }
}

fn put_provenance(out: &mut Vec<u8>, provenance: Provenance<'_>, is_blocked: bool) -> Option<()> {
    put(out, ",\"source\":\"");
    put(out, if is_blocked { "blocked" } else { provenance.source.name() });
    put_number(out, "\",\"duration_us\":", provenance.waited.as_micros() as usize);
    if let Some(server) = provenance.upstream {
        put(out, ",\"upstream\":");
        serde_json::to_writer(out, &format_args!("{server}")).ok()?;
    }
    Some(())
}

fn transport_name(transport: Transport) -> &'static str {
    match transport {
        Transport::Udp => "udp",
        Transport::Tcp => "tcp",
        Transport::Tls => "tls",
        Transport::Https => "https",
        Transport::Quic => "quic",
        Transport::Http3 => "http3",
    }
}

fn number_at(message: &[u8], at: usize) -> Option<usize> {
    Some(usize::from(u16::from_be_bytes([*message.get(at)?, *message.get(at + 1)?])))
}

fn skip_name(message: &[u8], mut at: usize) -> Option<usize> {
    loop {
        match *message.get(at)? {
            0 => return Some(at + 1),
            0xC0.. => return Some(at + 2),
            size => at += usize::from(size) + 1,
        }
    }
}

/// Return the offset of the first SOA record in the additional section, if there is one; None if
/// *reply* is malformed.
fn find_additional_soa(reply: &[u8]) -> Option<Option<usize>> {
    let before = number_at(reply, 6)? + number_at(reply, 8)?;
    let mut at = skip_name(reply, HEADER_SIZE_OCTETS)? + 4;
    for index in 0..before + number_at(reply, 10)? {
        let fixed = skip_name(reply, at)?;
        if index >= before && number_at(reply, fixed)? == usize::from(SOA) {
            return Some(Some(at));
        }
        at = fixed + 10 + number_at(reply, fixed + 8)?;
    }
    Some(None)
}

#[inline]
fn put(out: &mut Vec<u8>, text: &str) {
    out.extend_from_slice(text.as_bytes());
}

#[inline]
fn put_flag(out: &mut Vec<u8>, prefix: &str, is_set: bool) {
    put(out, prefix);
    put(out, if is_set { "true" } else { "false" });
}

#[inline]
fn put_number(out: &mut Vec<u8>, prefix: &str, mut number: usize) {
    put(out, prefix);
    let start = out.len();
    loop {
        out.push(b'0' + (number % 10) as u8);
        number /= 10;
        if number == 0 {
            break;
        }
    }
    out[start..].reverse();
}

fn put_address(out: &mut Vec<u8>, address: IpAddr) -> Option<()> {
    let IpAddr::V4(address) = address else { return write!(out, "{address}").ok() };
    for (prefix, octet) in ["", ".", ".", "."].into_iter().zip(address.octets()) {
        put_number(out, prefix, octet.into());
    }
    Some(())
}

/// Append the name at offset *at* of *message* as a JSON string in lower case; None if it is
/// malformed or may need escapes.
fn put_name(out: &mut Vec<u8>, message: &[u8], at: usize) -> Option<()> {
    out.push(b'"');
    put_labels(out, message, at)?;
    out.push(b'"');
    Some(())
}

/// Append a name like `put_name`, without the quotes.
fn put_labels(out: &mut Vec<u8>, message: &[u8], mut at: usize) -> Option<()> {
    let (start, mut earliest) = (out.len(), at);
    loop {
        let size = usize::from(*message.get(at)?);
        if size == 0 {
            break;
        }
        if size >= 0xC0 {
            at = Some(number_at(message, at)? & 0x3FFF).filter(|&target| target < earliest)?;
            earliest = at;
            continue;
        }
        let label = message.get(at + 1..at + 1 + size)?;
        if !label.iter().all(|octet| octet.is_ascii_alphanumeric() || b"-_".contains(octet)) {
            return None;
        }
        out.extend(label.iter().map(u8::to_ascii_lowercase));
        out.push(b'.');
        at += size + 1;
    }
    put(out, if out.len() == start { "." } else { "" });
    Some(())
}

/// Append a Unix time in the format of RFC 3339.
fn put_time(out: &mut Vec<u8>, time_ms: u64) {
    let (seconds, ms) = (time_ms / 1000, time_ms % 1000);
    let (mut days, mut year, mut month) = (seconds / 86_400, 1970, 1);
    let leap_days = |year: u64| {
        u64::from(year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400)))
    };
    while days >= 365 + leap_days(year) {
        days -= 365 + leap_days(year);
        year += 1;
    }
    for length in [31, 28 + leap_days(year), 31, 30, 31, 30, 31, 31, 30, 31, 30] {
        if days < length {
            break;
        }
        days -= length;
        month += 1;
    }
    let (day, hour, minute, second) =
        (days + 1, seconds / 3600 % 24, seconds / 60 % 60, seconds % 60);
    // Writing to a vector can't fail.
    let _ =
        write!(out, "{year}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{ms:03}+00:00");
}
