//! The infrastructure cache: round-trip times, failures and capabilities of upstream servers.
//!
//! The reference, `dns_node.resolver.upstreams.name_servers`, explains the constants.

mod capabilities;
mod ignored_queries;
mod line;
mod shared_state;

use std::any::Any;
use std::cell::{Cell, OnceCell, RefCell};
use std::collections::hash_map::RandomState;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;

use hashlink::LinkedHashMap;

use crate::resolver::cache::shared_store::SharedTable;
use crate::transport::Transport;
pub use capabilities::{Capabilities, CASE, COOKIE, EDNS};
use ignored_queries::{pause_s, IgnoredQueries, SILENT_MAX};
pub use ignored_queries::{query_kind, ADDRESS_QUERIES, MINIMISED_NAMES};
pub use line::Line;

const SERVER_OCTETS: usize = 512;
const LAME_ZONES_MAX: usize = 16;
const SILENCE_S: f64 = 0.2;
const FIRST_TIMEOUT_S: f64 = 0.4;
const ALONE_TIMEOUT_S: f64 = 1.25;
const TIMEOUT_MIN_S: f64 = 0.25;
const TIMEOUT_MAX_S: f64 = 3.0;
const UNKNOWN_RTT_S: f64 = 0.12;
const RISE: f64 = 1.1;
const UNKNOWN_OVERDUE_S: f64 = 0.2;
const JITTER_S: f64 = 0.01;
const PROBE_S: f64 = 1.0;
const PROBE_ONE_IN: u64 = 32;
const LAME_S: f64 = 60.0;
const FAMILY_FAILURES_MAX: u32 = 3;
const FAMILY_PAUSE_S: f64 = 60.0;
const TLS_PORT: u16 = 853;

/// The reachability of one address family, IPv4 or IPv6.
#[derive(Debug, Default)]
pub struct Family {
    failures: Cell<u32>,
    /// The time until which servers of the other family are preferred.
    pub last_until_s: Cell<f64>,
}

impl Family {
    /// Record that a query has probably not reached its server.
    pub fn note_unreachable(&self, now_s: f64) {
        self.failures.set(self.failures.get().saturating_add(1));
        if self.failures.get() >= FAMILY_FAILURES_MAX {
            self.last_until_s.set(now_s + FAMILY_PAUSE_S);
        }
    }

    fn note_reply(&self) {
        self.failures.set(0);
        self.last_until_s.set(0.0);
    }
}

/// A server that is configured with a URL, a TLS name or a scoped address.
pub struct ConfiguredServer {
    /// A text that differs for any two different servers.
    pub id: String,
    /// The IP address without its scope; None for a host name.
    pub ip: Option<IpAddr>,
    /// The socket address; None for a host name or a scoped address.
    pub address: Option<SocketAddr>,
    /// Pairs of a delegation's transport and the transport that this server uses instead.
    pub transports: Vec<(Transport, Transport)>,
}

