//! The classes `Resolver` and `Resolution`: the core's iterator, with its I/O done by Python.

use std::collections::HashSet;
use std::net::SocketAddr;
use std::rc::Rc;
use std::task::Poll;

use dns_node_core::resolver::budget::{Allowance, Budget};
use dns_node_core::resolver::fallback::Fallback;
use dns_node_core::resolver::iterator::exchange::{Exchange, Role};
use dns_node_core::resolver::iterator::progress::Descent;
use dns_node_core::resolver::iterator::resolution_state::{Action, Purpose, ResolutionState};
use dns_node_core::resolver::iterator::{resolution, resolver};
use dns_node_core::resolver::question::{LookupResult, Name, Outcome, Question};
use dns_node_core::resolver::upstreams::datagrams::Ask;
use dns_node_core::resolver::upstreams::name_servers::CASE;
use dns_node_core::resolver::upstreams::random_numbers::Rng;
use pyo3::exceptions::PyRuntimeError;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::PyDict;

use crate::parts::networks;
use crate::resolver::cache::RRsetCache;
use crate::resolver::shared::SharedQueries;
use crate::resolver::upstreams::{delegations_of, name_servers_of, AddressTable};
use crate::resolver::validator::Validator;
use crate::resolver::values::{construct, from_json, Object, Value, QUESTION};

const HANDOVER: &str = "dns_node.resolver.iterator.handover";

/// The core's side of one resolver.
#[pyclass(unsendable)]
pub struct Resolver {
    pub inner: Rc<resolver::Resolver>,
}

#[pymethods]
impl Resolver {
    #[new]
    #[allow(clippy::too_many_arguments)]
    fn new(
        settings: &[u8],
        cache: &RRsetCache,
        name_servers: &Object<'_>,
        delegations: &Object<'_>,
        addresses: &AddressTable,
        validator: Option<&Validator>,
        hints: Vec<(Name, Object<'_>)>,
        local_name_servers: Vec<String>,
        is_own: Py<PyAny>,
        strategy_s: f64,
        rng_key: [u8; 16],
        shared_queries: Option<&SharedQueries>,
    ) -> PyResult<Self> {
        let is_own = move |address: SocketAddr| {
            let arguments = (address.ip().to_string(), address.port());
            Python::attach(|py| is_own.call1(py, arguments)?.is_truthy(py)).unwrap_or(true)
        };
        let hints =
            hints.into_iter().map(|(name, servers)| Ok((name, Value::from_python(&servers)?)));
        let inner = resolver::Resolver {
            settings: from_json(settings)?,
            cache: cache.inner.clone(),
            name_servers: name_servers_of(name_servers)?,
            delegations: delegations_of(delegations)?,
            addresses: addresses.0.clone(),
            validator: validator.map(|validator| validator.inner.clone()),
            hints: hints.collect::<PyResult<_>>()?,
            local_name_servers: networks(&local_name_servers)?,
            own_addresses: resolver::OwnAddresses::new(is_own),
            strategy_s,
            shared_queries: shared_queries.map(|queries| queries.0.clone()),
            rng: Rng::new(&rng_key),
            outstanding_max: Default::default(),
            paused_for: Default::default(),
            asked_by_python: Default::default(),
            incomplete_zones: Default::default(),
            answered: Default::default(),
        };
        Ok(Resolver { inner: Rc::new(inner) })
    }

    /// Set the limit on questions per zone, and the conditions under which only Python asks servers.
    fn configure(&self, outstanding_max: usize, has_shared_cache: bool, is_degraded: bool) {
        self.inner.outstanding_max.set(outstanding_max);
        let reason = is_degraded.then_some(Fallback::Server);
        self.inner.paused_for.set(reason.or(has_shared_cache.then_some(Fallback::SharedCache)));
    }

    /// Add *change* to the number of Python's resolutions that are asking servers about *question*.
    fn count_asking(&self, question: &Object<'_>, change: isize) -> PyResult<()> {
        let question = Question::from_python(question)?;
        let mut asked = self.inner.asked_by_python.borrow_mut();
        let number = asked.remove(&question).unwrap_or(0).saturating_add_signed(change);
        if number > 0 {
            asked.insert(question, number);
        }
        Ok(())
    }

    /// Return the latest questions that servers have answered since the last call, with their times.
    fn take_answered<'py>(&self, py: Python<'py>) -> PyResult<Vec<(Object<'py>, f64)>> {
        let answered = self.inner.answered.take();
        answered.iter().map(|(question, at_s)| Ok((question.to_python(py)?, *at_s))).collect()
    }

