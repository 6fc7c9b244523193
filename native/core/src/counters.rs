//! The counters of the worker's shared block, and the tally of one batch.
//!
//! `dns_node.diagnostics.metrics` says what each counts and where it stands; both sides meet by name.  A batch
//! is counted in memory of its own, and written to the block once.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub use crate::counter_table::{Counter, LATENCY_BOUNDS_US, NAMES, STAGE_BOUNDS_US};
use crate::transport::Transport;

const COUNT: usize = NAMES.len();

/// The number of the latency histogram's buckets.
pub const BUCKETS: usize = LATENCY_BOUNDS_US.len() + 1;

/// The counters that an answer changes, each with its share for uncounted clients.
const SHARES: [(Counter, Counter); 15] = [
    (Counter::Noerror, Counter::UncountedNoerror),
    (Counter::Nxdomain, Counter::UncountedNxdomain),
    (Counter::Servfail, Counter::UncountedServfail),
    (Counter::Refused, Counter::UncountedRefused),
    (Counter::Formerr, Counter::UncountedFormerr),
    (Counter::Notimp, Counter::UncountedNotimp),
    (Counter::Badcookie, Counter::UncountedBadcookie),
    (Counter::OtherRcodes, Counter::UncountedOtherRcodes),
    (Counter::MessageCacheHits, Counter::UncountedMessageCacheHits),
    (Counter::MessageCacheMisses, Counter::UncountedMessageCacheMisses),
    (Counter::RecursionQuestions, Counter::UncountedRecursionQuestions),
    (Counter::RecursionBlocked, Counter::UncountedRecursionBlocked),
    (Counter::BlockedNoerror, Counter::UncountedBlockedNoerror),
    (Counter::BlockedRefused, Counter::UncountedBlockedRefused),
    (Counter::BlockedOther, Counter::UncountedBlockedOther),
];

/// Return the counter of the queries that uncounted clients send over *transport*.
pub fn uncounted_queries(transport: Transport) -> Counter {
    match transport {
        Transport::Udp => Counter::UncountedQueriesUdp,
        _ => Counter::UncountedQueriesTcp,
    }
}

/// The counts of one batch.
#[derive(Clone, Debug)]
pub struct Tally {
    numbers: [u64; COUNT],
}

impl Default for Tally {
    fn default() -> Self {
        Tally { numbers: [0; COUNT] }
    }
}

impl Tally {
    /// Count *number* more of *counter*.
    #[inline]
    pub fn add(&mut self, counter: Counter, number: usize) {
        self.numbers[counter as usize] += number as u64;
    }

    /// Count *number* that went through a stage in *took* each.  *done* is the first of the stage's
    /// counters; the sum and the histogram are those behind it.
    pub fn add_stage(&mut self, done: Counter, number: usize, took: Duration) {
        let (number, took_us) = (number as u64, took.as_micros() as u64);
        let bucket = STAGE_BOUNDS_US.partition_point(|&bound_us| bound_us < took_us);
        let stage = &mut self.numbers[done as usize..][..3 + STAGE_BOUNDS_US.len()];
        stage[0] += number;
        stage[1] += took_us * number;
        stage[2 + bucket] += number;
    }

    /// Count *number* questions that were resolved in *took* each.
    pub fn add_resolved(&mut self, number: usize, took: Duration) {
        self.add_stage(Counter::StageResolverDone, number, took);
        for counter in
            [Counter::RecursionQuestions, Counter::RecursionAnswered, Counter::RecursionNative]
        {
            self.add(counter, number);
        }
    }

    /// Count *number* fewer of *counter*, which says how many there are.
    pub fn remove(&mut self, counter: Counter, number: usize) {
        let sum = &mut self.numbers[counter as usize];
        *sum = sum.wrapping_sub(number as u64);
    }

    /// Attribute all counts from now until `end_uncounted` to an uncounted client.
    ///
    /// Each share gets the difference of its counter between the two calls, so `add` needs no branch.
    #[cold]
    pub fn begin_uncounted(&mut self) {
        for (counter, share) in SHARES {
            self.remove(share, self.count_of(counter) as usize);
        }
    }

