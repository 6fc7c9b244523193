//! The steps of a query that neither the zones nor the message cache can answer.

use std::panic::{catch_unwind, resume_unwind, AssertUnwindSafe};
use std::time::Duration;

use crate::cached_reply::{CachedReply, PREFETCH};
use crate::clock::{self, Now};
use crate::counters::{uncounted_queries, Counter};
use crate::decision::Decision;
use crate::name::Owner;
use crate::overlay::is_root_copy;
use crate::query_lines::{Provenance, Source, LOCAL_TAG};
use crate::recursion::admission::{note_fruitless, release, Asker};
use crate::resolver::fallback::Fallback;
use crate::resolver::pipeline::questions::{ForPython, Questions};
use crate::resolver::pipeline::task::{ReplyPath, Task, Waiter};
use crate::resolver::policy::check::Answered;
use crate::resolver::policy::difference::Chain;
use crate::resolver::question::Security;
use crate::resolver::upstreams::datagrams::Relayed;
use crate::serve::Server;
use crate::store::Store;
use crate::turn::{compose_due, Turn};
use crate::witness::Witness;

/// Time after which resolutions pause, so that new queries are read and cached answers do not wait.
const SLICE: Duration = Duration::from_micros(300);

/// Receives each waiting client of a finished question, with the reply and its provenance.
type OnReply<'a> = dyn FnMut(&mut Server, &Waiter, &mut CachedReply, Provenance<'_>) + 'a;

/// The reply to a query on a stream whose question needed no server.
pub(super) struct ImmediateReply {
    pub size_octets: usize,
    pub source: Source,
    pub is_uncounted: bool,
}

impl Server {
    /// Read the replies of servers or take the *relayed* ones, and continue their questions.
    pub fn resume(&mut self, relayed: Vec<Relayed>, now: Now, witness: &mut dyn Witness) {
        // Python decides whether a late answer is still sent.
        let age_max =
            Duration::from_millis(self.settings.config.recursion.limits.discard_ms.into());
        if let Some(questions) = &mut self.questions {
            let timeouts = questions.receive(relayed, now.s, age_max);
            if timeouts > 0 {
                self.tally.add(Counter::UpstreamTimeouts, timeouts);
                self.write_tally();
            }
        }
        self.run_questions(now, witness);
    }

