//! One turn's answers, in one revision of the store: from the zones or the message cache, judged by
//! the limits, counted; the twin of `dns_node.transports.answering`.

use std::panic::{catch_unwind, AssertUnwindSafe};
use std::rc::Rc;

use crate::ahead::Ahead;
use crate::cached_reply::{ClientQuery, Found, Key};
use crate::client::Client;
use crate::clock::{self, Now};
use crate::config::RateLimit;
use crate::cookies::{answer_cookie, COOKIES_SIZE_OCTETS};
use crate::counters::{uncounted_queries, Counter, Tally};
use crate::decision::{Decision, Facts};
use crate::edns::{reply_size_octets_max, Opt};
use crate::message_cache::MessageCache;
use crate::padding::pad;
use crate::query::{is_cookie, Query, NOERROR, QUERY};
use crate::query_lines::{Source, LOCAL_TAG};
use crate::rate::{Kind, Verdict};
use crate::recursion::admission::{admit, Asker, Excess};
use crate::resolver::pipeline::questions::Questions;
use crate::resolver::pipeline::task::{ReplyPath, Scope, TaskKey, Waiter, IN};
use crate::respond::respond_limited;
use crate::return_address::ReturnAddress;
use crate::round_robin::rotate_addresses;
use crate::rrtypes::{PTR, SVCB};
use crate::sampler::Samples;
use crate::scratch::Scratch;
use crate::settings::Settings;
use crate::shared_block::SharedBlock;
use crate::snapshot::Snapshot;

const CD: u16 = 0x0010;
/// RA, in the fourth octet of a message.
const RA: u8 = 0x80;
const SERVFAIL: u8 = 2;

/// The extended errors of replies that a policy has replaced: Forged Answer, Blocked (RFC 8914).
const BLOCKING_CODES: [u16; 2] = [4, 15];

/// Answers a query: `respond`, or a stand-in in tests.
pub type Responder =
    fn(&[u8], Option<&Snapshot<'_>>, &Client, f64, &Settings, &mut Scratch, &mut [u8]) -> Decision;

/// The limits of answers over UDP, and where they are kept.
pub struct Limiter {
    /// The limits in force.
    pub limits: RateLimit,
    /// The memory that all workers share; None: nothing is limited.
    pub block: Option<SharedBlock<'static>>,
}

/// Replies to questions that were resolved for a client.
pub struct Replies {
    /// The message cache.
    pub cache: MessageCache,
    /// Questions whose replies are due for a refresh: name in lower case, type, class, scope, and an
    /// octet of DO (1) and CD (2).
    pub due: Vec<Vec<u8>>,
}

/// A turn: everything an answer needs.
pub struct Turn<'a> {
    pub(crate) responder: Responder,
    pub(crate) settings: &'a Settings,
    pub(crate) view: Option<Snapshot<'a>>,
    pub(crate) scratch: &'a mut Scratch,
    pub(crate) replies: &'a mut Replies,
    pub(crate) limiter: &'a Limiter,
    pub(crate) tally: &'a mut Tally,
    pub(crate) samples: &'a mut Samples,
    pub(crate) now: Now,
    /// Asks servers; None for queries that can't be answered later.
    pub(crate) questions: Option<&'a mut Questions>,
    /// The question of the last `Decision::Wait`, until `keep_waiter` adds the return address.
    pub(crate) miss: Option<(TaskKey, Rc<Scope>, Asker, Waiter)>,
    /// The source of the last reply of `answer`.
    pub(crate) source: Source,
    /// Whether the current query is left out of the statistics.
    pub(crate) is_uncounted: bool,
    /// The number of replies that `answer` has given to uncounted clients.
    pub(crate) uncounted_replies: usize,
}

