//! A worker's data path: batches from the socket, streams from connections, and what is counted.
//!
//! What can't be answered here is handed up, within the same call.  A panic in an answer is counted
//! and handed up too: one query must never end a worker, for it would come back.

use std::os::fd::RawFd;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use crate::client::Client;
use crate::clock::Now;
use crate::config::{RateLimit, WorkerSettings};
use crate::cookies::CookieSecrets;
use crate::counters::{Counter, Places, Tally};
use crate::decision::{Decision, Facts};
use crate::message_cache::MessageCache;
use crate::outbox::Outbox;
use crate::query_lines::Source;
use crate::resolver::pipeline::client_reply::Composer;
use crate::resolver::pipeline::questions::Questions;
use crate::resolver::pipeline::task::ReplyPath;
use crate::respond::respond;
use crate::sampler::Samples;
use crate::scratch::Scratch;
use crate::settings::Settings;
use crate::shared_block::SharedBlock;
use crate::socket::{Datagrams, BATCH_SIZE_MAX};
use crate::store::{Store, StoreError};
use crate::stored_views::StoredViews;
use crate::transport::Transport;
use crate::turn::{Limiter, Replies, Responder, Turn};
use crate::witness::{OnAnswer, Witness};
use health_probe::is_probe;

/// Datagrams of one wake-up: what waits at other sockets has its turn after that.
pub const DATAGRAMS_MAX: usize = 8 * BATCH_SIZE_MAX;

/// Octets of replies for one stream after which no further query is answered in the same turn.
pub const STREAM_REPLIES_OCTETS: usize = 65536;

const STREAM_ROOM_OCTETS: usize = STREAM_REPLIES_OCTETS + 2 + 65535;

/// Maximum number of new questions that one call of `Server::serve_stream` runs itself. A browser
/// asks for three types at once; more would delay the cached answers of the same call.
const IMMEDIATE_MAX: usize = 3;

/// The signature of the PROXY protocol, version 2; who may use it, Python knows.
const PROXY_SIGNATURE: &[u8; 12] = b"\r\n\r\n\0\r\nQUIT\n";
/// The signature of version 1.
const PROXY_TEXT_SIGNATURE: &[u8; 6] = b"PROXY ";

/// The result of a wake-up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Served {
    /// Datagrams received.
    pub received: usize,
    /// Datagrams handed up.
    pub punts: usize,
}

/// Why a turn of a stream ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StreamEnd {
    /// There is no further whole query.
    #[default]
    Empty,
    /// The share of queries or of octets is used up.
    Share,
    /// The next query has to be answered by the definition.
    Punt,
    /// The last query that was consumed is none: the connection has to end.
    Drop,
}

/// The next ticket for a query on a stream. It is unique even if a worker replaces its core.
static NEXT_TICKET: AtomicU64 = AtomicU64::new(0);

/// The limits of one call of `Server::serve_stream`.
#[derive(Clone, Copy, Debug)]
pub struct StreamLimits {
    /// Maximum number of queries.
    pub queries: usize,
    /// Maximum number of queries that wait for the resolver. With 0, such queries fall back.
    pub waiting: usize,
}

/// The result of a turn of a stream.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Streamed {
    /// Octets consumed, up to the end of a message.
    pub consumed: usize,
    /// Queries consumed.
    pub queries: usize,
    /// Octets of replies, each behind its length, in `Server::stream`.
    pub replies_octets: usize,
    /// The index and the ticket of each consumed query that waits for the resolver.
    pub tickets: Vec<(usize, u64)>,
    /// Why it ended.
    pub end: StreamEnd,
}

/// The data path of one worker.
pub struct Server {
    /// The settings that answers depend on.
    pub settings: Settings,
    /// The limits of answers over UDP.
    pub limiter: Limiter,
    /// The message cache.
    pub replies: Replies,
    /// The questions to servers; None: everything is handed up.
    pub questions: Option<Box<Questions>>,
    /// Some of the queries, for the top lists.
    pub samples: Samples,
    store: Option<Store>,
    stored_views: StoredViews,
    datagrams: Datagrams,
    composer: Composer,
    outbox: Option<Outbox>,
    stream: Box<[u8]>,
    scratch: Scratch,
    places: Places,
    numbers: &'static [AtomicU64],
    tally: Tally,
    responder: Responder,
    secrets_version: u64,
    secrets_change_s: u64,
}

