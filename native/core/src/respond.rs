//! `respond`: what a worker does with one request (`dns_node.dns.answer.respond`).

use crate::client::Client;
use crate::data_file::Damage;
use crate::decision::Decision;
use crate::dns64::may_rewrite;
use crate::domain_sets::RoutedDomains;
use crate::edns::{
    reply_size_octets_max, INVALID_QUERY_TYPE, NOT_AUTHORITATIVE, NOT_READY, OTHER_ERROR,
    PROHIBITED,
};
use crate::exchange::{Exchange, AA, RD, TC};
use crate::lookup::{look_up, Wishes, REFUSED};
use crate::message::{finish, Message};
use crate::name::Owner;
use crate::overlay::Overlay;
use crate::pool_answer::Asker;
use crate::query::{FORMERR, HEADER_SIZE_OCTETS, NOERROR, QUERY};
use crate::rate::Kind;
use crate::round_robin::rotate_addresses;
use crate::rrtypes::{ANY, AXFR, IXFR, TXT};
use crate::scratch::Scratch;
use crate::sections::{recycle, Entry, Names, Sections, ANSWER, AUTHORITY};
use crate::settings::Settings;
use crate::snapshot::Snapshot;

const IN: u16 = 1;
const CHAOS: u16 = 3;

const SERVFAIL: u16 = 2;
const NXDOMAIN: u16 = 3;
const NOTIMP: u16 = 4;
const NOTAUTH: u16 = 9;
const BADCOOKIE: u16 = 23;

/// Decide on the request *octets* from the zones of *view* (None while there is no store).
///
/// *now_s* is Unix time.  *out* takes the reply: at least 1,232 octets over UDP, 65,535 over TCP.
/// Never panics on any octets.
pub fn respond(
    octets: &[u8],
    view: Option<&Snapshot<'_>>,
    client: &Client,
    now_s: f64,
    settings: &Settings,
    scratch: &mut Scratch,
    out: &mut [u8],
) -> Decision {
    let exchange = match Exchange::begin(octets, client, now_s, settings, scratch, out) {
        Ok(exchange) => exchange,
        Err(decision) => return decision,
    };
    let decision = exchange.answer(view, scratch, out).unwrap_or(Decision::Punt);
    if let (true, Decision::Reply(size)) = (settings.config.round_robin, decision) {
        rotate_addresses(&mut out[..size], client.port, now_s);
    }
    decision
}

/// Return the reply to a query that could not be answered because of an internal fault.
pub fn respond_servfail(
    octets: &[u8],
    client: &Client,
    now_s: f64,
    settings: &Settings,
    scratch: &mut Scratch,
    out: &mut [u8],
) -> Decision {
    match Exchange::begin(octets, client, now_s, settings, scratch, out) {
        Ok(exchange) => exchange.error(SERVFAIL, Some(OTHER_ERROR), 0, out),
        Err(decision) => decision,
    }
}

/// Return the short reply to a query that had too many answers: BADCOOKIE brings a true client
/// that knows cookies a good one (RFC 7873 section 5.2.3), TC the others to TCP.  Nothing but that
/// cookie makes it longer than the query.
pub fn respond_limited(
    octets: &[u8],
    client: &Client,
    now_s: f64,
    settings: &Settings,
    scratch: &mut Scratch,
    out: &mut [u8],
) -> Decision {
    let exchange = match Exchange::begin(octets, client, now_s, settings, scratch, out) {
        Ok(exchange) => Exchange { nsid: &[], ..exchange },
        Err(decision) => return decision,
    };
    if exchange.cookie.is_there() {
        exchange.error(BADCOOKIE, None, 0, out)
    } else {
        exchange.error(NOERROR, None, TC, out)
    }
}

