//! The sockets and the timer of one resolution. They outlive its answer for as long as it has
//! queries in the background.

use std::rc::Rc;
use std::time::{Duration, Instant};

use crate::clock;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::upstreams::datagrams::Datagrams;

/// The queries of one resolution.
pub(super) struct Outstanding {
    pub state: Rc<ResolutionState>,
    /// The number of each query that was sent, with its ID in `Datagrams`.
    pub flights: Vec<(usize, u64)>,
    /// The time at which the resolution needs attention even without a reply.
    pub timer: Option<Instant>,
    /// The same moment as Unix time and by the monotonic clock.
    clocks: (f64, Instant),
    pub began: Instant,
}

impl Outstanding {
    pub fn new(state: Rc<ResolutionState>) -> Self {
        let began = clock::now();
        Outstanding {
            clocks: (state.began_s, began),
            state,
            flights: Vec::new(),
            timer: None,
            began,
        }
    }

    /// Record the Unix time with which the resolution has just run. Timers count from there, so that
    /// a step of the clock does not delay them.
    pub fn set_time(&mut self, now_s: f64) {
        self.clocks = (now_s, clock::now());
    }

    /// Return the current time as the resolution counts it.
    pub fn now_s(&self) -> f64 {
        self.clocks.0 + clock::elapsed(self.clocks.1).as_secs_f64()
    }

    /// Return the moment at which `now_s` has passed *time_s*.
    pub fn instant_of(&self, time_s: f64) -> Instant {
        let delay = Duration::try_from_secs_f64(time_s - self.clocks.0).unwrap_or_default();
        self.clocks.1 + delay + Duration::from_micros(10)
    }

    /// Stop waiting for the query *number* of the task *id*.
    pub fn forget(&self, id: u64, number: usize, datagrams: &mut Datagrams) {
        if let Some(&(_, flight)) = self.flights.iter().rfind(|(other, _)| *other == number) {
            datagrams.forget(flight, id, number);
        }
    }
}
