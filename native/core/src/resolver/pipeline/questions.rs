//! Runs the resolutions of one worker, each only once for all clients that ask the same question
//! (`dns_node.resolver.pipeline.shared_questions`).

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::rc::Rc;
use std::task::Poll;
use std::time::{Duration, Instant};

use crate::cached_reply::Key;
use crate::clock;
use crate::counters::{Counter, Tally};
use crate::recursion::watch::{Watch, CLOCK};
use crate::resolver::fallback::Fallback;
use crate::resolver::iterator::resolution_state::Action;
use crate::resolver::pipeline::outstanding::Outstanding;
use crate::resolver::pipeline::task::{Scope, Task, TaskKey, Waiter};
use crate::resolver::policy::check::Answered;
use crate::resolver::upstreams::datagrams::{ById, Datagrams, Flight, Received, Relayed, Waiting};
use crate::transport::Transport;

/// Interval between checks whether the workers whose queries were joined have died.
const CLAIMS_CHECK: Duration = Duration::from_millis(100);
/// The token of the socket with which other workers announce replies. No query has this ID.
const OTHER_WORKERS: u64 = 0;

/// The work that waits for Python.
#[derive(Default)]
pub struct ForPython {
    /// The outstanding queries of the tasks in `fallbacks`. Their replies may still arrive.
    pub flights: Vec<Flight>,
    /// The tasks that fall back.
    pub fallbacks: Vec<(Task, Fallback)>,
}

/// The questions that the core is resolving.
pub struct Questions {
    /// The scopes, indexed by their number.
    pub scopes: Vec<Rc<Scope>>,
    /// The outstanding queries.
    pub datagrams: Datagrams,
    /// The work that waits for Python.
    pub for_python: ForPython,
    tasks: ById<Task>,
    by_key: HashMap<TaskKey, u64>,
    /// The IDs of the tasks that are new, or have received a reply.
    ready: VecDeque<u64>,
    /// The queries of the tasks that have sent any, including finished tasks.
    outstanding: ById<Outstanding>,
    timers: BTreeSet<(Instant, u64)>,
    /// The age at which a task falls back.
    age_max: Duration,
    next_id: u64,
    watch: Watch,
}

impl Questions {
    /// Return an empty set of questions, without scopes.
    pub fn new() -> io::Result<Self> {
        let (scopes, datagrams, for_python, tasks, by_key, ready) = Default::default();
        let (outstanding, timers, age_max) = Default::default();
        let watch = Watch::new()?;
        Ok(Questions {
            scopes,
            datagrams,
            for_python,
            tasks,
            by_key,
            ready,
            outstanding,
            timers,
            age_max,
            next_id: 0,
            watch,
        })
    }

    /// Return the descriptor that is readable when there is work.
    pub fn descriptor(&self) -> RawFd {
        self.watch.descriptor()
    }

    /// Replace the scopes. New clients do not join the questions that began under the old ones.
    pub fn configure(&mut self, scopes: Vec<Rc<Scope>>) {
        if self.datagrams.shared.is_none() {
            let shared = scopes.first().and_then(|scope| scope.resolver.shared_queries.clone());
            self.datagrams.shared = shared
                .filter(|shared| self.watch.add(shared.socket.as_raw_fd(), OTHER_WORKERS).is_ok());
        }
        self.scopes = scopes;
        self.by_key.clear();
    }