impl Exchange<'_> {
    fn answer(
        &self,
        view: Option<&Snapshot<'_>>,
        scratch: &mut Scratch,
        out: &mut [u8],
    ) -> Result<Decision, Damage> {
        let query = &self.query;
        if query.has_tsig {
            // Every reply to it needs a TSIG record, also one that says that there is no such key.
            return Ok(Decision::Punt);
        }
        if query.rcode != NOERROR {
            return Ok(self.error(query.rcode, None, 0, out));
        }
        if !self.settings.config.access.query.lists(self.client.address) {
            return Ok(self.error(REFUSED, Some(PROHIBITED), 0, out));
        }
        if self.settings.neighbours.is_unresolved(self.client.address) {
            // Python holds the query until the kernel has found the client's MAC address.
            return Ok(Decision::Punt);
        }
        if query.question.is_empty() {
            let rcode = if self.cookie.is_bad { BADCOOKIE } else { NOERROR };
            return Ok(self.error(rcode, None, 0, out));
        }
        if self.settings.has_relay && self.is_relayed() {
            return Ok(Decision::Punt);
        }
        if query.opcode != QUERY {
            let rcode = self.rcode_of_opcode(view, scratch)?;
            return Ok(self.error(rcode, None, 0, out));
        }
        if query.qclass != IN {
            return Ok(self.answer_other_class(scratch, out));
        }
        if let Some(rcode) = rcode_without_data(query.qtype) {
            let info = (rcode == FORMERR).then_some(INVALID_QUERY_TYPE);
            return Ok(self.error(rcode, info, 0, out));
        }
        let Some(view) = view else {
            return Ok(self.error(REFUSED, Some(NOT_READY), 0, out));
        };
        let (hidden, withheld) = (&self.view.hidden, &self.settings.expired);
        self.answer_from(&view.seen_by(self.records_of.as_bytes(), hidden, withheld), scratch, out)
    }

    /// NOTIFY and UPDATE: NOTAUTH where the zone is not ours (RFC 2136 section 3.1.2).
    fn rcode_of_opcode(
        &self,
        view: Option<&Snapshot<'_>>,
        scratch: &mut Scratch,
    ) -> Result<u16, Damage> {
        let Some(view) = view else { return Ok(NOTAUTH) };
        if self.query.qclass != IN {
            return Ok(NOTAUTH);
        }
        let qname = scratch.names.put_question(self.query.qname());
        if self.view.hidden.iter().any(|apex| apex == scratch.names.get(qname)) {
            return Ok(NOTAUTH);
        }
        let owner = scratch.owners.name();
        if !owner.set(scratch.names.get(qname)) {
            return Err(Damage("the question"));
        }
        // None of our zones is a secondary, nor takes updates.
        let depth = owner.depth();
        Ok(if view.is_apex(owner, depth)? { REFUSED } else { NOTAUTH })
    }

    fn answer_other_class(&self, scratch: &mut Scratch, out: &mut [u8]) -> Decision {
        let query = &self.query;
        let qname = scratch.names.put_question(query.qname());
        let text: &[u8] = match scratch.names.get(qname) {
            _ if query.qclass != CHAOS || !matches!(query.qtype, TXT | ANY) => &[],
            b"\x07version\x04bind\0" | b"\x07version\x06server\0" => self.settings.version(),
            b"\x02id\x06server\0" | b"\x08hostname\x04bind\0" => self.settings.server_id(),
            _ => &[],
        };
        if text.is_empty() {
            return self.error(REFUSED, None, 0, out);
        }
        let text = &text[..text.len().min(255)];
        let opt = self.opt(NOERROR, None, 0);
        let question_end = HEADER_SIZE_OCTETS + query.question.len();
        let start = question_end + 12;
        let end = start + 1 + text.len();
        out[HEADER_SIZE_OCTETS..question_end].copy_from_slice(query.question);
        let size = text.len() as u8;
        let fixed = [0xC0, 12, 0, TXT as u8, 0, CHAOS as u8, 0, 0, 0, 0];
        out[question_end..start - 2].copy_from_slice(&fixed);
        out[start - 2..start].copy_from_slice(&(u16::from(size) + 1).to_be_bytes());
        out[start] = size;
        out[start + 1..end].copy_from_slice(text);
        scratch.subject = Some(qname);
        scratch.facts.kind = Kind::Answer;
        let flags = self.flags(NOERROR) | AA;
        let counts = [1, 1, 0, u16::from(query.edns.is_some())];
        Decision::Reply(finish(out, query.message_id, flags, counts, end, opt.octets()))
    }

    fn answer_from(
        &self,
        view: &Overlay<'_, '_>,
        scratch: &mut Scratch,
        out: &mut [u8],
    ) -> Result<Decision, Damage> {
        let query = &self.query;
        let is_do = query.edns.is_some_and(|edns| edns.is_do);
        let size_max = reply_size_octets_max(query.edns.as_ref(), self.client.transport);
        if out.len() < size_max {
            return Ok(Decision::Punt);
        }
        let qname = scratch.names.put_question(query.qname());
        let leads_onward = self.may_recurse && query.flags & RD != 0;
        let routes = self.view.routes.as_ref().unwrap_or(&self.settings.routes);
        let keys = if leads_onward { routes.as_slice() } else { &[] };
        let routes = RoutedDomains { keys, sets: &self.settings.domain_sets };
        let entries = recycle(std::mem::take(&mut scratch.entries));
        let mut sections = Sections::new(&mut scratch.names, entries);
        let (message_id, port) = (u16::from_be_bytes(query.message_id), self.client.port);
        let view_name = self.records_of.as_bytes();
        let asker = Asker { view_name, message_id, port, locate: &|| self.location() };
        let wishes = Wishes { is_do, leads_onward, routes, asker: &asker };
        let found = look_up(view, qname, query.qtype, wishes, &mut scratch.owners, &mut sections);
        let scope = self.scope(sections.depends_on_view, sections.depends_on_location);
        let Sections { rcode, is_authoritative, subject, onward, mut entries, .. } = sections;
        if found.is_ok() && onward.is_some() {
            let scope = self.settings.scope_of(self.view, self.device_rules);
            scratch.is_to_resolve = entries.is_empty() && scope.is_some();
            scratch.scope = scope.unwrap_or_default();
            // Python knows the way where a route leads out of one of our zones.
            scratch.is_outside =
                rcode == REFUSED && (routes.is_empty() || !has_zone(view, scratch.owners.name())?);
            scratch.entries = recycle(entries);
            return Ok(Decision::Punt);
        }
        if leads_onward
            && !self.settings.config.recursion.policy.dns64.is_empty()
            && may_rewrite(query.qtype, query.qname(), rcode, &entries)
        {
            scratch.entries = recycle(entries);
            return Ok(Decision::Punt);
        }
        let mut flags = self.flags(rcode);
        if is_authoritative {
            flags |= AA;
        }
        let kind = kind(rcode, is_authoritative, &entries);
        scratch.facts.kind = kind;
        if kind != Kind::Error {
            scratch.subject = subject;
        }
        let opt = self.opt(rcode, (rcode == REFUSED).then_some(NOT_AUTHORITATIVE), scope);
        let names = &scratch.names;
        let mut message = Message::new(
            out,
            query.question,
            names.get(qname),
            size_max - opt.octets().len(),
            &mut scratch.suffixes,
        );
        let written = found.and_then(|()| write(&mut message, &mut entries, names, is_do));
        let size = match written {
            Ok(true) => message.finish(query.message_id, flags, opt.octets()),
            Ok(false) => {
                let end = HEADER_SIZE_OCTETS + query.question.len();
                finish(out, query.message_id, flags | TC, self.counts(), end, opt.octets())
            }
            Err(_) => 0,
        };
        scratch.entries = recycle(entries);
        written.map(|_| Decision::Reply(size))
    }
}