impl Server {
    /// A data path without a store that counts at *places* of *numbers*; *block* is the memory that
    /// all workers share.
    pub fn new(
        places: Places,
        numbers: &'static [AtomicU64],
        block: Option<SharedBlock<'static>>,
    ) -> Self {
        Server {
            settings: Settings::default(),
            limiter: Limiter { limits: RateLimit::default(), block },
            replies: Replies { cache: MessageCache::new(0), due: Vec::new() },
            store: None,
            stored_views: StoredViews::default(),
            questions: None,
            composer: Composer::default(),
            outbox: None,
            samples: Samples::default(),
            datagrams: Datagrams::new(),
            stream: vec![0; STREAM_ROOM_OCTETS].into_boxed_slice(),
            scratch: Scratch::default(),
            places,
            numbers,
            tally: Tally::default(),
            responder: respond,
            secrets_version: u64::MAX,
            secrets_change_s: 0,
        }
    }

    /// Answer from *store* from here on; None: from none.
    pub fn use_store(&mut self, store: Option<Store>) {
        self.store = store;
        self.stored_views.forget_store();
    }

    /// The store that is answered from.
    pub fn store(&self) -> Option<&Store> {
        self.store.as_ref()
    }

    /// See the newest revision from here on, without a store nothing.
    pub fn renew(&mut self) -> Result<(), StoreError> {
        self.store.as_mut().map_or(Ok(()), Store::renew)
    }

    /// Let go of the revision.
    pub fn reset(&mut self) {
        if let Some(store) = &mut self.store {
            store.reset();
        }
    }

    /// Answer what waits at the UDP *socket*, at most `DATAGRAMS_MAX`; *now* is when.
    pub fn serve(
        &mut self,
        socket: RawFd,
        is_wildcard: bool,
        now: Now,
        witness: &mut dyn Witness,
    ) -> Served {
        let mut served = Served::default();
        while served.received < DATAGRAMS_MAX {
            let listening = Instant::now();
            let received = self.datagrams.receive(socket, is_wildcard);
            if received == 0 {
                break;
            }
            let begin = Instant::now();
            self.tally.add_stage(Counter::StageListenerDone, received, begin - listening);
            let (punts, probes, uncounted) = self.answer_batch(socket, received, now, witness);
            let answered = Instant::now();
            // From the decoder to the encoder it is one step here.
            self.tally.add_stage(Counter::StageZoneManagerDone, received, answered - begin);
            // Counted before a client can know that it was answered.
            self.write_tally();
            let mut sent = self.datagrams.send(socket);
            sent.replies = sent.replies.saturating_sub(probes);
            self.tally.add(Counter::RepliesUdp, sent.replies);
            self.tally.add(Counter::SendFailures, sent.failures);
            if sent.replies > 0 {
                self.tally.add_stage(Counter::StageSenderDone, sent.replies, answered.elapsed());
                self.places.write_latency(begin.elapsed(), sent.replies, uncounted, self.numbers);
            }
            self.run_questions(now, witness);
            served.received += received;
            served.punts += punts;
            if received < BATCH_SIZE_MAX / 4 || punts > 0 {
                break;
            }
        }
        // If there are queries to relay, Python resumes the questions without being woken.
        if let Some(questions) = self.questions.as_mut().filter(|all| !all.needs_relay()) {
            questions.schedule();
        }
        self.write_tally();
        served
    }

