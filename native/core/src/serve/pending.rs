//! Pending queries: the replies of servers answer them, else they are handed up.

use std::panic::{catch_unwind, AssertUnwindSafe};

use crate::client::Client;
use crate::clock::Now;
use crate::counters::Counter;
use crate::decision::Decision;
use crate::name::Owner;
use crate::recursion::outcome::Heard;
use crate::recursion::watch::{CLOCK, EVENTS_MAX};
use crate::recursion::Misses;
use crate::serve::Server;
use crate::store::Store;
use crate::transport::Transport;
use crate::turn::compose_due;
use crate::witness::Witness;

/// Looks at the sockets in one turn: what waits at others has its turn after that.
const LOOKS_MAX: usize = 8;

/// The most replies of servers that Python is told of at once; of a flood it hears a part.
const LEARNT_MAX: usize = 256;

/// Where a message has the number of its answer's records.
const ANSWERS_AT: usize = 6;

/// Whether a reply has records in its answer section.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Substance {
    Records,
    Nothing,
}

impl Server {
    /// Go on with what is in flight; return how many queries were handed up.
    pub fn resume(&mut self, now: Now, witness: &mut dyn Witness) -> usize {
        let Some(mut misses) = self.misses.take() else { return 0 };
        let mut punts = 0;
        for _ in 0..LOOKS_MAX {
            let found = misses.watch.look();
            for event in 0..found {
                let token = misses.watch.token(event);
                if token == CLOCK {
                    misses.watch.hear_clock();
                } else if let Some(number) = misses.asks.of_token(token) {
                    punts += self.hear(&mut misses, number, now, witness);
                }
            }
            if found < EVENTS_MAX {
                break;
            }
        }
        while let Some(number) = misses.next_over() {
            punts += self.hand_up(&mut misses, number, Counter::UpstreamTimeouts, now, witness);
        }
        if misses.asks.is_empty() {
            misses.watch.wind_up(None);
        }
        // Counted before a client can know that it was answered.
        self.write_tally();
        let sent = misses.outbox.flush();
        self.misses = Some(misses);
        self.tally.add(Counter::RepliesUdp, sent.replies);
        self.tally.add(Counter::SendFailures, sent.failures);
        self.tally.add(Counter::NativePunts, punts);
        self.write_tally();
        punts
    }

    /// Ask no more, and hand up who waits.
    pub fn stop_asking(&mut self, now: Now, witness: &mut dyn Witness) {
        let Some(mut misses) = self.misses.take() else { return };
        while let Some(number) = misses.any() {
            misses.asks.end(number);
            self.hand_up_waiters(&mut misses, number, now, witness);
        }
        self.write_tally();
    }

