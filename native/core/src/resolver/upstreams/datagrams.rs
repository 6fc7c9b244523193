//! Outgoing queries over UDP, each from a new socket on a random port (RFC 5452). Queries that
//! need a connection or a host name are tracked here too, but Python *relays* them.
//!
//! Concurrent queries with the same question and server share one *flight* (section 5), even
//! if they are those of different workers.

use std::collections::HashMap;
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::AsRawFd;
use std::rc::Rc;
use std::time::Instant;

use crate::clock;
use crate::recursion::watch::{bind_udp, Watch};
use crate::resolver::question::Question;
use crate::resolver::upstreams::message::is_reply;
use crate::resolver::upstreams::name_servers::NameServer;
use crate::resolver::upstreams::random_numbers::Rng;
use crate::resolver::upstreams::shared_queries::{Claim, Joined, Sender, SharedQueries};
use crate::transport::Transport;

/// Maximum number of random ports to try when binding fails.
const BINDS_MAX: usize = 16;
/// Maximum number of outstanding queries.
const FLIGHTS_MAX: usize = 4096;
/// Maximum number of unanswered datagrams per server.
const SERVER_DATAGRAMS_MAX: i64 = 512;

/// A query for one server.
pub struct Ask {
    /// The number of the query within its resolution.
    pub number: usize,
    /// The server.
    pub server: Rc<NameServer>,
    /// The transport.
    pub transport: Transport,
    /// The question in `query`.
    pub question: Question,
    /// The message.
    pub query: Vec<u8>,
    /// The optional features that the message uses: `CASE`, `COOKIE` and `EDNS`.
    pub features: u8,
    /// The group in which a timeout is counted.
    pub kind: u8,
    /// Whether the query is a hedge or a probe.
    pub is_extra: bool,
    /// Whether the query repeats one that is overdue, so that it must not just join that one.
    pub is_repeat: bool,
    /// The generation of the caches. A query must not join one from before an invalidation.
    pub generation: u32,
    /// The netblock of the client that has caused the query.
    pub client: Vec<u8>,
    /// When the query was made.
    pub sent_s: f64,
    /// How long to wait for the reply.
    pub timeout_s: f64,
}

/// The server, transport, question, header flags and optional features of a query, whether it
/// is a repeat, and its generation.
type FlightKey = (Rc<[u8]>, u8, Question, [u8; 2], u8, bool, u32);

/// A table whose keys are our own serial numbers, so that a fast hash function is safe.
pub type ById<T> = HashMap<u64, T, hashlink::DefaultHashBuilder>;

/// The ID of each task that waits for a reply, with the number of its query.
pub type Waiting = Vec<(u64, usize)>;

/// An outstanding query of this worker.
pub struct Flight {
    /// The query that was sent.
    pub ask: Rc<Ask>,
    /// The ID of the query.
    pub id: u64,
    /// The connected socket; None if Python relays the query.
    pub socket: Option<UdpSocket>,
    /// The number of datagrams that did not match the query.
    pub near_misses: usize,
    /// When the query was sent.
    pub sent: Instant,
    claim: Option<Claim>,
}

/// What has become of a query.
pub enum Received {
    /// The reply, with its round-trip time.
    Reply(Vec<u8>, f64),
    /// A datagram that does not match the query, and may be forged.
    NearMiss(Flight),
    /// An ICMP error, or any failure of a relayed query.
    Failure,
    /// Nothing: the worker that had claimed the query has given up, so it must be sent again.
    Abandoned,
}

/// The ID of a relayed query, with its reply; None if it has failed.
pub type Relayed = (u64, Option<Vec<u8>>);

/// The queries that the tasks of one worker wait for.
pub struct Datagrams {
    /// The queries of the other workers, if there are any.
    pub shared: Option<Rc<SharedQueries>>,
    /// The queries that Python has yet to relay, by ID. None cancels an earlier one.
    pub to_relay: Vec<(u64, Option<Rc<Ask>>)>,
    waiting: ById<(FlightKey, Waiting)>,
    by_key: HashMap<FlightKey, u64>,
    /// Each query in `waiting` is either here or in `of_others`.
    flights: ById<Flight>,
    of_others: ById<Claim>,
    next_id: u64,
    buffer: Box<[u8]>,
    /// The number of queries that have shared the reply to an identical query.
    pub joined: u64,
}

impl Default for Datagrams {
    fn default() -> Self {
        let (shared, waiting, by_key, flights, of_others) = Default::default();
        Datagrams {
            shared,
            to_relay: Vec::new(),
            waiting,
            by_key,
            flights,
            of_others,
            next_id: 0,
            buffer: vec![0; 65_535].into(),
            joined: 0,
        }
    }
}

impl Datagrams {
    /// Return the number of outstanding queries.
    pub fn in_flight(&self) -> usize {
        self.flights.len()
    }

    /// Return whether a task waits for the query of another worker.
    pub fn waits_for_others(&self) -> bool {
        !self.of_others.is_empty()
    }