impl<'a> Turn<'a> {
    /// Answer *query* into *room*, and count it, unless it is handed up.
    #[inline]
    pub fn answer(&mut self, query: &[u8], client: &Client, room: &mut [u8]) -> Decision {
        let work = || {
            self.begin_query(self.settings.is_uncounted(query, client));
            self.answer_or_panic(query, client, room)
        };
        let decision = catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|_| {
            // What it worked in may be in any state.
            *self.scratch = Scratch::default();
            self.tally.add(Counter::NativePanics, 1);
            Decision::Punt
        });
        if self.is_uncounted && decision != Decision::Punt {
            self.tally.add(uncounted_queries(client.transport), 1);
            self.uncounted_replies += usize::from(matches!(decision, Decision::Reply(_)));
        }
        self.end_query();
        decision
    }

    /// Begin to count a query, which is left out of the statistics if it *is_uncounted*.
    #[inline]
    pub(crate) fn begin_query(&mut self, is_uncounted: bool) {
        if is_uncounted {
            self.is_uncounted = true;
            self.tally.begin_uncounted();
        }
    }

    /// Finish counting the query of `begin_query`.
    #[inline]
    pub(crate) fn end_query(&mut self) {
        if self.is_uncounted {
            self.is_uncounted = false;
            self.tally.end_uncounted();
        }
    }

    /// Answer a health probe into *room*, without limiting or counting it.
    #[cold]
    pub fn answer_probe(&mut self, query: &[u8], client: &Client, room: &mut [u8]) -> Decision {
        let (view, now_s) = (self.view.as_ref(), self.now.s);
        (self.responder)(query, view, client, now_s, self.settings, self.scratch, room)
    }

    /// Find the names of *queries* together, before each is answered; None when that is of no use.
    pub fn seek_ahead<'q>(&mut self, queries: impl Iterator<Item = &'q [u8]>) -> Option<Ahead<'a>> {
        let view = self.view.as_ref()?;
        catch_unwind(AssertUnwindSafe(|| view.seek_ahead(queries))).unwrap_or_else(|_| {
            self.tally.add(Counter::NativePanics, 1);
            None
        })
    }

    fn answer_or_panic(&mut self, query: &[u8], client: &Client, room: &mut [u8]) -> Decision {
        let (responder, view, settings) = (self.responder, self.view.as_ref(), self.settings);
        let (scratch, now_s) = (&mut *self.scratch, self.now.s);
        let mut decision = responder(query, view, client, now_s, settings, scratch, room);
        let is_to_resolve = decision == Decision::Punt && self.scratch.is_to_resolve;
        self.source = Source::Zone;
        if is_to_resolve {
            decision = self.find_cached(query, client, room);
        }
        let is_proven =
            client.transport.is_address_proven() || self.scratch.facts().has_good_cookie;
        if let (Decision::Reply(size), false) = (decision, is_proven) {
            let limited = if is_to_resolve {
                let facts = self.scratch.facts();
                self.limit_octets(size, query, client, facts, room)
            } else {
                self.limit(size, query, client, room)
            };
            let Some(limited) = limited else {
                self.count_query(query, client);
                return Decision::Drop;
            };
            decision = limited;
        }
        match decision {
            Decision::Punt | Decision::Wait => return decision,
            Decision::Drop => self.tally.add(Counter::Dropped, 1),
            Decision::Reply(mut size) => {
                if client.transport.is_padded() {
                    size = pad(query, room, size);
                    decision = Decision::Reply(size);
                }
                self.tally.add_reply(query, &room[..size]);
                self.samples.refused.note(room, client.address);
                self.count_cookie(self.scratch.facts());
            }
        }
        self.count_query(query, client);
        decision
    }

    /// Remember how the client of the last `Decision::Wait` is reached.
    pub(crate) fn keep_waiter(&mut self, back: ReplyPath) {
        let (Some(questions), Some(miss)) = (&mut self.questions, self.miss.take()) else { return };
        let (key, scope, asker, waiter) = miss;
        let waiter = Waiter { back, ..waiter };
        let has_joined = questions.wait(key, scope, asker.netblock(), waiter, self.now.s);
        self.tally.add(Counter::RecursionJoined, usize::from(has_joined));
        self.tally.add(Counter::RecursionInFlight, 1);
        self.tally.add(Counter::StageResolverInFlight, 1);
    }

    #[inline]
    pub(crate) fn count_cookie(&mut self, facts: Facts) {
        self.tally.add(Counter::CookieQueries, usize::from(facts.has_cookie));
        self.tally.add(Counter::CookieGood, usize::from(facts.has_good_cookie));
    }

    #[inline]
    pub(crate) fn count_query(&mut self, query: &[u8], client: &Client) {
        self.tally.add(Counter::ReceivedOctets, query.len());
        self.tally.add(Counter::QueriesIpv6, usize::from(client.address.is_ipv6()));
        if !self.is_uncounted {
            self.samples.asked.note(query, client, self.settings);
        }
    }

    /// What is sent over UDP where the first *size* octets of *room* answer *query*; None when
    /// nothing is, because of the limits.
    #[inline]
    fn limit(
        &mut self,
        size: usize,
        query: &[u8],
        client: &Client,
        room: &mut [u8],
    ) -> Option<Decision> {
        let Some(block) = &self.limiter.block else { return Some(Decision::Reply(size)) };
        let (facts, subject) = (self.scratch.facts(), self.scratch.subject());
        if room[3] & RA != 0 && facts.kind != Kind::Error {
            // Clients of the resolver may repeat any question (`Reply.may_repeat`).
            return self.limit_octets(size, query, client, facts, room);
        }
        let (address, port, limits) = (client.address, client.port, &self.limiter.limits);
        let about = (facts.kind, subject, self.scratch.view_number);
        match limits.judge(block, address, port, about, self.now.us) {
            Verdict::Send => self.limit_octets(size, query, client, facts, room),
            verdict => self.obey(verdict, size, query, client, room),
        }
    }

    /// The same where answers about one name may be any number: the question was resolved.  *facts*
    /// are those of the reply.
    #[inline]
    fn limit_octets(
        &mut self,
        size: usize,
        query: &[u8],
        client: &Client,
        facts: Facts,
        room: &mut [u8],
    ) -> Option<Decision> {
        let Some(block) = &self.limiter.block else { return Some(Decision::Reply(size)) };
        let excess_octets = size.saturating_sub(query.len());
        let limits = &self.limiter.limits;
        let (address, has_cookie) = (client.address, facts.has_cookie);
        match limits.judge_octets(block, address, excess_octets, has_cookie, self.now.us) {
            Verdict::Send => Some(Decision::Reply(size)),
            verdict => {
                self.tally.add(Counter::RateOctets, 1);
                self.obey(verdict, size, query, client, room)
            }
        }
    }

    fn obey(
        &mut self,
        verdict: Verdict,
        size: usize,
        query: &[u8],
        client: &Client,
        room: &mut [u8],
    ) -> Option<Decision> {
        match verdict {
            Verdict::Send => (),
            Verdict::Note => self.tally.add(Counter::RateNoted, 1),
            Verdict::Drop => {
                self.tally.add(Counter::RateDropped, 1);
                return None;
            }
            Verdict::Slip => {
                self.tally.add(Counter::RateSlipped, 1);
                let (scratch, settings) = (&mut *self.scratch, self.settings);
                return Some(respond_limited(query, client, self.now.s, settings, scratch, room));
            }
        }
        Some(Decision::Reply(size))
    }

    /// If *key* is that of a device whose view has a reply for it, return the key of that reply.
    fn key_of_view<'k>(&self, key: &Key<'k>) -> Option<Key<'k>> {
        let scope = self.questions.as_ref()?.scopes.get(usize::from(key.scope))?;
        let difference = scope.policy.difference.as_ref()?;
        let shared = Key { scope: difference.view_scope, ..*key };
        let chain = self.replies.cache.peek(&shared, self.now.s)?.chain.as_ref()?;
        difference.shared_scope(key.qname, key.qtype, chain, self.now.s).map(|_| shared)
    }

    /// Answer *query* from the message cache, or have it wait for a server's answer.
    fn find_cached(&mut self, query: &[u8], client: &Client, room: &mut [u8]) -> Decision {
        let mut lower = [0; 255];
        let Some((parsed, key)) = read_key(query, client, self.scratch.scope, &mut lower) else {
            return Decision::Punt;
        };
        let key = self.key_of_view(&key).unwrap_or(key);
        if let Some(found) = self.replies.cache.find(&key, self.now.s) {
            if found.is_due {
                self.replies.due.push(compose_due(&key));
            }
            let size = compose_found(&found, &parsed, client, self.now.s, self.settings, room);
            let (error, tag) = (found.error(), found.tag());
            if self.is_uncounted {
                self.replies.cache.discount_use(tag);
            }
            self.source = if tag == LOCAL_TAG { Source::Local } else { Source::Cache };
            self.count_blocked(error, room[3] & 15, query, client);
            if room[3] & 15 == SERVFAIL {
                // A cached failure (RFC 9520) is no answer, so it is no hit.
                self.tally.add(Counter::MessageCacheMisses, 1);
                self.tally.add(Counter::MessageCacheFailures, 1);
            } else {
                self.tally.add(Counter::MessageCacheHits, 1);
            }
            return Decision::Reply(size);
        }
        self.tally.add(Counter::MessageCacheMisses, 1);
        let scopes = self.questions.as_ref().map_or(&[][..], |questions| &questions.scopes);
        let Some(scope) = scopes.get(usize::from(key.scope)) else { return Decision::Punt };
        let has_client_rule = scope.policy.has_client_rule(self.scratch.real_address);
        if !self.scratch.is_outside || is_answered_locally(&key, self.settings) || has_client_rule {
            return Decision::Punt;
        }
        let (facts, limits) = (self.scratch.facts(), &self.settings.config.recursion.limits);
        let is_proven = client.transport.is_address_proven() || facts.has_good_cookie;
        let asker = Asker::new(client.address, is_proven);
        let admitted = self.limiter.block.as_ref().map(|block| {
            let apex = scope.resolver.zone_asked(key.qname, self.now.s);
            admit(block, limits, &asker, (key.qname, key.qtype), apex, self.now.us)
        });
        let excess = match admitted.transpose() {
            Ok(admitted) => {
                let (query, back) = (query.to_vec(), ReplyPath::Datagram(ReturnAddress::default()));
                let (client, since, is_uncounted) = (*client, clock::now(), self.is_uncounted);
                let waiter = Waiter { client, query, back, facts, admitted, since, is_uncounted };
                self.miss = Some((TaskKey::new(&key), scope.clone(), asker, waiter));
                return Decision::Wait;
            }
            // Python explains the refusal to a client whose address is proven.
            Err(_) if is_proven => return Decision::Punt,
            Err(excess) => excess,
        };
        self.tally.add(
            match excess {
                Excess::Worker => Counter::RecursionOverWorker,
                Excess::Client => Counter::RecursionOverClient,
                Excess::Name => Counter::RecursionOverName,
                Excess::Fruitless => Counter::RecursionOverFruitless,
            },
            1,
        );
        if !matches!(excess, Excess::Worker | Excess::Fruitless) {
            return Decision::Drop;
        }
        let (scratch, settings) = (&mut *self.scratch, self.settings);
        respond_limited(query, client, self.now.s, settings, scratch, room)
    }

    /// Answer *query* with the reply *found*, which was resolved for it; None when the limits let
    /// nothing out.  *facts* are those of the reply.
    pub(crate) fn answer_pending(
        &mut self,
        query: &[u8],
        client: &Client,
        facts: Facts,
        found: &Found<'_>,
        room: &mut [u8],
    ) -> Option<Decision> {
        let parsed = Query::parse(query, client.transport).ok()?;
        let size = compose_found(found, &parsed, client, self.now.s, self.settings, room);
        self.count_blocked(found.error(), room[3] & 15, query, client);
        if client.transport.is_padded() {
            return Some(Decision::Reply(pad(query, room, size)));
        }
        if client.transport.is_address_proven() || facts.has_good_cookie {
            return Some(Decision::Reply(size));
        }
        self.limit_octets(size, query, client, facts, room)
    }

    fn count_blocked(&mut self, error: Option<u16>, rcode: u8, query: &[u8], client: &Client) {
        if error.is_some_and(|code| BLOCKING_CODES.contains(&code)) {
            self.tally.add(Counter::RecursionBlocked, 1);
            match rcode {
                0 => self.tally.add(Counter::BlockedNoerror, 1),
                3 => (),
                5 => self.tally.add(Counter::BlockedRefused, 1),
                _ => self.tally.add(Counter::BlockedOther, 1),
            }
            if !self.is_uncounted {
                self.samples.blocked.note(query, client, self.settings);
            }
        }
    }
}