    /// Return and forget the zones of which another name server should be looked up.
    fn take_incomplete_zones(&self) -> HashSet<Name> {
        self.inner.incomplete_zones.take()
    }

    /// Return the resolution of *question*, for a client whose budget has already *spent* some work.
    #[allow(clippy::too_many_arguments)]
    fn resolve(
        &self,
        question: &Object<'_>,
        began_s: f64,
        spent: [usize; 7],
        client: &[u8],
        is_cd: bool,
        is_refresh: bool,
        is_prefetch: bool,
    ) -> PyResult<Resolution> {
        let question = Question::from_python(question)?;
        let purpose = match (is_prefetch, is_refresh) {
            (true, _) => Purpose::Prefetch,
            (false, true) => Purpose::Refresh,
            (false, false) => Purpose::Client,
        };
        let state = ResolutionState::new(self.inner.clone(), began_s, client, is_cd, purpose);
        for (allowance, spent) in allowances(&state.budget).into_iter().zip(spent) {
            allowance.spent.set(spent);
        }
        let inner = resolution::Resolution::new(state, async |state| state.resolve(question).await);
        Ok(Resolution { inner: Some(inner) })
    }
}

/// The resolution of one question. It must be ended with `close`.
#[pyclass(unsendable)]
pub struct Resolution {
    inner: Option<resolution::Resolution<Outcome>>,
}

#[pymethods]
impl Resolution {
    /// Run until a reply is needed. Return the actions, or the reason for a fallback.
    fn advance<'py>(&mut self, now_s: f64, is_ours: &Object<'py>) -> PyResult<Object<'py>> {
        let (py, inner) = (is_ours.py(), self.open()?);
        // After an exception, Python repeats the lookup and reports the error.
        let mut is_ours =
            |name: &[u8]| is_ours.call1((name,)).and_then(|is| is.is_truthy()).unwrap_or(true);
        let outcome = match inner.advance(now_s, &mut is_ours) {
            Poll::Ready(Err(reason)) => return reason.label().to_string().to_python(py),
            Poll::Ready(Ok(outcome)) => Some(outcome.to_python(py)),
            Poll::Pending => None,
        };
        let actions = inner.state.actions.take().into_iter().map(|action| match action {
            Action::Ask(ask) => ask_to_python(py, &ask, now_s),
            Action::Forget(number) => construct!(py, QUESTION, "Forget", (number,)),
        });
        actions.chain(outcome).collect::<PyResult<Vec<_>>>()?.into_pyobject(py)
    }

    /// Store the reply to the query *number*.
    fn feed(&mut self, number: usize, octets: Vec<u8>, rtt_s: f64, now_s: f64) -> PyResult<()> {
        self.open()?.state.feed(number, octets, rtt_s, now_s);
        Ok(())
    }

    /// End the failed query *number*; return False if the resolution must fall back instead.
    fn fail_in_background(&mut self, number: usize, is_fault: bool, now_s: f64) -> PyResult<bool> {
        Ok(self.open()?.state.fail_in_background(number, is_fault, now_s))
    }

    /// Return the time of the next hedge; infinite for none.
    fn hedge_s(&mut self) -> PyResult<f64> {
        Ok(self.open()?.state.hedge_s())
    }

    /// Let the next call of `advance` send the hedge that is due.
    fn wake(&mut self, now_s: f64) -> PyResult<()> {
        self.open()?.state.wake(now_s);
        Ok(())
    }

    /// Return the time at which Python has to take over.
    fn deadline_s(&mut self) -> PyResult<f64> {
        Ok(self.open()?.state.deadline_s())
    }

    /// Take the server that gave the last answer about the client's name, if there is one.
    fn take_upstream<'py>(&mut self, py: Python<'py>) -> PyResult<Option<Object<'py>>> {
        self.open()?.state.upstream.take().map(|server| server.to_python(py)).transpose()
    }

    /// Return what Python needs to continue the resolution.
    fn handover<'py>(
        &mut self,
        py: Python<'py>,
        reason: &str,
        now_s: f64,
    ) -> PyResult<Object<'py>> {
        handover_to_python(py, &self.open()?.state, reason, now_s)
    }

    /// End the resolution, and return the work that its question has caused.
    fn close<'py>(&mut self, py: Python<'py>) -> PyResult<Object<'py>> {
        let spent = spent_to_python(py, &self.open()?.state.budget);
        self.inner = None;
        spent
    }
}

impl Resolution {
    fn open(&mut self) -> PyResult<&mut resolution::Resolution<Outcome>> {
        self.inner.as_mut().ok_or_else(|| PyRuntimeError::new_err("the resolution is closed"))
    }
}

