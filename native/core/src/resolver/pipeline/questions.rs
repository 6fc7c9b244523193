//! Runs the resolutions of one worker, each only once for all clients that ask the same question
//! (`dns_node.resolver.pipeline.shared_questions`).

use std::collections::{HashMap, VecDeque};
use std::io;
use std::os::fd::RawFd;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use crate::cached_reply::Key;
use crate::counters::{Counter, Tally};
use crate::recursion::watch::{Watch, CLOCK};
use crate::resolver::fallback::Fallback;
use crate::resolver::iterator::resolution_state::Action;
use crate::resolver::pipeline::task::{Scope, Task, TaskKey, Waiter};
use crate::resolver::policy::check::Answered;
use crate::resolver::upstreams::datagrams::{Ask, Datagrams, Flight, Received};
use crate::transport::Transport;

/// Interval between checks for timeouts.
const TICK: Duration = Duration::from_millis(16);

/// The work that waits for Python.
#[derive(Default)]
pub struct ForPython {
    /// Queries to send over Python's connections, each with the ID of its task.
    pub asks: Vec<(u64, Rc<Ask>)>,
    /// The open sockets of the tasks in `fallbacks`, on which replies may still arrive.
    pub flights: Vec<Flight>,
    /// The tasks that fall back.
    pub fallbacks: Vec<(Task, Fallback)>,
}

/// The questions that the core is resolving.
pub struct Questions {
    /// The scopes, indexed by their number.
    pub scopes: Vec<Rc<Scope>>,
    /// The outstanding queries over UDP.
    pub datagrams: Datagrams,
    /// The work that waits for Python.
    pub for_python: ForPython,
    tasks: HashMap<u64, Task>,
    by_key: HashMap<TaskKey, u64>,
    /// The IDs of the tasks that are new, or have received a reply.
    ready: VecDeque<u64>,
    next_id: u64,
    watch: Watch,
}

impl Questions {
    /// Return an empty set of questions, without scopes.
    pub fn new() -> io::Result<Self> {
        let (scopes, datagrams, for_python, tasks, by_key, ready) = Default::default();
        let watch = Watch::new()?;
        Ok(Questions { scopes, datagrams, for_python, tasks, by_key, ready, next_id: 0, watch })
    }

    /// Return the descriptor that is readable when there is work.
    pub fn descriptor(&self) -> RawFd {
        self.watch.descriptor()
    }

    /// Replace the scopes. New clients do not join the questions that began under the old ones.
    pub fn configure(&mut self, scopes: Vec<Rc<Scope>>) {
        self.scopes = scopes;
        self.by_key.clear();
    }

    /// Return whether the resolver and the policy of *task* are still in force.
    pub fn is_current(&self, task: &Task) -> bool {
        let scope = self.scopes.get(usize::from(task.key.message_key().scope));
        scope.is_some_and(|scope| Rc::ptr_eq(scope, &task.scope))
    }

    /// Let *waiter*, from the netblock *client*, wait for the answer to *key*. Return whether the
    /// question was already being resolved.
    pub fn wait(
        &mut self,
        key: TaskKey,
        scope: Rc<Scope>,
        client: &[u8],
        waiter: Waiter,
        now_s: f64,
    ) -> bool {
        if let Some(task) = self.by_key.get(&key).and_then(|id| self.tasks.get_mut(id)) {
            task.waiters.push(waiter);
            return true;
        }
        let mut task = Task::new(key.clone(), scope, Some(client), now_s);
        task.waiters.push(waiter);
        let id = self.open(task);
        self.by_key.insert(key, id);
        false
    }

    /// Prefetch the reply under *key*, unless *tasks_max* questions are being resolved; return
    /// whether it was started. No client joins a prefetch, which would give it no stale answer.
    pub fn refresh(&mut self, key: &Key<'_>, tasks_max: usize, now_s: f64) -> bool {
        let scope =
            self.scopes.get(usize::from(key.scope)).filter(|_| self.tasks.len() < tasks_max);
        let Some(scope) = scope.cloned() else { return false };
        self.open(Task::new(TaskKey::new(key), scope, None, now_s));
        self.schedule();
        true
    }

    fn open(&mut self, task: Task) -> u64 {
        self.next_id += 1;
        self.tasks.insert(self.next_id, task);
        self.ready.push_back(self.next_id);
        self.next_id
    }

    fn close(&mut self, id: u64) -> Option<Task> {
        let task = self.tasks.remove(&id)?;
        if self.by_key.get(&task.key) == Some(&id) {
            self.by_key.remove(&task.key);
        }
        Some(task)
    }

    /// Return whether a task can continue without waiting.
    pub fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// Return whether Python has to take `for_python`.
    pub fn needs_python(&self) -> bool {
        !self.for_python.asks.is_empty() || !self.for_python.fallbacks.is_empty()
    }

    /// Make `descriptor` readable now if work is left, and later for the timeouts.
    pub fn schedule(&mut self) {
        self.watch.set_alert(self.has_ready() || self.needs_python());
        if !self.tasks.is_empty() {
            self.watch.wind_up(Some(TICK));
        }
    }

