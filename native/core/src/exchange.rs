//! One readable query, and what its reply has whatever the answer is.

use crate::client::Client;
use crate::client_subnet::Subnet;
use crate::cookies::{answer_cookie, CookieSecrets, COOKIES_SIZE_OCTETS};
use crate::decision::{Decision, ERROR};
use crate::edns::Opt;
use crate::message::finish;
use crate::query::{is_cookie, Query, FORMERR, HEADER_SIZE_OCTETS, NOERROR, QUERY};
use crate::router_options::Forwarded;
use crate::rrtypes::{AXFR, IXFR, TKEY};
use crate::scratch::Scratch;
use crate::settings::Settings;
use crate::views::{Identified, View};

/// QR.
pub const QR: u16 = 0x8000;
/// AA.
pub const AA: u16 = 0x0400;
/// TC.
pub const TC: u16 = 0x0200;
/// RD.
pub const RD: u16 = 0x0100;
/// RA.
const RA: u16 = 0x0080;
/// The flags that a reply copies from the query: opcode, RD and CD.
const COPIED: u16 = 0x7800 | 0x0100 | 0x0010;

/// The OPT of a reply and an error with the longest question fit into this.
const REPLY_OCTETS_MIN: usize = 512;

/// The COOKIE option of a reply, and what the query's was.
#[derive(Default)]
pub struct Cookie {
    octets: [u8; COOKIES_SIZE_OCTETS],
    size: usize,
    is_good: bool,
    /// It held a server cookie, and no good one.
    pub is_bad: bool,
}

impl Cookie {
    /// Whether there is one.
    pub fn is_there(&self) -> bool {
        self.size > 0
    }

    /// Return what answers the COOKIE option of *query*, if it has a well-formed one.
    fn answer(query: &Query<'_>, client: &Client, now_s: f64, secrets: &CookieSecrets) -> Cookie {
        let option = query.edns.and_then(|edns| edns.cookie);
        match option {
            // One that is out of form is the FORMERR of RFC 7873 section 5.2.2.
            Some(option) if !secrets.is_empty() && is_cookie(option) => {
                let answer = answer_cookie(option, client.address, now_s as u64, secrets);
                Cookie {
                    octets: answer.option,
                    size: COOKIES_SIZE_OCTETS,
                    is_good: answer.is_good,
                    is_bad: option.len() > 8 && !answer.is_good,
                }
            }
            _ => Cookie::default(),
        }
    }
}

/// One readable query and what its reply has whatever the answer is.
pub struct Exchange<'x> {
    /// The query.
    pub query: Query<'x>,
    /// The client.
    pub client: &'x Client,
    /// The settings.
    pub settings: &'x Settings,
    /// The COOKIE option of the reply.
    pub cookie: Cookie,
    /// Whether the client may have questions resolved.
    pub may_recurse: bool,
    /// The data of the NSID option of the reply.
    pub nsid: &'x [u8],
    /// The view of the client, which decides on private zones and resolving.
    pub view: &'x View,
    /// The number of the client's item in `device_rules`.
    pub device_rules: Option<usize>,
    /// The name of the view whose records are answered; Client Subnet may choose another one.
    pub records_of: &'x str,
    /// The Client Subnet option of a listed resolver.
    pub subnet: Option<Subnet<'x>>,
    /// All addresses that share so many bits with that option have the view `records_of`.
    pub view_prefix: u8,
}

