//! The class `Pipeline`: the questions that a core resolves without Python.

use std::os::fd::{IntoRawFd, RawFd};
use std::rc::Rc;

use dns_node_core::clock::{self, Now};
use dns_node_core::resolver::fallback::Fallback;
use dns_node_core::resolver::iterator::resolution_state::{Purpose, ResolutionState};
use dns_node_core::resolver::pipeline::questions::Questions;
use dns_node_core::resolver::pipeline::task::{ReplyPath, Scope, Task};
use dns_node_core::serve::Server;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};
use pyo3::IntoPyObjectExt;

use crate::core::Core;
use crate::parts::{native_key, KeyParts};
use crate::resolver::iterator::{ask_to_python, handover_to_python, Resolver};
use crate::resolver::policy::Policy;
use crate::resolver::values::Object;
use crate::told::Told;

/// The answers that Python has to log, the replies that it has to send, and its other work.
type Resumed<'py> = (Option<Bound<'py, PyList>>, Option<Bound<'py, PyList>>, Option<Object<'py>>);

/// The questions that one core resolves.
#[pyclass(unsendable)]
pub struct Pipeline {
    core: Py<Core>,
}

#[pymethods]
impl Pipeline {
    #[new]
    fn new(py: Python<'_>, core: Py<Core>) -> PyResult<Self> {
        core.borrow_mut(py).server.questions = Some(Box::new(Questions::new()?));
        Ok(Pipeline { core })
    }

    /// Set the resolver and the policy of each scope, in the order of their numbers.
    fn configure(&self, py: Python<'_>, scopes: Vec<(PyRef<'_, Resolver>, PyRef<'_, Policy>)>) {
        let scopes = scopes.iter().map(|(resolver, policy)| {
            Rc::new(Scope { resolver: resolver.inner.clone(), policy: policy.inner.clone() })
        });
        self.with(py, |questions| questions.configure(scopes.collect()));
    }

    /// Add the next scope, with *resolver* and *policy*. The other scopes stay in force.
    fn add_scope(&self, py: Python<'_>, resolver: PyRef<'_, Resolver>, policy: PyRef<'_, Policy>) {
        let scope = Scope { resolver: resolver.inner.clone(), policy: policy.inner.clone() };
        self.with(py, |questions| questions.scopes.push(Rc::new(scope)));
    }

    /// Return the descriptor that is readable when `resume` has work; -1 after `stop`.
    fn fileno(&self, py: Python<'_>) -> RawFd {
        self.with(py, |questions| questions.descriptor()).unwrap_or(-1)
    }

    /// Return the numbers of outstanding queries, and of queries that joined an identical one.
    fn upstream_counts(&self, py: Python<'_>) -> (usize, u64) {
        self.with(py, |Questions { datagrams, .. }| (datagrams.in_flight(), datagrams.joined))
            .unwrap_or_default()
    }

    /// Prefetch the reply under *key*, unless *tasks_max* questions are being resolved.
    fn refresh(&self, py: Python<'_>, key: KeyParts<'_>, tasks_max: usize, now_s: f64) -> bool {
        self.with(py, |questions| questions.refresh(&native_key(&key), tasks_max, now_s))
            == Some(true)
    }

    /// Read replies or take the *relayed* ones, and continue their questions.
    fn resume<'py>(
        &self,
        py: Python<'py>,
        relayed: Vec<(u64, Option<Bound<'py, PyBytes>>)>,
        now_s: f64,
        now_us: u64,
        wants_answers: bool,
    ) -> PyResult<Resumed<'py>> {
        let core = &mut *self.core.borrow_mut(py);
        let mut told = Told::new(py, wants_answers).logging_to(&mut core.lines, now_s);
        let relayed = relayed
            .into_iter()
            .map(|(id, reply)| (id, reply.map(|reply| reply.as_bytes().to_vec())));
        core.server.resume(relayed.collect(), Now { s: now_s, us: now_us }, &mut told);
        let work = take_work(py, &mut core.server, now_s)?;
        told.error.map_or(Ok((told.resolved, told.replies, work)), Err)
    }

    /// Resolve no more questions; those in progress fall back.
    fn stop<'py>(&self, py: Python<'py>, now_s: f64) -> PyResult<Option<Object<'py>>> {
        self.with(py, |questions| {
            questions.configure(Vec::new());
            questions.fall_back_all();
        });
        let server = &mut self.core.borrow_mut(py).server;
        let work = take_work(py, server, now_s);
        server.questions = None;
        work
    }
}

impl Pipeline {
    fn with<T>(&self, py: Python<'_>, work: impl FnOnce(&mut Questions) -> T) -> Option<T> {
        self.core.borrow_mut(py).server.questions.as_deref_mut().map(work)
    }
}

/// Take the work that waits for Python, as `dns_node._native.Work`; None if there is none.
fn take_work<'py>(
    py: Python<'py>,
    server: &mut Server,
    now_s: f64,
) -> PyResult<Option<Object<'py>>> {
    let Some(questions) = &mut server.questions else { return Ok(None) };
    let has_work = questions.needs_python();
    let to_relay = std::mem::take(&mut questions.datagrams.to_relay);
    let work = server.take_for_python();
    if !has_work {
        return Ok(None);
    }
    let (mut asks, mut flights, mut fallbacks) = (Vec::new(), Vec::new(), Vec::new());
    for (id, ask) in to_relay {
        asks.push((id, ask.map(|ask| ask_to_python(py, &ask, now_s)).transpose()?));
    }
    for (task, reason) in work.fallbacks {
        let is_current = server.questions.as_ref().is_some_and(|all| all.is_current(&task));
        fallbacks.push(fallback_to_python(py, &task, is_current, reason, now_s)?);
    }
    for flight in work.flights {
        let (ask, client) = (ask_to_python(py, &flight.ask, now_s)?, flight.ask.client.clone());
        let age_s = clock::elapsed(flight.sent).as_secs_f64();
        let descriptor = flight.socket.map(IntoRawFd::into_raw_fd);
        flights.push((flight.id, ask, client, age_s, descriptor, flight.near_misses));
    }
    (asks, flights, fallbacks).into_bound_py_any(py).map(Some)
}

fn fallback_to_python<'py>(
    py: Python<'py>,
    task: &Task,
    is_current: bool,
    reason: Fallback,
    now_s: f64,
) -> PyResult<Object<'py>> {
    let key = task.key.message_key();
    let key = (key.qname, key.qtype, key.qclass, key.is_do, key.is_cd, key.scope);
    // After new settings, a client may belong to another view. It must not take along what the
    // servers of its old view have said, so its question starts afresh.
    let fresh =
        ResolutionState::new(task.scope.resolver.clone(), now_s, &[], false, Purpose::Client);
    let state = if is_current { &task.resolution.state } else { &fresh };
    let handover = handover_to_python(py, state, reason.label(), now_s)?;
    let (mut waiters, mut tickets) = (Vec::new(), Vec::new());
    for waiter in &task.waiters {
        let (query, waited_s) = (&waiter.query[..], clock::elapsed(waiter.since).as_secs_f64());
        match &waiter.back {
            ReplyPath::Datagram(back) => {
                let datagram = Told::new(py, false).punt(query, &back.sender(), back.source())?;
                waiters.push((back.socket, waited_s, datagram));
            }
            ReplyPath::Stream(ticket) => tickets.push((ticket, waited_s, query)),
        }
    }
    (key, handover, waiters, tickets).into_bound_py_any(py)
}

/// Add the classes of this file to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<Pipeline>()
}