    /// Continue the next task that is ready; return it with its answer if it has finished.
    /// *is_ours* returns whether a name is in one of our own zones.
    pub fn run_next(
        &mut self,
        now_s: f64,
        is_ours: &mut dyn FnMut(&[u8]) -> bool,
        tally: &mut Tally,
    ) -> Option<(Task, Answered)> {
        let id = self.ready.pop_front()?;
        let result = self.tasks.get_mut(&id)?.resolution.advance(now_s, is_ours);
        match (result, self.execute(id, tally)) {
            (Poll::Ready(Ok(answered)), _) => return Some((self.close(id)?, answered)),
            (Poll::Ready(Err(reason)), _) => self.fall_back(id, reason),
            (Poll::Pending, false) => self.fall_back(id, Fallback::Server),
            (Poll::Pending, true) => (),
        }
        None
    }

    /// Carry out the actions of the task *id*; return whether all its queries could be sent.
    fn execute(&mut self, id: u64, tally: &mut Tally) -> bool {
        let Some(task) = self.tasks.get_mut(&id) else { return false };
        let mut is_sent = true;
        for action in task.resolution.state.actions.take() {
            let ask = match action {
                Action::Ask(ask) => ask,
                Action::Forget(number) => {
                    let flights = task.flights.iter().filter(|(other, _)| *other == number);
                    flights.for_each(|&(_, flight)| self.datagrams.forget(flight, id));
                    continue;
                }
            };
            tally.add(Counter::UpstreamQueries, 1);
            tally.add(Counter::UpstreamStreams, usize::from(ask.transport != Transport::Udp));
            let Some(address) = ask.server.address().filter(|_| ask.transport == Transport::Udp)
            else {
                self.for_python.asks.push((id, ask));
                continue;
            };
            match self.datagrams.send(&ask, address, id, &task.scope.resolver.rng, &self.watch) {
                Some(flight) => task.flights.push((ask.number, flight)),
                None => is_sent = false,
            }
        }
        is_sent
    }

    /// Pass the reply to the query *number* to the task *id*, if it still waits for it.
    pub fn feed(&mut self, id: u64, number: usize, octets: Vec<u8>, rtt_s: f64) {
        if self.tasks.get(&id).is_some_and(|task| task.resolution.state.feed(number, octets, rtt_s))
        {
            self.ready.push_back(id);
        }
    }

    /// Fall back if the task *id* still waits for its query *number*, which has failed.
    pub fn fail(&mut self, id: u64, number: usize) {
        let waits = |task: &Task| task.resolution.state.exchanges.borrow()[number].is_outstanding;
        if self.tasks.get(&id).is_some_and(waits) {
            self.fall_back(id, Fallback::Server);
        }
    }

    /// Read the replies that have arrived, and fall back for tasks that are overdue or older than
    /// *age_max*.
    pub fn receive(&mut self, now_s: f64, age_max: Duration) {
        let mut has_ticked = false;
        for event in 0..self.watch.look() {
            let token = self.watch.token(event);
            has_ticked |= token == CLOCK;
            match self.datagrams.receive(token) {
                Some((flight, Received::Reply(octets))) => {
                    let rtt_s = (now_s - flight.ask.sent_s).max(0.0);
                    for (id, number) in flight.waiting {
                        self.feed(id, number, octets.clone(), rtt_s);
                    }
                }
                Some((flight, Received::NearMiss)) => self.hand_over(flight, Fallback::Response),
                Some((flight, Received::Failure)) => {
                    flight.waiting.iter().for_each(|&(id, _)| self.fall_back(id, Fallback::Server));
                }
                None => (),
            }
        }
        if has_ticked {
            self.watch.hear_clock();
            self.expire(age_max);
        }
    }

    /// Fall back for the tasks that are overdue, or at least as old as *age_max*.
    pub fn expire(&mut self, age_max: Duration) {
        let is_overdue = |task: &Task| {
            let (age, state) = (task.began.elapsed(), &task.resolution.state);
            age >= age_max || state.is_overdue(state.began_s + age.as_secs_f64())
        };
        let overdue = self.tasks.iter().filter(|(_, task)| is_overdue(task));
        for id in overdue.map(|(&id, _)| id).collect::<Vec<_>>() {
            self.fall_back(id, Fallback::Timeout);
        }
        if self.tasks.is_empty() {
            self.watch.wind_up(None);
        }
    }

    /// Leave the task *id* to Python, with its open sockets.
    fn fall_back(&mut self, id: u64, reason: Fallback) {
        let Some(task) = self.close(id) else { return };
        for &(_, flight) in &task.flights {
            if let Some(flight) = self.datagrams.take(flight) {
                self.hand_over(flight, reason);
            }
        }
        self.for_python.fallbacks.push((task, reason));
    }

    /// Leave *flight* to Python, with all tasks that wait for it.
    fn hand_over(&mut self, flight: Flight, reason: Fallback) {
        self.watch.remove(&flight.socket);
        flight.waiting.iter().for_each(|&(id, _)| self.fall_back(id, reason));
        self.for_python.flights.push(flight);
    }
}
