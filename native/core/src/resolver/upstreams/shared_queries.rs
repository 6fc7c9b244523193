//! Lets a worker wait for the reply to a query that another worker has already sent.
//! `dns_node.resolver.upstreams.shared_queries` explains the protocol.

use std::hash::{Hash, Hasher};
use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;

use crate::resolver::cache::shared_store::SharedTable;

const CLAIM_MS: u64 = 1000;
const TIME: u64 = (1 << 32) - 1;
const BITS: usize = 64;

/// The word in the slot of the query with a hash.
#[derive(Clone, Copy)]
pub struct Claim {
    hash: u64,
    word: u64,
}

impl Claim {
    fn is_void(self, now_s: f64) -> bool {
        let left_ms = self.word.wrapping_add(CLAIM_MS).wrapping_sub(milliseconds(now_s)) & TIME;
        self.word == 0 || !(1..=2 * CLAIM_MS).contains(&left_ms)
    }
}

fn milliseconds(time_s: f64) -> u64 {
    (time_s * 1000.0) as u64
}

/// The worker that sends a query.
pub enum Sender {
    /// This one. It must `finish` its claim, if it has got one.
    Own(Option<Claim>),
    /// The one with this claim.
    Other(Claim),
}

/// The state of another worker's query.
pub enum Joined {
    /// It is outstanding.
    Waiting,
    /// It has this reply and round-trip time.
    Replied(Vec<u8>, f64),
    /// The other worker has given up, or has died.
    Abandoned,
}

/// One worker's access to the claims.
pub struct SharedQueries {
    /// The socket that is readable when replies have been stored.
    pub socket: UnixDatagram,
    claims: &'static [AtomicU64],
    replies: SharedTable,
    bit: u64,
    addresses: Vec<SocketAddr>,
}

impl SharedQueries {
    /// Return the access of *worker*, one of at most *workers*.
    pub fn new(
        claims: &'static [AtomicU64],
        replies: SharedTable,
        worker: usize,
        workers: usize,
    ) -> io::Result<Self> {
        let address = |number| {
            let name = replies.hasher().hash(format!("core {number}").as_bytes());
            SocketAddr::from_abstract_name(format!("dns-node-{name:016x}"))
        };
        let socket = UnixDatagram::bind_addr(&address(worker)?)?;
        socket.set_nonblocking(true)?;
        let addresses = (0..workers).map(address).collect::<io::Result<_>>()?;
        Ok(SharedQueries { socket, claims, replies, bit: 1 << (worker % BITS), addresses })
    }

    /// Claim the query *key*, or join it if another worker has claimed it.
    pub fn begin(&self, key: &impl Hash, now_s: f64) -> Sender {
        let mut hasher = self.replies.hasher();
        key.hash(&mut hasher);
        let hash = hasher.finish();
        let own = Claim { hash, word: hash & !TIME | milliseconds(now_s) & TIME };
        let (slot, waiting) = self.slot(own);
        let claim = |word| Claim { hash, word }.is_void(now_s).then_some(own.word);
        let Err(word) = slot.try_update(SeqCst, SeqCst, claim) else {
            return Sender::Own(Some(own));
        };
        if (word ^ hash) & !TIME == 0 {
            waiting.fetch_or(self.bit, SeqCst);
            if slot.load(SeqCst) == word {
                return Sender::Other(Claim { hash, word });
            }
        }
        Sender::Own(None)
    }

    /// Give up *claim*, and pass the *reply*, which is empty for none, to the workers that wait.
    pub fn finish(&self, claim: Claim, reply: &[u8], rtt_s: f64) {
        let (slot, waiting) = self.slot(claim);
        if slot.compare_exchange(claim.word, 0, SeqCst, SeqCst).is_err() {
            return;
        }
        let waiting = waiting.swap(0, SeqCst);
        if waiting == 0 {
            return;
        }
        let value = [&rtt_s.to_le_bytes(), reply].concat();
        self.replies.put(&claim.hash.to_le_bytes(), &claim.word.to_le_bytes(), &value);
        for (worker, address) in self.addresses.iter().enumerate() {
            if waiting >> (worker % BITS) & 1 != 0 {
                // This fails if the worker is gone, or has been woken already.
                let _ = self.socket.send_to_addr(b"", address);
            }
        }
    }

    /// Return the state of the query that another worker has *claim* to.
    pub fn poll(&self, claim: Claim, now_s: f64) -> Joined {
        let is_finished = self.slot(claim).0.load(SeqCst) != claim.word;
        let value = is_finished
            .then(|| self.replies.get(&claim.hash.to_le_bytes(), &claim.word.to_le_bytes()))
            .flatten();
        match value.as_deref().and_then(<[u8]>::split_first_chunk) {
            None if !claim.is_void(now_s) => Joined::Waiting,
            None | Some((_, [])) => Joined::Abandoned,
            Some((rtt_s, reply)) => Joined::Replied(reply.to_vec(), f64::from_le_bytes(*rtt_s)),
        }
    }

    fn slot(&self, claim: Claim) -> (&AtomicU64, &AtomicU64) {
        let at = (claim.hash % (self.claims.len() / 2) as u64) as usize * 2;
        (&self.claims[at], &self.claims[at + 1])
    }
}