    /// Return whether the resolver, the policy and the cached data of *task* are still in force.
    pub fn is_current(&self, task: &Task) -> bool {
        let scope = self.scopes.get(usize::from(task.key.message_key().scope));
        scope.is_some_and(|scope| Rc::ptr_eq(scope, &task.scope))
            && task.resolution.state.is_current()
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
        let running = self.by_key.get(&key).and_then(|id| self.tasks.get_mut(id));
        if let Some(task) = running.filter(|task| task.resolution.state.is_current()) {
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

    /// Return whether Python has to take `for_python`, or relay queries.
    pub fn needs_python(&self) -> bool {
        let ForPython { flights, fallbacks } = &self.for_python;
        self.needs_relay() || !flights.is_empty() || !fallbacks.is_empty()
    }

    /// Return whether Python has to relay queries.
    pub fn needs_relay(&self) -> bool {
        !self.datagrams.to_relay.is_empty()
    }

    /// Make `descriptor` readable now if work is left, and later for the timeouts.
    pub fn schedule(&mut self) {
        self.watch.set_alert(self.has_ready() || self.needs_python());
        if let Some(&(due, _)) = self.timers.first() {
            self.watch.wind_up(due);
        }
        if self.datagrams.waits_for_others() {
            self.watch.wind_up(clock::now() + CLAIMS_CHECK);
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
        match (result, self.execute(id, now_s, tally)) {
            (Poll::Ready(Ok(answered)), _) => {
                let task = self.close(id)?;
                self.set_timer(id);
                return Some((task, answered));
            }
            (Poll::Ready(Err(reason)), _) => self.fall_back(id, reason),
            (Poll::Pending, false) => self.fall_back(id, Fallback::Server),
            (Poll::Pending, true) => self.set_timer(id),
        }
        None
    }

    /// Carry out the actions of the task *id*; return whether all its queries could be sent.
    fn execute(&mut self, id: u64, now_s: f64, tally: &mut Tally) -> bool {
        let Some(state) = self.tasks.get(&id).map(|task| task.resolution.state.clone()) else {
            return false;
        };
        let mut is_sent = true;
        for action in state.actions.take() {
            let queries =
                self.outstanding.entry(id).or_insert_with(|| Outstanding::new(state.clone()));
            queries.set_time(now_s);
            match action {
                Action::Forget(number) => queries.forget(id, number, &mut self.datagrams),
                Action::Ask(ask) => {
                    tally.add(Counter::UpstreamQueries, 1);
                    tally.add(
                        Counter::UpstreamStreams,
                        usize::from(ask.transport != Transport::Udp),
                    );
                    is_sent &= self.send(id, ask.number, now_s);
                }
            }
        }
        is_sent
    }

    /// Send the query *number* of the task *id*; return whether that was possible.
    fn send(&mut self, id: u64, number: usize, now_s: f64) -> bool {
        let Some(Outstanding { state, flights, .. }) = self.outstanding.get_mut(&id) else {
            return false;
        };
        let ask = &state.exchanges.borrow()[number].ask;
        let flight = self.datagrams.send(ask, id, now_s, &state.resolver.rng, &self.watch);
        flights.extend(flight.map(|flight| (number, flight)));
        flight.is_some()
    }

    /// Set the timer of the task *id* anew. Drop the queries of a finished task once all have ended.
    fn set_timer(&mut self, id: u64) {
        let Some(queries) = self.outstanding.get_mut(&id) else { return };
        if let Some(due) = queries.timer {
            self.timers.remove(&(due, id));
        }
        let state = &queries.state;
        let timeout = state.next_timeout().map(|(_, until_s)| queries.instant_of(until_s));
        let step = self.tasks.contains_key(&id).then(|| {
            queries
                .instant_of(state.hedge_s().min(state.deadline_s()))
                .min(queries.began + self.age_max)
        });
        queries.timer = timeout.into_iter().chain(step).min();
        if let Some(due) = queries.timer {
            self.timers.insert((due, id));
        } else {
            self.outstanding.remove(&id);
        }
    }

    /// Pass the reply to the query *number* to the task *id*, if the query is still outstanding.
    fn feed(&mut self, id: u64, number: usize, octets: Vec<u8>, rtt_s: f64) {
        let Some(queries) = self.outstanding.get(&id) else { return };
        if queries.state.feed(number, octets, rtt_s, queries.now_s()) {
            self.ready.push_back(id);
        } else {
            self.set_timer(id);
        }
    }

    /// End the failed query *number* of the task *id*. The task falls back if it waits for it.
    fn fail(&mut self, id: u64, number: usize) {
        self.end_query(id, number, true, Fallback::Server);
    }

    fn end_query(&mut self, id: u64, number: usize, is_fault: bool, reason: Fallback) {
        let Some(queries) = self.outstanding.get(&id) else { return };
        if queries.state.fail_in_background(number, is_fault, queries.now_s()) {
            self.set_timer(id);
        } else {
            self.fall_back(id, reason);
        }
    }

    /// Take the *relayed* replies or, without any, read the sockets and run the timers. Tasks older
    /// than *age_max* fall back. Return the number of background queries that have timed out.
    pub fn receive(&mut self, relayed: Vec<Relayed>, now_s: f64, age_max: Duration) -> usize {
        self.age_max = age_max;
        let events = if relayed.is_empty() { self.watch.look() } else { 0 };
        for reply in relayed {
            if let Some((waiting, received)) = self.datagrams.receive_relayed(reply) {
                self.deliver(waiting, received, now_s);
            }
        }
        let (mut has_ticked, mut is_woken) = (false, false);
        for event in 0..events {
            let token = self.watch.token(event);
            has_ticked |= token == CLOCK;
            is_woken |= token == OTHER_WORKERS;
            if let Some((waiting, received)) = self.datagrams.receive(token) {
                self.deliver(waiting, received, now_s);
            }
        }
        if let Some(shared) = self.datagrams.shared.as_ref().filter(|_| is_woken) {
            let _ = shared.socket.recv(&mut []);
        }
        if has_ticked || is_woken {
            for (waiting, received) in self.datagrams.receive_from_others(now_s) {
                self.deliver(waiting, received, now_s);
            }
        }
        let mut timeouts = 0;
        if has_ticked {
            self.watch.hear_clock();
            let due: Vec<_> = self.timers.range(..(clock::now(), 0)).map(|&(_, id)| id).collect();
            due.into_iter().for_each(|id| self.on_timer(id, &mut timeouts));
        }
        timeouts
    }

    fn deliver(&mut self, waiting: Waiting, received: Received, now_s: f64) {
        if let Received::NearMiss(flight) = received {
            return self.hand_over(waiting, flight, Fallback::Response);
        }
        for (id, number) in waiting {
            match &received {
                Received::Reply(octets, rtt_s) => self.feed(id, number, octets.clone(), *rtt_s),
                Received::Abandoned if self.send(id, number, now_s) => (),
                Received::Abandoned => self.end_query(id, number, false, Fallback::Server),
                _ => self.fail(id, number),
            }
        }
    }

    /// Handle a timeout or a due hedge of the task *id*.
    fn on_timer(&mut self, id: u64, timeouts: &mut usize) {
        let Some(queries) = self.outstanding.get(&id) else { return };
        let (state, now_s) = (&queries.state, queries.now_s());
        while let Some((number, _)) = state.next_timeout().filter(|&(_, until_s)| until_s <= now_s)
        {
            if !state.fail_in_background(number, true, now_s) {
                return self.fall_back(id, Fallback::Timeout);
            }
            queries.forget(id, number, &mut self.datagrams);
            *timeouts += 1;
        }
        let is_late = now_s >= state.deadline_s() || clock::elapsed(queries.began) >= self.age_max;
        if is_late && self.tasks.contains_key(&id) {
            self.fall_back(id, Fallback::Timeout);
        } else if state.wake(now_s) {
            self.ready.push_back(id);
        } else {
            self.set_timer(id);
        }
    }

    /// Leave all tasks to Python.
    pub fn fall_back_all(&mut self) {
        for id in self.tasks.keys().copied().collect::<Vec<_>>() {
            self.fall_back(id, Fallback::Timeout);
        }
    }

    /// Leave the task *id* to Python, with its outstanding queries.
    fn fall_back(&mut self, id: u64, reason: Fallback) {
        let task = self.close(id);
        if let Some(queries) = self.outstanding.remove(&id) {
            if let Some(due) = queries.timer {
                self.timers.remove(&(due, id));
            }
            for (number, flight) in queries.flights {
                match self.datagrams.take(flight) {
                    Some((waiting, flight)) => self.hand_over(waiting, flight, reason),
                    None => self.datagrams.forget(flight, id, number),
                }
            }
        }
        self.for_python.fallbacks.extend(task.map(|task| (task, reason)));
    }

    /// Leave *flight* to Python, with all tasks that are *waiting* for it.
    fn hand_over(&mut self, waiting: Waiting, flight: Flight, reason: Fallback) {
        if let Some(socket) = &flight.socket {
            self.watch.remove(socket);
        }
        waiting.into_iter().for_each(|(id, number)| self.end_query(id, number, false, reason));
        self.for_python.flights.push(flight);
    }
}