    /// Continue the questions that are ready, and send the replies to those that finish.
    pub(super) fn run_questions(&mut self, now: Now, witness: &mut dyn Witness) {
        if !self.has_ready_questions() {
            return;
        }
        let (began, is_readable) = (clock::now(), self.renew().is_ok());
        let on_reply: &mut OnReply<'_> = &mut |server, waiter, reply, provenance| {
            server.reply_to(waiter, reply, provenance, now, witness);
        };
        self.with_questions(|server, questions| {
            while questions.has_ready() && clock::elapsed(began) < SLICE {
                server.run_question(questions, is_readable, now, on_reply);
            }
        });
        self.reset();
        self.write_tally(); // Before a client can know that it was answered.
        let sent = self.outbox.as_mut().map(|outbox| outbox.flush()).unwrap_or_default();
        self.tally.add(Counter::RepliesUdp, sent.replies);
        self.tally.add(Counter::SendFailures, sent.failures);
        self.write_tally();
    }

    /// Run the question that a query on a stream has just opened, which must be the only one that
    /// is ready. If it finishes, compose the reply at *offset* of `stream`.
    pub(super) fn run_new_question(&mut self, offset: usize, now: Now) -> Option<ImmediateReply> {
        let mut immediate = None;
        let on_reply: &mut OnReply<'_> = &mut |server, waiter, reply, provenance| {
            let (mut turn, _, stream) = server.turn(now, false);
            let room = &mut stream[offset..][..waiter.client.transport.size_octets_max()];
            let size = compose_reply(&mut turn, waiter, reply, provenance.waited, room);
            let (source, is_uncounted) = (provenance.source, waiter.is_uncounted);
            immediate =
                size.map(|size_octets| ImmediateReply { size_octets, source, is_uncounted });
        };
        self.with_questions(|server, questions| {
            server.run_question(questions, true, now, on_reply)
        });
        immediate
    }

    pub(super) fn has_ready_questions(&self) -> bool {
        self.questions.as_ref().is_some_and(|questions| questions.has_ready())
    }

    fn with_questions(&mut self, work: impl FnOnce(&mut Server, &mut Questions)) {
        let Some(mut questions) = self.questions.take() else { return };
        let outcome = catch_unwind(AssertUnwindSafe(|| work(self, &mut questions)));
        // The questions must survive a panic: the reactor watches their descriptor, and Python
        // takes over their clients.
        self.questions = Some(questions);
        if let Err(panic) = outcome {
            self.reset();
            resume_unwind(panic);
        }
    }

    /// Apply the policy and resolve; then compose, cache, count and send the reply.
    fn run_question(
        &mut self,
        questions: &mut Questions,
        is_readable: bool,
        now: Now,
        on_reply: &mut OnReply<'_>,
    ) {
        let store = self.store.as_ref();
        let mut is_ours =
            |name: &[u8]| !is_readable || store.is_some_and(|store| has_zone_of(store, name));
        let Some((task, answered)) = questions.run_next(now.s, &mut is_ours, &mut self.tally)
        else {
            return;
        };
        let may_cache = answered.may_cache && questions.is_current(&task);
        let compose =
            AssertUnwindSafe(|| self.compose_and_cache(&task, &answered, may_cache, now.s));
        match catch_unwind(compose) {
            Ok(Some(mut reply)) => {
                self.count_answer(&task, &answered, now);
                let (source, server) = (source_of(&task), task.resolution.state.upstream.take());
                for waiter in &task.waiters {
                    let (upstream, waited) = (server.as_deref(), clock::elapsed(waiter.since));
                    let provenance = Provenance { source, upstream, waited };
                    self.release(waiter);
                    on_reply(self, waiter, &mut reply, provenance);
                }
            }
            Ok(None) => questions.for_python.fallbacks.push((task, Fallback::Response)),
            Err(_) => questions.for_python.fallbacks.push((task, Fallback::Fault)),
        }
    }

    /// Return the reply for the waiting clients; None if it is too long for any transport.
    fn compose_and_cache(
        &mut self,
        task: &Task,
        answered: &Answered,
        may_cache: bool,
        now_s: f64,
    ) -> Option<CachedReply> {
        let (mut key, outcome) = (task.key.message_key(), &answered.outcome);
        let message = self.composer.compose(&task.key.question, outcome, key.is_do)?;
        let error = outcome.errors.first().map(|error| error.code);
        if may_cache && outcome.ttl_s > 0 {
            // A blocked reply holds as long as the rules do, however short the TTL for clients.
            let has_fixed_ttls = answered.is_rewritten && outcome.answer.is_empty();
            let has_devices = !self.settings.config.device_rules.is_empty();
            let chain = if has_devices { Chain::of(outcome) } else { None };
            if let (Some(difference), Some(chain)) = (&task.scope.policy.difference, &chain) {
                let shared = difference.shared_scope(key.qname, key.qtype, chain, now_s);
                key.scope = shared.unwrap_or(key.scope);
            }
            let mut reply =
                CachedReply::new(&key, message, outcome.ttl_s, now_s, error, has_fixed_ttls);
            if let Some(reply) = &mut reply {
                reply.chain = chain.map(Box::new);
            }
            let is_local = answered.tag == 0 && source_of(task) == Source::Local;
            let tag = if is_local { LOCAL_TAG } else { answered.tag };
            self.replies.cache.put_tagged(&key, reply, tag);
            // With several workers, this may be the only use that one of them sees in time.
            if task.resolution.state.has_due.get() && self.replies.cache.prefetch.uses == 1 {
                self.replies.due.push(compose_due(&key));
            }
        }
        CachedReply::new(&key, message, 1, now_s, error, true)
    }

    fn count_answer(&mut self, task: &Task, answered: &Answered, now: Now) {
        let (clients, outcome, state) =
            (task.waiters.len(), &answered.outcome, &task.resolution.state);
        let has_asked = state.budget.queries.spent.get() > 0;
        let is_cached = !has_asked && state.has_outcome.get();
        for (counter, applies) in [
            (Counter::RecursionSecure, outcome.security == Security::Secure),
            (Counter::RecursionPolicy, answered.has_rule),
            (Counter::RrsetCacheHits, is_cached),
        ] {
            self.tally.add(counter, if applies { clients } else { 0 });
        }
        let uncounted = task.waiters.iter().filter(|waiter| waiter.is_uncounted).count();
        self.tally.add(Counter::UncountedRrsetCacheHits, if is_cached { uncounted } else { 0 });
        self.replies.cache.count_uses(answered.tag, clients - uncounted);
        let is_fruitless = has_asked && outcome.answer.is_empty();
        let Some(block) = self.limiter.block.as_ref().filter(|_| is_fruitless) else { return };
        let Some(apex) = task.scope.resolver.zone_asked(&task.key.question.qname, now.s) else {
            return;
        };
        for Waiter { client, facts, .. } in &task.waiters {
            let is_proven = client.transport.is_address_proven() || facts.has_good_cookie;
            let asker = Asker::new(client.address, is_proven);
            note_fruitless(block, &self.settings.config.recursion.limits, &asker, apex, now.us);
        }
    }

    fn reply_to(
        &mut self,
        waiter: &Waiter,
        reply: &mut CachedReply,
        provenance: Provenance<'_>,
        now: Now,
        witness: &mut dyn Witness,
    ) {
        let (query, client, waited) = (&waiter.query, &waiter.client, provenance.waited);
        let mut outbox = self.outbox.take().unwrap_or_default();
        let (mut turn, _, stream) = self.turn(now, false);
        let room = match waiter.back {
            ReplyPath::Datagram(_) => outbox.room(),
            ReplyPath::Stream(_) => &mut stream[..client.transport.size_octets_max()],
        };
        if let Some(size) = compose_reply(&mut turn, waiter, reply, waited, room) {
            let reply = &room[..size];
            match &waiter.back {
                ReplyPath::Datagram(back) => {
                    if witness.wants_answers() {
                        let sender = back.sender();
                        witness.answered_pending(back.socket, provenance, query, reply, &sender);
                    }
                    outbox.queue(size, back);
                    self.places.write_latency(waited, 1, waiter.is_uncounted.into(), self.numbers);
                }
                // The connection counts the reply and its latency, if it is still open.
                ReplyPath::Stream(ticket) => {
                    witness.answered_ticket(*ticket, provenance, query, reply, client);
                }
            }
        }
        self.outbox = Some(outbox);
    }

    fn release(&mut self, waiter: &Waiter) {
        self.tally.remove(Counter::RecursionInFlight, 1);
        self.tally.remove(Counter::StageResolverInFlight, 1);
        if let (Some(block), Some(admitted)) = (&self.limiter.block, waiter.admitted) {
            release(block, admitted);
        }
    }

    /// Take the work that waits for Python, which admits the waiting clients anew.
    pub fn take_for_python(&mut self) -> ForPython {
        let Some(questions) = &mut self.questions else { return ForPython::default() };
        let work = std::mem::take(&mut questions.for_python);
        questions.schedule();
        for (task, reason) in &work.fallbacks {
            task.waiters.iter().for_each(|waiter| self.release(waiter));
            for waiter in task.waiters.iter().filter(|waiter| waiter.is_uncounted) {
                // Python adds every query that it answers to this counter.
                self.tally.remove(uncounted_queries(waiter.client.transport), 1);
            }
            self.tally.add(Counter::NativePunts, task.waiters.len());
            self.tally.add(Counter::NativePanics, usize::from(*reason == Fallback::Fault));
            self.write_tally();
        }
        work
    }
}