impl<'x> Exchange<'x> {
    /// Parse *octets*; or decide at once, when they are no readable query.
    pub fn begin(
        octets: &'x [u8],
        client: &'x Client,
        now_s: f64,
        settings: &'x Settings,
        scratch: &mut Scratch,
        out: &mut [u8],
    ) -> Result<Exchange<'x>, Decision> {
        scratch.subject = None;
        scratch.facts = ERROR;
        scratch.is_to_resolve = false;
        if octets.len() < HEADER_SIZE_OCTETS || octets[2] & 0x80 != 0 || client.port == 0 {
            return Err(Decision::Drop);
        }
        if out.len() < REPLY_OCTETS_MIN {
            return Err(Decision::Punt);
        }
        let query = match Query::parse(octets, client.transport) {
            Ok(query) if !query.question.is_empty() || !settings.cookie_secrets.is_empty() => query,
            // Without secrets there are no cookies to ask for.
            Ok(_) => return Err(Decision::Reply(header_alone(octets, FORMERR, out))),
            Err(rcode) => return Err(Decision::Reply(header_alone(octets, rcode, out))),
        };
        let cookie = Cookie::answer(&query, client, now_s, &settings.cookie_secrets);
        scratch.facts.has_cookie = cookie.is_there();
        scratch.facts.has_good_cookie = cookie.is_good;
        let forwarded = Forwarded::of(&query, client.address, &settings.config.access.routers);
        scratch.real_address = forwarded.address.unwrap_or(client.address);
        let named = settings.neighbours.identify(forwarded, client.address);
        let Identified { view, device_id, may_recurse } = settings.identify(client, named);
        scratch.view_number = if view.name.is_empty() { 0 } else { view.number as u8 + 1 };
        let rules = &settings.config.device_rules;
        let mut exchange = Exchange {
            query,
            client,
            settings,
            cookie,
            may_recurse,
            nsid: settings.server_id(),
            view,
            device_rules: rules.find(device_id, named.mac, scratch.real_address),
            records_of: &view.name,
            subnet: None,
            view_prefix: 0,
        };
        if let Some(data) = query.edns.and_then(|edns| edns.subnet) {
            exchange.take_subnet(data, forwarded != Forwarded::default() || device_id.is_some());
            if exchange.subnet.is_some_and(|subnet| subnet.may_embed_ipv4()) {
                return Err(Decision::Punt);
            }
        }
        Ok(exchange)
    }

    /// The option of an unlisted resolver is ignored, well-formed or not (RFC 7871 section 7.2.1).
    /// A client that *is_named* by a router or an id keeps its own view.
    fn take_subnet(&mut self, data: &'x [u8], is_named: bool) {
        let config = &self.settings.config;
        if self.is_relayed()
            || self.query.rcode != NOERROR
            || !config.access.client_subnet.lists(self.client.address)
        {
            return;
        }
        self.subnet = Subnet::parse(data);
        match self.subnet {
            None => self.query.rcode = FORMERR,
            Some(_) if is_named => self.view_prefix = data[2],
            Some(Subnet { address: Some(address), .. }) => {
                let (view, prefix) = config.views.find(address, &self.settings.geo);
                (self.records_of, self.view_prefix) = (&view.name, prefix);
            }
            Some(_) => (),
        }
    }

    /// Whether the process for transfers, updates and notices answers the query.
    pub fn is_relayed(&self) -> bool {
        self.query.opcode != QUERY || matches!(self.query.qtype, TKEY | IXFR | AXFR)
    }

    /// The scope of an answer that may depend on the view, and on the location.
    pub fn scope(&self, depends_on_view: bool, depends_on_location: bool) -> u8 {
        let Some(Subnet { address: Some(address), .. }) = self.subnet else { return 0 };
        let of_place = if depends_on_location { self.settings.geo.prefix(address) } else { 0 };
        of_place.max(if depends_on_view { self.view_prefix } else { 0 })
    }

    /// Latitude and longitude of the client, if they are known.
    pub fn location(&self) -> Option<(f64, f64)> {
        self.settings
            .geo
            .location(self.subnet.and_then(|subnet| subnet.address).unwrap_or(self.client.address))
    }

    /// The flags of a reply, without AA and TC.
    pub fn flags(&self, rcode: u16) -> u16 {
        let ra = if self.may_recurse { RA } else { 0 };
        QR | self.query.flags & COPIED | ra | rcode & 15
    }

    /// The counts of a reply without records but the OPT.
    pub fn counts(&self) -> [u16; 4] {
        let questions = u16::from(!self.query.question.is_empty());
        [questions, 0, 0, u16::from(self.query.edns.is_some())]
    }

    /// Write a reply of the question, an OPT if there was one, and *rcode*.
    pub fn error(&self, rcode: u16, info: Option<u16>, flags: u16, out: &mut [u8]) -> Decision {
        let question = self.query.question;
        let end = HEADER_SIZE_OCTETS + question.len();
        out[HEADER_SIZE_OCTETS..end].copy_from_slice(question);
        let opt = self.opt(rcode, info, 0);
        let flags = self.flags(rcode) | flags;
        let id = self.query.message_id;
        Decision::Reply(finish(out, id, flags, self.counts(), end, opt.octets()))
    }

    /// The OPT record of a reply that holds for *scope* bits of the client's subnet.
    pub fn opt(&self, rcode: u16, info: Option<u16>, scope: u8) -> Opt {
        let Some(edns) = &self.query.edns else { return Opt::none() };
        let idle_timeout_s = if self.client.transport.has_keepalive() {
            self.settings.config.limits.tcp_idle_s
        } else {
            0
        };
        let cookie = &self.cookie.octets[..self.cookie.size];
        let subnet = self.subnet.map(|subnet| (subnet.data, scope));
        Opt::answer(edns, rcode, self.nsid, subnet, cookie, idle_timeout_s, info)
    }
}

/// Write the reply to a message without a readable question: a header alone.
fn header_alone(octets: &[u8], rcode: u16, out: &mut [u8]) -> usize {
    let flags = QR | u16::from_be_bytes([octets[2], octets[3]]) & COPIED | rcode;
    finish(out, [octets[0], octets[1]], flags, [0; 4], HEADER_SIZE_OCTETS, &[])
}