    /// Return the numbers of queries that were handed up, of health probes that were answered, and
    /// of replies to uncounted clients.
    fn answer_batch(
        &mut self,
        socket: RawFd,
        received: usize,
        now: Now,
        witness: &mut dyn Witness,
    ) -> (usize, usize, usize) {
        // Only now: a record that was committed before a query came must be seen by its answer.
        let is_readable = self.renew().is_ok();
        let wants_answers = witness.wants_answers();
        let (mut turn, datagrams, _) = self.turn(now, true);
        turn.tally.add(Counter::QueriesUdp, received);
        turn.tally.add(Counter::Batches, 1);
        let (mut punts, mut probes) = (0, 0);
        let mut ahead = None;
        for number in 0..received {
            if number == 1 {
                // The zone of the first answer is likely that of the others.
                ahead = turn.seek_ahead((0..received).map(|other| datagrams.query(other)));
            }
            if let Some(view) = &turn.view {
                view.expect(ahead.as_ref().and_then(|ahead| ahead.guess(number)));
            }
            let sender = datagrams.sender(number);
            let client = Client::new(sender.address, sender.port, Transport::Udp);
            let (query, room) = datagrams.query_and_room(number);
            let has_proxy_header =
                query.starts_with(PROXY_SIGNATURE) || query.starts_with(PROXY_TEXT_SIGNATURE);
            let is_probe = is_probe(query, &client);
            let decision = if !is_readable || has_proxy_header {
                Decision::Punt
            } else if is_probe {
                turn.answer_probe(query, &client, room)
            } else {
                turn.answer(query, &client, room)
            };
            if is_probe {
                turn.tally.remove(Counter::QueriesUdp, 1);
            }
            match decision {
                Decision::Reply(size) => {
                    if is_probe {
                        probes += 1;
                    } else if wants_answers {
                        let query = datagrams.query(number);
                        witness.answered(
                            query,
                            datagrams.reply(number, size),
                            &sender,
                            turn.source,
                        );
                    }
                    datagrams.queue(number, size);
                }
                Decision::Drop => (),
                Decision::Wait => {
                    let back = datagrams.return_address(number, socket);
                    turn.keep_waiter(ReplyPath::Datagram(back));
                }
                Decision::Punt => {
                    punts += 1;
                    datagrams.hand_up(number, |query, source| {
                        witness.handed_up(query, &sender, source);
                    });
                }
            }
        }
        turn.tally.add(Counter::NativePunts, punts);
        let uncounted = turn.uncounted_replies;
        self.reset();
        (punts, probes, uncounted)
    }

    /// Answer whole queries at the beginning of *octets*, which *client* sent over a stream: at
    /// most *limits*, and `STREAM_REPLIES_OCTETS` of replies, which are in `stream` then.
    ///
    /// Calls *answered* with each query and its reply.
    pub fn serve_stream(
        &mut self,
        octets: &[u8],
        client: &Client,
        now: Now,
        limits: StreamLimits,
        answered: &mut OnAnswer<'_>,
    ) -> Streamed {
        let begin = Instant::now();
        let mut done = Streamed::default();
        if framed(octets).is_none() {
            return done;
        }
        let is_readable = self.renew().is_ok();
        // A new question must not overtake those that are ready.
        let mut immediate_left = if self.has_ready_questions() { 0 } else { IMMEDIATE_MAX };
        let (mut turn, _, mut stream) = self.turn(now, limits.waiting > 0);
        let (mut replies, mut uncounted, mut has_missed) = (0, 0, false);
        while let Some(query) = framed(&octets[done.consumed..]) {
            if done.queries == limits.queries
                || done.tickets.len() == limits.waiting.max(1)
                || done.replies_octets >= STREAM_REPLIES_OCTETS
            {
                done.end = StreamEnd::Share;
                break;
            }
            let offset = done.replies_octets + 2;
            // Probes use TCP only after UDP has failed, so Python answers those.
            let mut decision = if is_readable && !is_probe(query, client) {
                turn.answer(query, client, &mut stream[offset..][..65535])
            } else {
                Decision::Punt
            };
            if decision == Decision::Punt {
                turn.tally.add(Counter::NativePunts, 1);
                done.end = StreamEnd::Punt;
                break;
            }
            done.consumed += 2 + query.len();
            done.queries += 1;
            if decision == Decision::Wait {
                let ticket = NEXT_TICKET.fetch_add(1, Ordering::Relaxed);
                turn.keep_waiter(ReplyPath::Stream(ticket));
                has_missed = true;
                uncounted += turn.uncounted_replies;
                let mut immediate = None;
                if immediate_left > 0 && self.has_ready_questions() {
                    immediate = self.run_new_question(offset, now);
                    immediate_left =
                        if self.has_ready_questions() { 0 } else { immediate_left - 1 };
                }
                (turn, _, stream) = self.turn(now, true);
                let Some(reply) = immediate else {
                    done.tickets.push((done.queries - 1, ticket));
                    continue;
                };
                (decision, turn.source) = (Decision::Reply(reply.size_octets), reply.source);
                uncounted += usize::from(reply.is_uncounted);
            }
            let Decision::Reply(size) = decision else {
                done.end = StreamEnd::Drop;
                break;
            };
            stream[offset - 2..offset].copy_from_slice(&(size as u16).to_be_bytes());
            answered(query, &stream[offset..][..size], turn.source);
            done.replies_octets += 2 + size;
            replies += 1;
        }
        turn.tally.add(Counter::QueriesTcp, done.queries);
        turn.tally.add(Counter::RepliesTcp, replies);
        turn.tally.add(Counter::Batches, 1);
        uncounted += turn.uncounted_replies;
        self.reset();
        if replies > 0 {
            self.places.write_latency(begin.elapsed(), replies, uncounted, self.numbers);
        }
        if let Some(questions) = self.questions.as_mut().filter(|_| has_missed) {
            questions.schedule();
        }
        self.write_tally();
        done
    }