    /// Send *ask* for *task*, or join an identical query. Return the ID of the query, which is its
    /// token in *watch*, or None if the task has to fall back.
    pub fn send(
        &mut self,
        ask: &Rc<Ask>,
        task: u64,
        now_s: f64,
        rng: &Rng,
        watch: &Watch,
    ) -> Option<u64> {
        let (server, flags) = (ask.server.id.clone(), [ask.query[2], ask.query[3]]);
        let key = (
            server,
            ask.transport as u8,
            ask.question.clone(),
            flags,
            ask.features,
            ask.is_repeat,
            ask.generation,
        );
        if let Some(&id) = self.by_key.get(&key) {
            self.waiting.get_mut(&id)?.1.push((task, ask.number));
            self.joined += 1;
            return Some(id);
        }
        let is_udp = ask.transport == Transport::Udp;
        // Only Python knows how many timed-out queries a silent server may still be working on.
        let is_silent = is_udp && ask.server.timeouts.get() > 0 && !ask.is_extra;
        if is_silent
            || ask.server.in_flight.get() > SERVER_DATAGRAMS_MAX
            || self.flights.len() >= FLIGHTS_MAX
        {
            return None;
        }
        self.next_id += 1;
        let id = self.next_id;
        match self.shared.as_ref().map_or(Sender::Own(None), |shared| shared.begin(&key, now_s)) {
            Sender::Other(claim) => {
                self.of_others.insert(id, claim);
                self.joined += 1;
            }
            Sender::Own(claim) => {
                let sent = clock::now();
                let socket = ask.server.address().filter(|_| is_udp).map(|address| {
                    let socket = connect(address, rng)?;
                    watch.add(socket.as_raw_fd(), id)?;
                    socket.send(&ask.query).and(Ok(socket))
                });
                let socket =
                    socket.transpose().inspect_err(|_| self.release(claim, b"", 0.0)).ok()?;
                if socket.is_none() {
                    self.to_relay.push((id, Some(ask.clone())));
                }
                let flight = Flight { ask: ask.clone(), id, socket, near_misses: 0, sent, claim };
                self.flights.insert(id, flight);
            }
        }
        self.by_key.insert(key.clone(), id);
        self.waiting.insert(id, (key, vec![(task, ask.number)]));
        Some(id)
    }

    /// Read the socket of the query *id*. If anything has arrived, end the query.
    pub fn receive(&mut self, id: u64) -> Option<(Waiting, Received)> {
        let read = self.flights.get(&id)?.socket.as_ref()?.recv(&mut self.buffer);
        if read.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
            return None;
        }
        let flight = self.flights.remove(&id)?;
        let (claim, rtt_s) = (flight.claim, clock::elapsed(flight.sent).as_secs_f64());
        let received = match read.map(|size| &self.buffer[..size]) {
            Ok(reply) if is_reply(&flight.ask.query, reply) => {
                Received::Reply(reply.to_vec(), rtt_s)
            }
            Ok(_) => Received::NearMiss(Flight { near_misses: 1, ..flight }),
            Err(_) => Received::Failure,
        };
        match &received {
            Received::Reply(reply, _) => self.release(claim, reply, rtt_s),
            _ => self.release(claim, b"", 0.0),
        }
        Some((self.end(id), received))
    }

    /// End a relayed query. Python has checked that the reply matches it.
    pub fn receive_relayed(&mut self, (id, reply): Relayed) -> Option<(Waiting, Received)> {
        let flight = self.flights.remove(&id)?;
        let rtt_s = clock::elapsed(flight.sent).as_secs_f64();
        self.release(flight.claim, reply.as_deref().unwrap_or_default(), rtt_s);
        Some((self.end(id), reply.map_or(Received::Failure, |reply| Received::Reply(reply, rtt_s))))
    }

    /// End the queries that other workers have finished or abandoned.
    pub fn receive_from_others(&mut self, now_s: f64) -> Vec<(Waiting, Received)> {
        let poll = |(&id, &claim)| match self.shared.as_ref()?.poll(claim, now_s) {
            Joined::Waiting => None,
            Joined::Replied(reply, rtt_s) => Some((id, Received::Reply(reply, rtt_s))),
            Joined::Abandoned => Some((id, Received::Abandoned)),
        };
        let ended: Vec<_> = self.of_others.iter().filter_map(poll).collect();
        ended.into_iter().map(|(id, received)| (self.end(id), received)).collect()
    }

    /// End the query *id* and return its flight, if this worker has sent it.
    pub fn take(&mut self, id: u64) -> Option<(Waiting, Flight)> {
        let flight = self.flights.remove(&id)?;
        self.release(flight.claim, b"", 0.0);
        Some((self.end(id), flight))
    }

    /// Stop waiting for the query *id* on behalf of the query *number* of *task*.
    pub fn forget(&mut self, id: u64, task: u64, number: usize) {
        let Some((_, waiting)) = self.waiting.get_mut(&id) else { return };
        waiting.retain(|&other| other != (task, number));
        if waiting.is_empty() {
            match self.take(id) {
                Some((_, Flight { socket: None, .. })) => self.to_relay.push((id, None)),
                Some(_) => (),
                None => drop(self.end(id)),
            }
        }
    }

    fn end(&mut self, id: u64) -> Waiting {
        let Some((key, waiting)) = self.waiting.remove(&id) else { return Waiting::new() };
        self.of_others.remove(&id);
        self.by_key.remove(&key);
        waiting
    }

    fn release(&self, claim: Option<Claim>, reply: &[u8], rtt_s: f64) {
        if let Some((shared, claim)) = self.shared.as_ref().zip(claim) {
            shared.finish(claim, reply, rtt_s);
        }
    }
}

fn connect(address: SocketAddr, rng: &Rng) -> io::Result<UdpSocket> {
    for _ in 0..BINDS_MAX {
        match bind_udp(address.is_ipv6(), rng.port()).map_err(|error| error.kind()) {
            Ok(socket) => return socket.connect(address).map(|()| socket),
            Err(ErrorKind::AddrInUse | ErrorKind::PermissionDenied) => (),
            Err(kind) => return Err(kind.into()),
        }
    }
    Err(ErrorKind::AddrInUse.into())
}