fn has_zone(view: &Overlay<'_, '_>, owner: &mut Owner) -> Result<bool, Damage> {
    let depth = owner.depth();
    Ok(view.enclosing_zone(owner, depth)?.is_some())
}

/// Write all sections; false when a required RRset does not fit.
fn write(
    message: &mut Message<'_>,
    entries: &mut [Entry<'_>],
    names: &Names,
    is_do: bool,
) -> Result<bool, Damage> {
    if !entries.is_sorted_by_key(|entry| entry.section) {
        entries.sort_by_key(|entry| entry.section);
    }
    for entry in entries.iter() {
        if !message.add(entry, names, is_do)? && entry.is_required {
            return Ok(false);
        }
    }
    Ok(true)
}

fn kind(rcode: u16, is_authoritative: bool, entries: &[Entry<'_>]) -> Kind {
    let has = |section| entries.iter().any(|entry| entry.section == section);
    match rcode {
        NXDOMAIN => Kind::NxDomain,
        NOERROR if has(ANSWER) => Kind::Answer,
        NOERROR if !is_authoritative && has(AUTHORITY) => Kind::Referral,
        NOERROR => Kind::NoData,
        _ => Kind::Error,
    }
}

/// The rcode of a question for a type that has no data.
fn rcode_without_data(qtype: u16) -> Option<u16> {
    match qtype {
        0 | 41 | 128 | 250 => Some(FORMERR), // reserved, OPT, NXNAME, TSIG
        249 | IXFR | AXFR => Some(REFUSED),  // 249: TKEY
        253 | 254 => Some(NOTIMP),           // MAILB, MAILA, obsolete
        _ => None,
    }
}