/// Compose and count the *reply* for *waiter* in *room*. Return its size, or None if the rate limit
/// drops it.
fn compose_reply(
    turn: &mut Turn<'_>,
    waiter: &Waiter,
    reply: &mut CachedReply,
    waited: Duration,
    room: &mut [u8],
) -> Option<usize> {
    let (query, client) = (&waiter.query, &waiter.client);
    turn.begin_query(waiter.is_uncounted);
    turn.count_query(query, client);
    turn.tally.add_resolved(1, waited);
    let found = reply.at(turn.now.s, PREFETCH);
    let size = match turn.answer_pending(query, client, waiter.facts, &found, room) {
        Some(Decision::Reply(size)) => {
            turn.tally.add_reply(query, &room[..size]);
            turn.count_cookie(waiter.facts);
            Some(size)
        }
        _ => None,
    };
    turn.end_query();
    size
}

/// Return the source of the answer to the finished *task*.
fn source_of(task: &Task) -> Source {
    let state = &task.resolution.state;
    match (state.has_outcome.get(), state.budget.queries.spent.get()) {
        (false, _) => Source::Local,
        (true, 0) => Source::Cache,
        (true, _) => Source::Upstream,
    }
}

/// Return whether *name* is in one of our zones; a copy of the root zone counts only for the root.
/// If the store can't tell, Python has to decide.
fn has_zone_of(store: &Store, name: &[u8]) -> bool {
    let mut owner = Owner::default();
    let Some(snapshot) = store.snapshot().filter(|_| owner.set(name)) else { return true };
    let depth = owner.depth();
    let zone = snapshot.enclosing_zone(&mut owner, depth);
    !zone.is_ok_and(|zone| zone.is_none_or(|(zone, _)| depth > 0 && is_root_copy(&zone)))
}
