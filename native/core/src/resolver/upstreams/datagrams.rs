//! Outgoing queries over UDP, each from a new socket on a random port (RFC 5452).
//!
//! Concurrent queries with the same question and server share one *flight* (section 5).

use std::collections::HashMap;
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::AsRawFd;
use std::rc::Rc;

use crate::recursion::watch::{bind_udp, Watch};
use crate::resolver::question::Question;
use crate::resolver::upstreams::message::is_reply;
use crate::resolver::upstreams::name_servers::NameServer;
use crate::resolver::upstreams::random_numbers::Rng;
use crate::transport::Transport;

/// Maximum number of random ports to try when binding fails.
const BINDS_MAX: usize = 16;
/// Maximum number of open sockets.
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
    /// The netblock of the client that has caused the query.
    pub client: Vec<u8>,
    /// When the query was made.
    pub sent_s: f64,
    /// How long to wait for the reply.
    pub timeout_s: f64,
}

/// The server, question, header flags and optional features of a query.
type FlightKey = (SocketAddr, Question, [u8; 2], u8);

/// An outstanding query, and the tasks that wait for its reply.
pub struct Flight {
    /// The query that was sent.
    pub ask: Rc<Ask>,
    /// The connected socket.
    pub socket: UdpSocket,
    /// The ID of each waiting task, with the number of its query.
    pub waiting: Vec<(u64, usize)>,
    /// The number of datagrams that did not match the query.
    pub near_misses: usize,
    key: FlightKey,
}

/// The result of reading the socket of a flight.
pub enum Received {
    /// The reply.
    Reply(Vec<u8>),
    /// A datagram that does not match the query, and may be forged.
    NearMiss,
    /// An ICMP error.
    Failure,
}

/// The outstanding queries of one worker.
pub struct Datagrams {
    flights: HashMap<u64, Flight>,
    by_key: HashMap<FlightKey, u64>,
    next_id: u64,
    buffer: Box<[u8]>,
    /// The number of queries that have shared the reply to an identical query.
    pub joined: u64,
}

impl Default for Datagrams {
    fn default() -> Self {
        let (flights, by_key) = Default::default();
        Datagrams { flights, by_key, next_id: 0, buffer: vec![0; 65_535].into(), joined: 0 }
    }
}

impl Datagrams {
    /// Return the number of outstanding queries.
    pub fn in_flight(&self) -> usize {
        self.flights.len()
    }

    /// Send *ask* to *address* for *task*, or join an identical query. Return the ID of the flight,
    /// which is its token in *watch*, or None if Python has to send the query.
    pub fn send(
        &mut self,
        ask: &Rc<Ask>,
        address: SocketAddr,
        task: u64,
        rng: &Rng,
        watch: &Watch,
    ) -> Option<u64> {
        let key = (address, ask.question.clone(), [ask.query[2], ask.query[3]], ask.features);
        if let Some(&id) = self.by_key.get(&key) {
            self.flights.get_mut(&id)?.waiting.push((task, ask.number));
            self.joined += 1;
            return Some(id);
        }
        // Only Python knows how many timed-out queries a silent server may still be working on.
        let is_overloaded =
            ask.server.timeouts.get() > 0 || ask.server.in_flight.get() > SERVER_DATAGRAMS_MAX;
        if is_overloaded || self.flights.len() >= FLIGHTS_MAX {
            return None;
        }
        let socket = connect(address, rng).ok()?;
        self.next_id += 1;
        watch.add(socket.as_raw_fd(), self.next_id).ok()?;
        socket.send(&ask.query).ok()?;
        self.by_key.insert(key.clone(), self.next_id);
        let waiting = vec![(task, ask.number)];
        let flight = Flight { ask: ask.clone(), socket, waiting, near_misses: 0, key };
        self.flights.insert(self.next_id, flight);
        Some(self.next_id)
    }

    /// Read the socket of the flight *id*. If anything has arrived, remove and return the flight.
    pub fn receive(&mut self, id: u64) -> Option<(Flight, Received)> {
        let flight = self.flights.get_mut(&id)?;
        let received = match flight.socket.recv(&mut self.buffer) {
            Ok(size) if is_reply(&flight.ask.query, &self.buffer[..size]) => {
                Received::Reply(self.buffer[..size].to_vec())
            }
            Ok(_) => {
                flight.near_misses += 1;
                Received::NearMiss
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => return None,
            Err(_) => Received::Failure,
        };
        Some((self.take(id)?, received))
    }

    /// Remove and return the flight *id*, if it is still outstanding.
    pub fn take(&mut self, id: u64) -> Option<Flight> {
        let flight = self.flights.remove(&id)?;
        self.by_key.remove(&flight.key);
        Some(flight)
    }

    /// Stop waiting for the flight *id* on behalf of *task*.
    pub fn forget(&mut self, id: u64, task: u64) {
        if let Some(flight) = self.flights.get_mut(&id) {
            flight.waiting.retain(|&(other, _)| other != task);
            if flight.waiting.is_empty() {
                self.take(id);
            }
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