/// The state of one upstream server. Entries are compared and hashed by identity.
#[derive(Debug, Default)]
pub struct NameServer {
    address: Option<SocketAddr>,
    shared: Option<shared_state::Place>,
    transports: Box<[(Transport, Transport)]>,
    /// Octets that differ for any two different servers, and are the same in all workers.
    pub id: Rc<[u8]>,
    /// The binding's description of the server, which the core does not read.
    pub description: OnceCell<Box<dyn Any>>,
    /// The name of a configured server in the query log, such as its URL.
    pub endpoint: OnceCell<String>,
    /// The state of the server's address family.
    pub family: Rc<Family>,
    /// The delay that the server has in common with others.
    pub line: Rc<Line>,
    /// The query features that the server supports.
    pub capabilities: Capabilities,
    /// Whether the server has a private address or serves a configured route.
    pub is_private: Cell<bool>,
    /// The number of queries sent.
    pub asked: Cell<u64>,
    /// The number of replies, halved whenever the entry escapes eviction.
    pub answered: Cell<u64>,
    /// The number of outstanding queries.
    pub in_flight: Cell<i64>,
    /// The number of consecutive unanswered queries.
    pub timeouts: Cell<u32>,
    /// The smoothed round-trip time; negative if unknown.
    pub rtt_s: Cell<f64>,
    /// About the shortest of the recent round trips, with a penalty for failures.
    pub expected_s: Cell<f64>,
    /// The time of the last probe.
    pub probed_s: Cell<f64>,
    /// The time of the last reply.
    pub replied_s: Cell<f64>,
    /// The time until which TCP replaces UDP.
    pub over_tcp_until_s: Cell<f64>,
    /// Our cookie for this server (RFC 7873); empty before the first query.
    pub client_cookie: RefCell<Vec<u8>>,
    /// The server's latest cookie; empty if there is none.
    pub server_cookie: RefCell<Vec<u8>>,
    rtt_variation_s: Cell<f64>,
    failed_s: Cell<f64>,
    paused_until_s: Cell<f64>,
    ignored: RefCell<IgnoredQueries>,
    /// The hash of a zone, a kind of query, and the time until which the server is lame for them.
    lame_until_s: RefCell<Vec<(u64, u8, f64)>>,
}

impl fmt::Display for NameServer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.endpoint.get(), self.address) {
            (Some(endpoint), _) => formatter.write_str(endpoint),
            (None, Some(address)) => write!(formatter, "{address}"),
            (None, None) => Ok(()),
        }
    }
}

impl PartialEq for NameServer {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for NameServer {}

impl Hash for NameServer {
    fn hash<H: Hasher>(&self, state: &mut H) {
        std::ptr::hash(self, state);
    }
}

impl NameServer {
    /// Return the socket address; None for a host name or a scoped address.
    pub fn address(&self) -> Option<SocketAddr> {
        self.address
    }

    /// Return the transport for this server, given the one *configured* for its delegation.
    pub fn transport_for(&self, configured: Transport) -> Transport {
        let replaced = self.transports.iter().find(|(each, _)| *each == configured);
        replaced.map_or(configured, |&(_, used)| used)
    }

    /// Whether the server is private, so that it may mishandle optional query features.
    pub fn is_private(&self) -> bool {
        self.is_private.get()
    }

    /// Whether to query the server over TCP instead of UDP.
    pub fn is_over_tcp(&self, now_s: f64) -> bool {
        self.over_tcp_until_s.get() > now_s
    }

    /// Return how long to wait for a reply after *tries* earlier queries for the same question.
    /// *is_alone*: there is no other server to ask.
    pub fn timeout_s(&self, tries: u32, is_alone: bool) -> f64 {
        let timeout_s = self.known_rtt_s().map_or(FIRST_TIMEOUT_S, |rtt_s| {
            TIMEOUT_MIN_S.max(rtt_s + 4.0 * self.rtt_variation_s.get())
        });
        let delay_s = self.line.delay_s.get();
        let mut timeout_s = timeout_s.max(2.0 * delay_s);
        let doublings = tries.max(self.timeouts.get());
        if is_alone && doublings == 0 {
            timeout_s = timeout_s.max(ALONE_TIMEOUT_S + delay_s);
        }
        TIMEOUT_MAX_S.max(1.5 * delay_s).min(timeout_s * f64::from(1 << doublings.min(4)))
    }

    /// Return the time after which a query is more likely lost than slow.
    pub fn overdue_s(&self) -> f64 {
        let own_s = self.known_rtt_s().map_or(UNKNOWN_OVERDUE_S, |rtt_s| {
            rtt_s + (rtt_s / 4.0).max(4.0 * self.rtt_variation_s.get()) + JITTER_S
        });
        own_s.max(1.25 * self.line.delay_s.get())
    }

