//! The miss path's shortcut: a plain question to a server that is known to answer it.
//!
//! Python says which cuts may be asked so (`cuts`).  A question goes out through a socket of its
//! own (`asks`, `watch`); the reply that matches it (`outcome`) is read strictly (`reply`), becomes
//! the message that the message cache keeps (`compose`), and answers all who wait for it.  Whatever
//! else comes of it, or nothing within its time (`wheel`), its clients' queries are handed up, and
//! Python resolves them from the beginning.

pub mod absence;
pub mod admission;
pub mod asks;
pub mod chance;
pub mod compose;
pub mod cuts;
pub mod known;
pub mod names;
pub mod outcome;
pub mod question;
pub mod reply;
pub mod watch;
pub mod wheel;
pub mod zone_key;

use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::time::{Duration, Instant};

use crate::cached_reply::Key;
use crate::client::Client;
use crate::clock::Now;
use crate::config::RecursionSection;
use crate::decision::Facts;
use crate::name::label_starts;
use crate::outbox::Outbox;
use crate::recursion::admission::{admit, note_fruitless, release, Asker, Excess};
use crate::recursion::asks::{Asks, Place, QUERY_OCTETS_MAX};
use crate::recursion::chance::Chance;
use crate::recursion::compose::Composer;
use crate::recursion::cuts::{Choice, Cuts, End};
use crate::recursion::question::{compose_query, open};
use crate::recursion::reply::Reading;
use crate::recursion::watch::Watch;
use crate::recursion::wheel::{TICK_MS, WAIT_MS_MAX};
use crate::rrtypes::NATIVE_TYPES;
use crate::shared_block::SharedBlock;

/// A longer reply is cut, and is then malformed.
const DATAGRAM_OCTETS_MAX: usize = 4096;
/// A server that takes some time is slow and not silent, and is not to get the question twice; Python
/// needs the rest of what a client waits.
const WAIT_MS_MIN: u64 = 400;
/// The same for a server that is the only one (`ALONE_TIMEOUT_S` of
/// `dns_node.resolver.upstreams.name_servers`).
const WAIT_ALONE_MS_MIN: u64 = 1250;
/// If nobody can stand in for a forwarder, it gets the query again on the same socket, so that its
/// late reply still counts.  The wait ends when a stale answer is due.
const WAIT_RESENT_MS: u64 = 1800;

const RD: u8 = 1;

/// How names begin whose answers depend on the trust anchors (RFC 8509).
const SENTINEL: &[u8] = b"root-key-sentinel-";

/// The state of a client's question.
#[derive(Debug, PartialEq, Eq)]
pub enum Begun {
    /// Its client waits, at this place; a server was asked, or had been.
    Waits {
        /// The place.
        waiter: u32,
        /// Whether a server was asked.
        is_asked: bool,
    },
    /// It has to be handed up.
    HandUp,
    /// It is more than the limits allow.
    TooMany(Excess),
}

/// Questions that were numbered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Count {
    /// Questions in flight.
    pub in_flight: usize,
    /// Clients that wait for them.
    pub waiting: usize,
    /// Cuts that may be asked.
    pub cuts: usize,
}

/// The questions in flight of one worker, and all that is needed for them.
pub struct Misses {
    /// Whom to ask.
    pub cuts: Cuts,
    /// The questions in flight.
    pub asks: Asks,
    /// The sockets that are watched.
    pub watch: Watch,
    /// Replies to waiting clients that have not been sent yet.
    pub outbox: Outbox,
    config: RecursionSection,
    /// Types that are handed up though they are plain (AAAA, where it is made of A).
    pub types_handed_up: Vec<u16>,
    chance: Chance,
    composer: Composer,
    reading: Reading,
    datagram: Box<[u8]>,
    began: Instant,
}