/// Whether `dns_node.dns.answer.respond` may answer *key* without the resolver, although the name is
/// in none of our zones: other classes, designated resolvers (RFC 9462) and reverse names of DNS64.
fn is_answered_locally(key: &Key<'_>, settings: &Settings) -> bool {
    let has_dns64 = !settings.config.recursion.policy.dns64.is_empty();
    key.qclass != IN
        || key.qtype == SVCB && key.qname == b"\x04_dns\x08resolver\x04arpa\0"
        || key.qtype == PTR && has_dns64 && key.qname.ends_with(b"\x03ip6\x04arpa\0")
}

fn compose_found(
    found: &Found<'_>,
    parsed: &Query<'_>,
    client: &Client,
    now_s: f64,
    settings: &Settings,
    room: &mut [u8],
) -> usize {
    let opt = compose_opt(parsed, client, now_s, settings, found.error());
    let client_query = ClientQuery {
        message_id: u16::from_be_bytes(parsed.message_id),
        flags: parsed.flags,
        question: parsed.question,
        is_do: parsed.edns.is_some_and(|edns| edns.is_do),
    };
    let size_octets_max = reply_size_octets_max(parsed.edns.as_ref(), client.transport);
    let size = found.compose(&client_query, opt.octets(), size_octets_max, room);
    rotate_addresses(&mut room[..size], client.port, now_s);
    size
}