    /// Take what the socket of question *number* has.
    fn hear(
        &mut self,
        misses: &mut Misses,
        number: u32,
        now: Now,
        witness: &mut dyn Witness,
    ) -> usize {
        match misses.hear(number) {
            Heard::Nothing => 0,
            Heard::Failure => self.hand_up(misses, number, Counter::UpstreamFailures, now, witness),
            Heard::Reply(size) => {
                let work = || self.keep(misses, number, size, now);
                let substance = catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|_| {
                    self.tally.add(Counter::NativePanics, 1);
                    None
                });
                match substance {
                    Some(substance) => self.answer_waiters(misses, number, substance, now, witness),
                    None => self.hand_up_waiters(misses, number, now, witness),
                }
            }
        }
    }

    /// Keep the reply to question *number* in the message cache; None when it can't be.
    fn keep(
        &mut self,
        misses: &mut Misses,
        number: u32,
        size: usize,
        now: Now,
    ) -> Option<Substance> {
        let store = &mut self.store;
        let is_ours = |name: &[u8]| store.as_mut().is_some_and(|store| has_zone_of(store, name));
        misses.finish(number, size, now.s, is_ours)?;
        let is_do = misses.asks.get(number).is_do;
        if !is_do && misses.is_secure() {
            // With the signatures too: the resolver's own cache needs them.
            self.keep_message(misses, number, true, now);
        }
        self.keep_message(misses, number, is_do, now)
    }

    fn keep_message(
        &mut self,
        misses: &mut Misses,
        number: u32,
        is_do: bool,
        now: Now,
    ) -> Option<Substance> {
        let is_secure = misses.is_secure();
        let message = misses.message(number, is_do)?;
        let is_empty = message.octets[ANSWERS_AT..ANSWERS_AT + 2] == [0, 0];
        let replies = &mut self.replies;
        if is_do >= is_secure && replies.learnt.len() < LEARNT_MAX {
            replies.learnt.push(compose_due(&message.key));
        }
        let is_cached =
            replies.cache.put_learnt(&message.key, message.octets, message.ttl_s, now.s);
        is_cached.then_some(if is_empty { Substance::Nothing } else { Substance::Records })
    }

    fn answer_waiters(
        &mut self,
        misses: &mut Misses,
        number: u32,
        substance: Substance,
        now: Now,
        witness: &mut dyn Witness,
    ) -> usize {
        let block = self.limiter.block.filter(|_| substance == Substance::Nothing);
        let wants_answers = witness.wants_answers();
        let ask = misses.asks.get(number);
        let (took, near_misses) = (ask.sent.elapsed(), ask.near_misses);
        let (mut place, mut answered, mut punts) = (None, 0, 0);
        let (mut turn, _, _) = self.turn(now, false);
        while let Some(next) = misses.asks.next_waiter(number, place) {
            place = Some(next);
            if let Some(block) = &block {
                misses.note_fruitless(number, next, block, now);
            }
            let waiter = misses.asks.waiter(next);
            turn.count_end(waiter);
            let sender = waiter.back.sender();
            let client =
                Client { address: sender.address, port: sender.port, transport: Transport::Udp };
            let room = misses.outbox.room();
            let back = &waiter.back;
            match turn.answer_pending(&waiter.query, &client, waiter.facts, room) {
                Some(Decision::Reply(size)) => {
                    let reply = &room[..size];
                    turn.tally.add_reply(&waiter.query, reply);
                    turn.count_query(&waiter.query, &client);
                    turn.count_cookie(waiter.facts);
                    if wants_answers {
                        witness.answered_pending(back.socket, took, &waiter.query, reply, &sender);
                    }
                    misses.outbox.queue(size, back);
                    answered += 1;
                }
                Some(_) => turn.count_query(&waiter.query, &client), // the limits let nothing out
                None => {
                    let (query, source) = (&waiter.query, back.source());
                    witness.handed_up_pending(back.socket, took, query, &sender, source);
                    punts += 1;
                }
            }
        }
        turn.tally.add_resolved(answered, took);
        turn.tally.add(Counter::RecursionSecure, if misses.is_secure() { answered } else { 0 });
        turn.tally.add(Counter::UpstreamNearMisses, near_misses as usize);
        self.places.write_latency(took, answered, self.numbers);
        misses.asks.release(number);
        punts
    }

    /// Give up question *number*.
    fn hand_up(
        &mut self,
        misses: &mut Misses,
        number: u32,
        why: Counter,
        now: Now,
        witness: &mut dyn Witness,
    ) -> usize {
        self.tally.add(why, 1);
        misses.give_up(number, now.s);
        self.hand_up_waiters(misses, number, now, witness)
    }

    fn hand_up_waiters(
        &mut self,
        misses: &mut Misses,
        number: u32,
        now: Now,
        witness: &mut dyn Witness,
    ) -> usize {
        let ask = misses.asks.get(number);
        let (took, near_misses) = (ask.sent.elapsed(), ask.near_misses);
        self.tally.add(Counter::UpstreamNearMisses, near_misses as usize);
        let (mut place, mut punts) = (None, 0);
        let (mut turn, _, _) = self.turn(now, false);
        while let Some(next) = misses.asks.next_waiter(number, place) {
            place = Some(next);
            let waiter = misses.asks.waiter(next);
            turn.count_end(waiter);
            let back = &waiter.back;
            let (query, source) = (&waiter.query, back.source());
            witness.handed_up_pending(back.socket, took, query, &back.sender(), source);
            punts += 1;
        }
        misses.asks.release(number);
        punts
    }
}

/// Whether *name* is in a zone of the newest revision; true too when that can't be read, for then it
/// is Python's to say.
fn has_zone_of(store: &mut Store, name: &[u8]) -> bool {
    let is_idle = store.snapshot().is_none();
    if is_idle && store.renew().is_err() {
        return true;
    }
    let mut owner = Owner::default();
    let is_name = owner.set(name);
    let depth = owner.depth();
    let is_outside = store
        .snapshot()
        .is_some_and(|view| matches!(view.enclosing_zone(&mut owner, depth), Ok(None)));
    if is_idle {
        store.reset();
    }
    !(is_name && is_outside)
}