impl Misses {
    /// Nothing in flight, and nobody to ask yet.
    pub fn new() -> io::Result<Misses> {
        Ok(Misses {
            cuts: Cuts::default(),
            asks: Asks::default(),
            watch: Watch::new()?,
            outbox: Outbox::default(),
            config: RecursionSection::default(),
            types_handed_up: Vec::new(),
            chance: Chance::default(),
            composer: Composer::default(),
            reading: Reading::default(),
            datagram: vec![0; DATAGRAM_OCTETS_MAX].into_boxed_slice(),
            began: Instant::now(),
        })
    }

    /// How much there is.
    pub fn count(&self) -> Count {
        let asks = &self.asks;
        Count { in_flight: asks.len(), waiting: asks.waiting(), cuts: self.cuts.len() }
    }

    /// Do as *config* says from now on.
    pub fn configure(&mut self, config: RecursionSection) {
        // A part of all, beside that of Python: no zone holds up the others.
        self.cuts.outstanding_max = (config.limits.questions / 4).max(1);
        self.config = config;
    }

    /// Hold a cut; None when the kernel has no chance to give.
    pub fn put_cut(&mut self, apex: &[u8], facts: &cuts::CutFacts, now_s: f64) -> Option<()> {
        self.cuts.put(apex, facts, now_s, &mut self.chance)
    }

    /// Have the client of *query* wait for the answer to the question of *key*, and ask it unless
    /// it is in flight.
    pub fn begin(
        &mut self,
        key: &Key<'_>,
        query: &[u8],
        (client, facts): (&Client, Facts),
        block: Option<&SharedBlock<'_>>,
        now: Now,
    ) -> Begun {
        let is_plain = key.qclass == 1
            && query.len() <= QUERY_OCTETS_MAX
            && NATIVE_TYPES.contains(&key.qtype)
            && !self.types_handed_up.contains(&key.qtype);
        if !is_plain {
            return Begun::HandUp;
        }
        let place = self.asks.place(key);
        if matches!(place, Place::Full) {
            return Begun::HandUp;
        }
        let mut admitted = None;
        if let Some(block) = block {
            let asked = (key.qname, key.qtype);
            let is_known = facts.has_good_cookie;
            let asker = Asker::new(client.address, is_known);
            let apex = self.zone_asked(&place, key.qname);
            match admit(block, &self.config.limits, &asker, asked, apex, now.us) {
                Ok(found) => admitted = Some(found),
                // Who is known hears of it: by Python.
                Err(_) if is_known => return Begun::HandUp,
                Err(excess) => return Begun::TooMany(excess),
            }
        }
        let begun = self.join_or_ask(key, query, place, now.s);
        if let Begun::Waits { waiter, .. } = begun {
            let waiting = self.asks.waiter(waiter);
            (waiting.admitted, waiting.facts) = (admitted, facts);
        } else if let (Some(block), Some(admitted)) = (block, admitted) {
            release(block, admitted);
        }
        begun
    }