/// The parts of *query* and what its answer is kept under, with the name in *lower*; None when it
/// is no plain question.
fn read_key<'q>(
    query: &'q [u8],
    client: &Client,
    scope: u16,
    lower: &'q mut [u8; 255],
) -> Option<(Query<'q>, Key<'q>)> {
    let parsed = Query::parse(query, client.transport).ok()?;
    if parsed.opcode != QUERY || parsed.rcode != NOERROR || parsed.question.is_empty() {
        return None;
    }
    let qname = &mut lower[..parsed.qname().len()];
    qname.copy_from_slice(parsed.qname());
    qname.make_ascii_lowercase();
    let key = Key {
        qname,
        qtype: parsed.qtype,
        qclass: parsed.qclass,
        is_do: parsed.edns.is_some_and(|edns| edns.is_do),
        is_cd: parsed.flags & CD != 0,
        scope,
    };
    Some((parsed, key))
}

/// The form of questions in `Replies`.
pub(crate) fn compose_due(key: &Key<'_>) -> Vec<u8> {
    let mut due = key.qname.to_vec();
    due.extend(key.qtype.to_be_bytes());
    due.extend(key.qclass.to_be_bytes());
    due.extend(key.scope.to_be_bytes());
    due.push(u8::from(key.is_do) | u8::from(key.is_cd) << 1);
    due
}

fn compose_opt(
    query: &Query<'_>,
    client: &Client,
    now_s: f64,
    settings: &Settings,
    error: Option<u16>,
) -> Opt {
    let Some(edns) = &query.edns else { return Opt::none() };
    let secrets = &settings.cookie_secrets;
    let mut cookie = [0; COOKIES_SIZE_OCTETS];
    let mut cookie_size = 0;
    if let Some(option) = edns.cookie.filter(|data| !secrets.is_empty() && is_cookie(data)) {
        cookie = answer_cookie(option, client.address, now_s as u64, secrets).option;
        cookie_size = COOKIES_SIZE_OCTETS;
    }
    let idle_timeout_s =
        if client.transport.has_keepalive() { settings.config.limits.tcp_idle_s } else { 0 };
    Opt::answer(edns, 0, settings.server_id(), None, &cookie[..cookie_size], idle_timeout_s, error)
}