    /// Answer one query in the revision that was renewed to last, into *out*, which has at least
    /// 65,535 octets.
    pub fn respond(&mut self, query: &[u8], client: &Client, now: Now, out: &mut [u8]) -> Decision {
        let decision = self.turn(now, false).0.answer(query, client, out);
        self.write_tally();
        decision
    }

    /// Do as *config* says from here on.
    pub fn configure(&mut self, mut config: WorkerSettings) {
        config.views.assign(&config.devices);
        config.device_rules.assign(&config.devices);
        config.views.list_ids(config.device_rules.ids());
        self.limiter.limits = config.rate_limit.clone();
        self.samples.asked.switch(config.logging.top_lists);
        self.samples.blocked.switch(config.logging.top_lists);
        self.settings.config = config;
        self.settings.scopes.clear(); // the views may have other numbers now
        self.stored_views = StoredViews::default();
        self.secrets_version = u64::MAX; // there may be cookies now, or none any more
    }

    /// The store's views and private zones have the versions *stored*.  The zones at *apexes* are
    /// private, and each view gets those in its part of *shown*, which is sorted.
    pub fn configure_private(
        &mut self,
        stored: [Option<Vec<u8>>; 2],
        apexes: Vec<Vec<u8>>,
        shown: Vec<Vec<Vec<u8>>>,
    ) {
        self.settings.config.views.hide(apexes, shown);
        self.stored_views = StoredViews::new(stored);
    }

    /// Take the cookies' secrets from the block; they are right until the next change.
    fn take_secrets(&mut self, now_s: u64) {
        let Some(block) = &self.limiter.block else { return };
        let version = block.secrets_version();
        if version == self.secrets_version && now_s < self.secrets_change_s {
            return;
        }
        // None: they are being written, and the next turn sees them.
        if let Some((secrets, change_s)) = block.secrets_at(now_s) {
            self.secrets_version = version;
            self.secrets_change_s = change_s;
            self.settings.cookie_secrets = if self.settings.config.cookies.enabled {
                secrets
            } else {
                CookieSecrets::default()
            };
        }
    }

    /// A turn at *now*; *may_wait*: its clients can be answered later.
    fn turn(&mut self, now: Now, may_wait: bool) -> (Turn<'_>, &mut Datagrams, &mut [u8]) {
        self.take_secrets(now.s as u64);
        let is_current =
            self.store.as_ref().is_none_or(|store| self.stored_views.is_current(store));
        let turn = Turn {
            responder: if is_current { self.responder } else { HAND_UP },
            settings: &self.settings,
            view: self.store.as_ref().and_then(Store::snapshot),
            scratch: &mut self.scratch,
            replies: &mut self.replies,
            limiter: &self.limiter,
            tally: &mut self.tally,
            samples: &mut self.samples,
            now,
            questions: self.questions.as_deref_mut().filter(|_| may_wait),
            miss: None,
            source: Source::Zone,
            is_uncounted: false,
            uncounted_replies: 0,
        };
        (turn, &mut self.datagrams, &mut self.stream)
    }

    /// What is known of the last reply, and the name that it is counted under.
    pub fn last_facts(&self) -> (Facts, &[u8]) {
        (self.scratch.facts(), self.scratch.subject())
    }

    /// The replies of the last turn of a stream.
    pub fn stream(&self, octets: usize) -> &[u8] {
        &self.stream[..octets]
    }

    fn write_tally(&mut self) {
        self.places.write(&self.tally, self.numbers);
        self.tally = Tally::default();
    }
}

const HAND_UP: Responder = |_, _, _, _, _, scratch, _| {
    scratch.is_to_resolve = false;
    Decision::Punt
};

/// The first message of a stream, when it is whole (RFC 1035 section 4.2.2).
fn framed(octets: &[u8]) -> Option<&[u8]> {
    let size = u16::from_be_bytes([*octets.first()?, *octets.get(1)?]);
    octets.get(2..2 + usize::from(size))
}

mod health_probe;
mod resolving;
#[cfg(test)]
mod tests;