    /// The zone whose servers are, or would be, asked for *qname*; None when they are resolvers, or
    /// Python knows them.
    fn zone_asked<'q>(&mut self, place: &Place, qname: &'q [u8]) -> Option<&'q [u8]> {
        let zone_octets = match place {
            Place::InFlight(number) => {
                let choice = self.asks.get(*number).choice;
                (!choice.is_forward).then_some(choice.zone_octets)
            }
            _ => self.cuts.zone_octets(qname),
        };
        Some(&qname[qname.len() - zone_octets?..])
    }

    /// Count the fruitless question *number* for the client that waits at *place*.
    pub fn note_fruitless(&mut self, number: u32, place: u32, block: &SharedBlock<'_>, now: Now) {
        let waiter = self.asks.waiter(place);
        let asker = Asker::new(waiter.back.sender().address, waiter.facts.has_good_cookie);
        let ask = &*self.asks.get(number);
        if !ask.choice.is_forward {
            let apex = &ask.qname[ask.qname.len() - ask.choice.zone_octets..];
            note_fruitless(block, &self.config.limits, &asker, apex, now.us);
        }
    }

    fn join_or_ask(&mut self, key: &Key<'_>, query: &[u8], place: Place, now_s: f64) -> Begun {
        // A client that validates by itself gets what the server says, good or not.
        let is_special = key.is_cd || key.qname[1..].starts_with(SENTINEL);
        if is_special && self.cuts.is_signed(key.qname) {
            return Begun::HandUp;
        }
        let is_asked = matches!(place, Place::Free(_));
        let number = match place {
            Place::InFlight(number) => number,
            Place::Full => return Begun::HandUp,
            Place::Free(hash) => {
                let Some(choice) = self.cuts.choose(key.qname, now_s, &mut self.chance) else {
                    return Begun::HandUp;
                };
                match self.ask(key, hash, choice) {
                    Some(number) => number,
                    None => {
                        let apex = &key.qname[key.qname.len() - choice.zone_octets..];
                        self.cuts.note_end(apex, End::HandedUp, now_s);
                        return Begun::HandUp;
                    }
                }
            }
        };
        match self.asks.wait(number, query) {
            Some(waiter) => Begun::Waits { waiter, is_asked },
            // A question without a client: its answer is kept all the same.
            None => Begun::HandUp,
        }
    }

    /// Ask; return the number of the question.
    fn ask(&mut self, key: &Key<'_>, hash: u64, choice: Choice) -> Option<u32> {
        let server = self.cuts.server(choice.server);
        let manner = server.manner;
        let socket = open(&mut self.chance, server.address)?;
        let number = self.asks.begin(key, hash, choice, socket, Instant::now());
        let ask = self.asks.get(number);
        let flags = if choice.is_forward { RD } else { 0 };
        let asked = Key { is_do: key.is_do || choice.is_signed, ..*key };
        let is_sent =
            compose_query(&asked, flags, manner, server.cookie(), &mut self.chance, &mut ask.query)
                .and_then(|()| ask.socket.as_ref()?.send(&ask.query).ok());
        let descriptor = ask.socket.as_ref().map_or(-1, AsRawFd::as_raw_fd);
        let token = self.asks.token(number);
        if is_sent.is_none() || self.watch.add(descriptor, token).is_err() {
            self.asks.end(number);
            self.asks.release(number);
            return None;
        }
        let rtt_ms = u64::from(choice.rtt_us / 1000);
        let wait_ms_min = if choice.is_alone { WAIT_ALONE_MS_MIN } else { WAIT_MS_MIN };
        let wait_ms = (2 * rtt_ms + 100).clamp(wait_ms_min, WAIT_MS_MAX);
        let now_ms = self.now_ms();
        self.asks.wheel.put(number, now_ms, wait_ms);
        self.watch.wind_up(Some(Duration::from_millis(TICK_MS)));
        Some(number)
    }

    fn now_ms(&self) -> u64 {
        self.began.elapsed().as_millis() as u64
    }

    /// Any question in flight.
    pub fn any(&self) -> Option<u32> {
        self.asks.any()
    }

    /// Take out a question whose time is over.
    pub fn next_over(&mut self) -> Option<u32> {
        let now_ms = self.now_ms();
        loop {
            let number = self.asks.wheel.next_over(now_ms)?;
            let ask = self.asks.get(number);
            let left_ms = WAIT_RESENT_MS.saturating_sub(ask.sent.elapsed().as_millis() as u64);
            let is_only_source =
                ask.choice.is_forward && ask.choice.is_alone && !self.config.fallback;
            let is_resent = is_only_source
                && left_ms > TICK_MS
                && ask.near_misses == 0
                && ask.socket.as_ref().is_some_and(|socket| socket.send(&ask.query).is_ok());
            if !is_resent {
                return Some(number);
            }
            self.asks.wheel.put(number, now_ms, left_ms);
        }
    }

    /// The descriptor that is readable when `Server::resume` has something to do.
    pub fn descriptor(&self) -> RawFd {
        self.watch.descriptor()
    }
}

/// Say whether *name* is a whole name.
pub fn is_name(name: &[u8]) -> bool {
    label_starts(name, &mut [0; 128]).is_some()
}