/// Return the parts of *budget* in the order of `dns_node.resolver.budget.Spent`.
fn allowances(budget: &Budget) -> [&Allowance; 7] {
    let Budget { queries, octets, restarts, referrals, checks, hashes, address_lookups, .. } =
        budget;
    [queries, octets, restarts, referrals, checks, hashes, address_lookups]
}

fn spent_to_python<'py>(py: Python<'py>, budget: &Budget) -> PyResult<Object<'py>> {
    let spent: (_, _, _, _, _, _, _) = allowances(budget).map(|each| each.spent.get()).into();
    construct!(py, "dns_node.resolver.budget", "Spent", spent)
}

/// Return *ask* as Python's action, with the part of its timeout that remains at *now_s*.
pub fn ask_to_python<'py>(py: Python<'py>, ask: &Ask, now_s: f64) -> PyResult<Object<'py>> {
    let server = ask.server.to_python(py)?.getattr(intern!(py, "server"))?;
    let timeout_s = (ask.timeout_s - (now_s - ask.sent_s)).clamp(0.0, ask.timeout_s);
    let (transport, is_lower_case) = (ask.transport.to_python(py)?, ask.features & CASE == 0);
    let fields = (
        ask.number,
        server,
        transport,
        &ask.query,
        timeout_s,
        is_lower_case,
        ask.is_repeat,
        ask.generation,
    );
    construct!(py, QUESTION, "Ask", fields)
}

fn exchange_to_python<'py>(
    py: Python<'py>,
    exchange: &Exchange,
    now_s: f64,
) -> PyResult<Object<'py>> {
    let ask = &exchange.ask;
    let reply = exchange.reply.as_ref().map(|reply| {
        let fields = (ask.number, &reply.octets, reply.rtt_s, 0, reply.is_counted.get());
        construct!(py, QUESTION, "Replied", fields)
    });
    let (server, question) = (ask.server.to_python(py)?, ask.question.to_python(py)?);
    let fields = (
        server,
        question,
        ask_to_python(py, ask, now_s)?,
        ask.kind,
        ask.sent_s,
        exchange.until_s(),
        exchange.hedge_s,
        exchange.role == Role::Early,
        reply.transpose()?,
    );
    construct!(py, HANDOVER, "Exchange", fields)
}

fn alias_to_python<'py>(py: Python<'py>, result: &LookupResult) -> PyResult<Object<'py>> {
    let (answer, authority) = (result.answer.to_python(py)?, result.authority.to_python(py)?);
    let security = result.security.to_python(py)?;
    let fields = (result.rcode, answer, authority, &result.target, result.ttl_s, security);
    construct!(py, "dns_node.resolver.iterator.lookup_result", "LookupResult", fields)
}

fn descent_to_python<'py>(
    py: Python<'py>,
    question: &Question,
    descent: &Descent,
) -> PyResult<Object<'py>> {
    let name = &question.qname[question.qname.len() - descent.name_octets..];
    let (question, delegation) = (question.to_python(py)?, descent.delegation.to_python(py)?);
    let fields = (question, delegation, name, descent.minimises, descent.is_referred);
    construct!(py, HANDOVER, "Descent", fields)
}

/// Return the `Handover` for a resolution that falls back for *reason*.
pub fn handover_to_python<'py>(
    py: Python<'py>,
    state: &ResolutionState,
    reason: &str,
    now_s: f64,
) -> PyResult<Object<'py>> {
    let (exchanges, progress) = (state.exchanges.borrow(), state.progress.borrow());
    let select = |first: usize, is_awaited: bool| {
        exchanges[first..]
            .iter()
            .filter(|each| each.is_live() && (each.role == Role::Awaited) == is_awaited)
            .map(|each| exchange_to_python(py, each, now_s))
            .collect::<PyResult<Vec<_>>>()
    };
    let lookups = state.in_progress.borrow().to_python(py)?;
    let aliases = PyDict::new(py);
    for (question, result) in &progress.aliases {
        aliases.set_item(question.to_python(py)?, alias_to_python(py, result)?)?;
    }
    let descents = progress.descents[progress.current_name.descents..]
        .iter()
        .map(|(question, descent)| descent_to_python(py, question, descent))
        .collect::<PyResult<Vec<_>>>()?;
    let fields = (
        reason,
        spent_to_python(py, &state.budget)?,
        select(progress.current_name.queries, true)?,
        select(0, false)?,
        lookups,
        aliases,
        descents,
        state.errors.borrow().to_python(py)?,
        progress.minimised,
        &progress.address_lookups,
        progress.validation_s,
    );
    construct!(py, HANDOVER, "Handover", fields)
}

/// Add the classes of this file to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<Resolver>()?;
    module.add_class::<Resolution>()
}