    /// Record a reply to a query of *kind* after *rtt_s* (RFC 6298 section 2).
    pub fn note_reply(&self, rtt_s: f64, kind: u8) {
        self.answered.set(self.answered.get() + 1);
        self.ignored.borrow_mut().note_reply(kind);
        self.family.note_reply();
        self.line.note_reply(rtt_s);
        self.clear_timeouts();
        if let Some(smoothed_s) = self.known_rtt_s() {
            self.expected_s.set(rtt_s.min(self.expected_s.get() * RISE + JITTER_S / 100.0));
            let (difference_s, variation_s) = (rtt_s - smoothed_s, self.rtt_variation_s.get());
            self.rtt_s.set(smoothed_s + difference_s / 8.0);
            self.rtt_variation_s.set(variation_s + (difference_s.abs() - variation_s) / 4.0);
        } else {
            self.rtt_s.set(rtt_s);
            self.expected_s.set(rtt_s);
            self.rtt_variation_s.set(rtt_s / 2.0);
        }
    }

    /// Record that a query of *kind*, sent at *sent_s*, got no reply. Queries that were outstanding
    /// together count as one failure.
    pub fn note_failure(&self, now_s: f64, sent_s: f64, kind: u8) {
        let mut ignored = self.ignored.borrow_mut();
        if ignored.note_failure(kind, now_s, sent_s) || sent_s < self.failed_s.get() {
            return;
        }
        let timeouts = self.timeouts.get().saturating_add(1);
        self.failed_s.set(now_s);
        self.timeouts.set(timeouts);
        self.demote();
        if self.known_rtt_s().is_none() && timeouts == 1 {
            self.family.note_unreachable(now_s); // Some networks silently drop a whole family.
        }
        if timeouts >= SILENT_MAX && ignored.suggest_outage() {
            self.paused_until_s.set(now_s + pause_s(timeouts));
        }
    }

    /// Whether a reply is overdue, given that queries have been outstanding since *since_s*.
    pub fn is_silent(&self, since_s: f64, now_s: f64) -> bool {
        self.known_rtt_s().map_or(self.timeouts.get() > 0, |rtt_s| {
            let rtt_s = rtt_s.max(self.line.delay_s.get());
            now_s - self.replied_s.get().max(since_s) > SILENCE_S.max(2.0 * rtt_s)
        })
    }

    /// Clear the timeouts and the backoff for all kinds of queries.
    pub fn forget_failures(&self) {
        self.clear_timeouts();
        self.ignored.take();
        self.family.note_reply();
        self.expected_s.set(self.expected_s.get().min(self.known_rtt_s().unwrap_or(UNKNOWN_RTT_S)));
    }

    /// Record that the server does not serve the zone at *apex* for queries of *kind*.
    pub fn note_lame(&self, apex: &[u8], now_s: f64, kind: u8) {
        let mut lame = self.lame_until_s.borrow_mut();
        lame.retain(|&(zone, other, _)| (zone, other) != (hash_of(apex), kind));
        if lame.len() == LAME_ZONES_MAX {
            lame.remove(0);
        }
        lame.push((hash_of(apex), kind, now_s + LAME_S));
    }

    /// Whether the server was recently lame for the zone at *apex*, for *kind* or for type A.
    pub fn is_lame(&self, apex: &[u8], now_s: f64, kind: u8) -> bool {
        self.lame_until_s.borrow().iter().any(|&(zone, other, until_s)| {
            until_s > now_s && [kind, ADDRESS_QUERIES].contains(&other) && zone == hash_of(apex)
        })
    }

    /// Forget that the server was lame for the zone at *apex*.
    pub fn forget_lameness(&self, apex: &[u8]) {
        self.lame_until_s.borrow_mut().retain(|&(zone, ..)| zone != hash_of(apex));
    }

    /// Whether the server is in backoff, either completely or for queries of *kind*.
    pub fn is_paused(&self, now_s: f64, kind: Option<u8>) -> bool {
        self.paused_until_s.get() > now_s
            || kind.is_some_and(|kind| self.ignored.borrow().is_paused(kind, now_s))
    }

