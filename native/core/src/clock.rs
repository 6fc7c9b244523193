//! The time of a turn, which is read once, and the clock of the resolver's time-outs.

use std::os::fd::RawFd;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

/// When a turn is: Unix time, and microseconds of the clock that all workers share.
#[derive(Clone, Copy, Debug)]
pub struct Now {
    /// Unix time.
    pub s: f64,
    /// The clock of the limits.
    pub us: u64,
}

/// A clock that replaces the kernel's, as in a simulation.
pub trait Clock: Send + Sync {
    /// Return the time, which never goes back.
    fn now(&self) -> Instant;
    /// Add one to the eventfd *descriptor* after *delay*.
    fn tick_after(&self, delay: Duration, descriptor: RawFd);
}

/// The clock of this process, unless it uses the kernel's. Set it before a resolver is made.
pub static REPLACEMENT: OnceLock<Box<dyn Clock>> = OnceLock::new();

/// Like `Instant::now`.
#[inline]
pub fn now() -> Instant {
    REPLACEMENT.get().map_or_else(Instant::now, |clock| clock.now())
}

/// Like `Instant::elapsed`.
#[inline]
pub fn elapsed(since: Instant) -> Duration {
    now().saturating_duration_since(since)
}