    /// End the period that `begin_uncounted` has begun.
    #[cold]
    pub fn end_uncounted(&mut self) {
        for (counter, share) in SHARES {
            self.numbers[share as usize] =
                self.count_of(share).wrapping_add(self.count_of(counter));
        }
    }

    /// How many of *counter* were counted.
    pub fn count_of(&self, counter: Counter) -> u64 {
        self.numbers[counter as usize]
    }

    /// Count the reply to *query* as `dns_node.transports.answering` does.
    #[inline]
    pub fn add_reply(&mut self, query: &[u8], reply: &[u8]) {
        if reply[10..12] != [0, 0] && query[10..12] != [0, 0] {
            self.add(Counter::EdnsQueries, 1);
        }
        let rcode = reply[3] & 15;
        self.add(
            match rcode {
                0 => Counter::Noerror,
                1 => Counter::Formerr,
                2 => Counter::Servfail,
                3 => Counter::Nxdomain,
                4 => Counter::Notimp,
                5 => Counter::Refused,
                7 => Counter::Badcookie, // the low four bits of 23
                _ => Counter::OtherRcodes,
            },
            1,
        );
        if reply[2] & 2 != 0 {
            self.add(Counter::Truncated, 1);
        } else if rcode == 0 && reply[6..8] == [0, 0] {
            self.add(Counter::Nodata, 1);
        }
        self.add(Counter::SentOctets, reply.len());
    }
}

/// Where the counters stand in a block.
#[derive(Clone, Debug)]
pub struct Places {
    counters: [usize; COUNT],
    first_bucket: usize,
    first_uncounted_bucket: usize,
}

impl Places {
    /// Find the counters among the *names* of a block, whose histogram begins with the name
    /// *first_bucket*; the error is a name that is missing.
    pub fn find(names: &[String], first_bucket: &str) -> Result<Places, String> {
        let place = |wanted: &str| {
            names.iter().position(|name| name == wanted).ok_or_else(|| wanted.to_string())
        };
        let mut counters = [0; COUNT];
        for (number, name) in NAMES.iter().enumerate() {
            counters[number] = place(name)?;
        }
        let first_uncounted_bucket = place(&format!("uncounted_{first_bucket}"))?;
        let first_bucket = place(first_bucket)?;
        if first_bucket.max(first_uncounted_bucket) + BUCKETS > names.len() {
            return Err("the buckets of the histogram".to_string());
        }
        Ok(Places { counters, first_bucket, first_uncounted_bucket })
    }

    /// The places of a block that nobody else reads.
    pub fn private() -> Places {
        let mut counters = [0; COUNT];
        for (number, place) in counters.iter_mut().enumerate() {
            *place = number;
        }
        Places { counters, first_bucket: COUNT, first_uncounted_bucket: COUNT + BUCKETS }
    }

    /// The size of the block that `private` is about.
    pub const PRIVATE_SIZE: usize = COUNT + 2 * BUCKETS;

    /// Write *tally* to *block*, which has a number for every name.
    pub fn write(&self, tally: &Tally, block: &[AtomicU64]) {
        for (&place, &number) in self.counters.iter().zip(&tally.numbers) {
            if number != 0 {
                add(&block[place], number);
            }
        }
    }

    /// Count *number* replies that took *latency* in the histogram of *block*. Of these,
    /// *uncounted* went to uncounted clients.
    pub fn write_latency(
        &self,
        latency: Duration,
        number: usize,
        uncounted: usize,
        block: &[AtomicU64],
    ) {
        let latency_us = latency.as_nanos().div_ceil(1000) as u64;
        let bucket = LATENCY_BOUNDS_US.partition_point(|&bound_us| bound_us < latency_us);
        add(&block[self.first_bucket + bucket], number as u64);
        add(&block[self.first_uncounted_bucket + bucket], uncounted.min(number) as u64);
        add(&block[self.counters[Counter::LatencySumUs as usize]], latency_us * number as u64);
    }
}

/// Add without a lock: a block has one writer.
#[inline]
fn add(cell: &AtomicU64, number: u64) {
    cell.store(cell.load(Ordering::Relaxed).wrapping_add(number), Ordering::Relaxed);
}
