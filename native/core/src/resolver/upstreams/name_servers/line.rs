//! The delay that all servers have in common (`dns_node.resolver.upstreams.line`).

use std::cell::Cell;

const SAMPLES: usize = 8;
const SLOW_S: f64 = 0.25;

/// The way to the servers with public addresses, or to those with private ones.
#[derive(Debug, Default)]
pub struct Line {
    recent_s: Cell<[f64; SAMPLES]>,
    /// The shortest of the last round trips if all of them were slow, and otherwise 0.
    pub delay_s: Cell<f64>,
}

impl Line {
    /// Record the round trip to any server.
    pub fn note_reply(&self, rtt_s: f64) {
        let mut recent_s = self.recent_s.get();
        recent_s.copy_within(1.., 0);
        recent_s[SAMPLES - 1] = if rtt_s >= SLOW_S { rtt_s } else { 0.0 };
        self.recent_s.set(recent_s);
        self.delay_s.set(recent_s.into_iter().fold(f64::INFINITY, f64::min));
    }

    /// Replace all samples with *rtt_s*, a round trip that only the line can have delayed.
    pub fn reset(&self, rtt_s: f64) {
        (0..SAMPLES).for_each(|_| self.note_reply(rtt_s));
    }
}