    /// Whether the server has dropped queries of *kind* while answering others.
    pub fn ignores(&self, kind: u8) -> bool {
        self.ignored.borrow().is_dropping(kind)
    }

    /// Allow queries of *kind* again despite earlier timeouts.
    pub fn reopen(&self, kind: u8) {
        self.paused_until_s.set(0.0);
        self.ignored.borrow_mut().reopen(kind);
    }

    /// Prefer other servers until this one replies again.
    pub fn demote(&self) {
        self.expected_s.set(self.expected_s.get() + FIRST_TIMEOUT_S);
    }

    /// Return the smoothed round-trip time, if the server has ever replied.
    pub fn known_rtt_s(&self) -> Option<f64> {
        Some(self.rtt_s.get()).filter(|&rtt_s| rtt_s >= 0.0)
    }

    fn clear_timeouts(&self) {
        self.timeouts.set(0);
        self.failed_s.set(0.0);
        self.paused_until_s.set(0.0);
    }
}

fn hash_of(name: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(name);
    hasher.finish()
}

fn is_private(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(ip) => {
            let is_shared = matches!(ip.octets(), [100, 64..=127, ..]); // RFC 6598
            ip.is_private() || ip.is_loopback() || ip.is_link_local() || is_shared
        }
        IpAddr::V6(ip) => {
            ip.is_loopback() || matches!(ip.segments()[0], 0xFC00..=0xFDFF | 0xFE80..=0xFEBF)
        }
    }
}

#[derive(PartialEq, Eq, Hash)]
enum Key {
    Address(SocketAddr),
    Configured(String),
}

impl Key {
    fn octets(&self) -> Box<[u8]> {
        match self {
            Key::Address(address) => address.to_string().as_bytes().into(),
            Key::Configured(id) => id.as_bytes().into(),
        }
    }
}

type Known = LinkedHashMap<Key, Rc<NameServer>, RandomState>;

/// All known servers. Their number is limited.
#[derive(Default)]
pub struct NameServers {
    known: RefCell<Known>,
    families: [Rc<Family>; 2],
    lines: [Rc<Line>; 2],
    servers_max: usize,
    shared: Option<Rc<SharedTable>>,
}

impl NameServers {
    /// Return an empty table in front of *shared*, the table of all workers.
    pub fn new(size_octets_max: usize, shared: Option<SharedTable>) -> Self {
        NameServers {
            servers_max: size_octets_max / SERVER_OCTETS,
            shared: shared.map(Rc::new),
            ..Self::default()
        }
    }

    /// Whether an address family has recently seemed unreachable.
    pub fn is_unreachable(&self, is_ipv6: bool, now_s: f64) -> bool {
        self.families[usize::from(is_ipv6)].last_until_s.get() > now_s
    }

    /// End all verdicts about the servers. Their round-trip times and counters remain.
    pub fn forget_verdicts(&self) {
        self.lines.iter().for_each(|line| line.reset(0.0));
        for server in self.known.borrow().values() {
            server.forget_failures();
            server.lame_until_s.take();
            server.server_cookie.take();
            server.over_tcp_until_s.set(0.0);
            server.capabilities.clear();
        }
    }

    /// Return the number of entries.
    pub fn count(&self) -> usize {
        self.known.borrow().len()
    }

    /// Return all entries, the oldest first.
    pub fn all(&self) -> Vec<Rc<NameServer>> {
        self.known.borrow().values().cloned().collect()
    }

    /// Return the entry of the server at *address*, a new one if needed.
    pub fn of(&self, address: SocketAddr) -> Rc<NameServer> {
        let tls = (address.port() == TLS_PORT).then_some((Transport::Udp, Transport::Tls));
        self.entry(Key::Address(address), Some(address.ip()), Some(address), tls.as_slice())
    }

    /// Return the entry of *server*, a new one if needed.
    pub fn of_configured(&self, server: ConfiguredServer) -> Rc<NameServer> {
        self.entry(Key::Configured(server.id), server.ip, server.address, &server.transports)
    }

    fn entry(
        &self,
        key: Key,
        ip: Option<IpAddr>,
        address: Option<SocketAddr>,
        transports: &[(Transport, Transport)],
    ) -> Rc<NameServer> {
        let mut known = self.known.borrow_mut();
        if let Some(server) = known.get(&key) {
            return server.clone();
        }
        if known.len() >= self.servers_max {
            evict(&mut known, self.servers_max);
        }
        let family = ip.map(|ip| self.families[usize::from(ip.is_ipv6())].clone());
        let shared = self.shared.clone().map(|table| (table, key.octets()));
        // Workers that share a query must expect the same cookie in its reply.
        let cookie = shared.iter().flat_map(|(table, key)| table.hasher().hash(key).to_le_bytes());
        let server = Rc::new(NameServer {
            client_cookie: RefCell::new(cookie.collect()),
            shared,
            address,
            transports: transports.into(),
            id: key.octets().into(),
            family: family.unwrap_or_default(),
            line: self.lines[usize::from(ip.is_some_and(is_private))].clone(),
            is_private: Cell::new(ip.is_some_and(is_private)),
            rtt_s: Cell::new(-1.0),
            expected_s: Cell::new(UNKNOWN_RTT_S),
            ..NameServer::default()
        });
        known.insert(key, server.clone());
        server
    }
}

/// Evict the oldest servers that have no outstanding query. Those that answered get a second chance.
fn evict(known: &mut Known, servers_max: usize) {
    for number in 0..known.len() {
        let Some((key, server)) = known.pop_front() else { return };
        if server.in_flight.get() != 0 || server.answered.get() > 1 && number < servers_max / 2 {
            server.answered.set(server.answered.get() / 2);
            known.insert(key, server);
        }
        if known.len() < servers_max - servers_max / 64 {
            return;
        }
    }
}

/// Return the server for the first query of *kind* to the zone at *apex*, or None if all
/// *candidates* are lame or in backoff.
pub fn choose(
    candidates: &[Rc<NameServer>],
    apex: &[u8],
    now_s: f64,
    kind: u8,
) -> Option<Rc<NameServer>> {
    let rank =
        |server: &NameServer| (server.family.last_until_s.get() > now_s, server.expected_s.get());
    candidates
        .iter()
        .filter(|server| !server.is_paused(now_s, Some(kind)) && !server.is_lame(apex, now_s, kind))
        .reduce(|best, server| if rank(server) < rank(best) { server } else { best })
        .cloned()
}

/// Return a server whose distance is worth measuring, if there is one: a server that is new or has
/// failed, or now and then, depending on *random*, any other.
pub fn choose_probe(
    candidates: &[Rc<NameServer>],
    now_s: f64,
    random: u64,
) -> Option<Rc<NameServer>> {
    let is_any = random % PROBE_ONE_IN == PROBE_ONE_IN - 1;
    let is_due = |server: &&Rc<NameServer>| {
        let timeouts = server.timeouts.get();
        (is_any || server.known_rtt_s().is_none() || timeouts > 0)
            && (now_s - server.probed_s.get()).abs()
                >= PROBE_S * f64::from(4u32.pow(timeouts.min(2)))
    };
    let due = candidates.iter().filter(is_due);
    due.min_by(|one, other| one.probed_s.get().total_cmp(&other.probed_s.get())).cloned()
}

/// Return the *servers* that are not lame, in backoff or in an unreachable address family, the
/// nearest first.
pub fn usable_servers(
    servers: &[Rc<NameServer>],
    apex: &[u8],
    now_s: f64,
    kind: u8,
) -> Vec<Rc<NameServer>> {
    let mut usable = servers.to_vec();
    usable.retain(|server| {
        server.family.last_until_s.get() <= now_s
            && !(server.is_paused(now_s, Some(kind)) || server.is_lame(apex, now_s, kind))
    });
    usable.sort_by(|one, other| one.expected_s.get().total_cmp(&other.expected_s.get()));
    usable
}
