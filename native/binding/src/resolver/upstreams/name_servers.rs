//! The binding of `resolver::upstreams::name_servers`.

use std::net::SocketAddr;
use std::rc::Rc;

use dns_node_core::resolver::upstreams::name_servers::{self as native, ADDRESS_QUERIES};
use dns_node_core::transport::Transport;
use pyo3::exceptions::PyValueError;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::PyIterator;

use crate::resolver::shared::{table_of, SharedTable};
use crate::resolver::upstreams::transports;
use crate::resolver::values::{construct, field, Object, Value, QUESTION};

/// All known servers.
#[pyclass(unsendable, frozen)]
pub struct NameServers(Rc<native::NameServers>);

/// Return the table behind *object*, a `NameServers` of this module.
pub fn name_servers_of(object: &Object<'_>) -> PyResult<Rc<native::NameServers>> {
    Ok(object.cast::<NameServers>()?.borrow().0.clone())
}

#[pymethods]
impl NameServers {
    #[new]
    #[pyo3(signature = (size_octets_max, shared=None))]
    fn new(size_octets_max: usize, shared: Option<&SharedTable>) -> Self {
        NameServers(Rc::new(native::NameServers::new(size_octets_max, table_of(shared))))
    }

    fn __len__(&self) -> usize {
        self.0.count()
    }

    fn __iter__<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyIterator>> {
        self.0.all().to_python(py)?.try_iter()
    }

    fn is_unreachable(&self, is_ipv6: bool, now_s: f64) -> bool {
        self.0.is_unreachable(is_ipv6, now_s)
    }

    fn forget_verdicts(&self) {
        self.0.forget_verdicts();
    }

    fn of(&self, server: &Object<'_>) -> PyResult<NameServer> {
        let host: String = field!(server, "address");
        let tls_name: String = field!(server, "tls_name");
        let port = field!(server, "port");
        let is_plain = tls_name.is_empty() && !server.hasattr(intern!(server.py(), "url"))?;
        let known = match host.parse().ok().map(|ip| SocketAddr::new(ip, port)) {
            Some(address) if is_plain => self.0.of(address),
            address => self.0.of_configured(native::ConfiguredServer {
                id: server.repr()?.extract()?,
                ip: host.split('%').next().and_then(|ip| ip.parse().ok()),
                address,
                transports: transports_of(server)?,
            }),
        };
        if !is_plain || known.address().is_none() {
            let endpoint: String = field!(server, "endpoint");
            known.endpoint.get_or_init(|| endpoint);
        }
        known.description.get_or_init(|| Box::new(server.clone().unbind()));
        Ok(NameServer(known))
    }
}

/// Return the result of the method `transport_for` of *server* for every transport.
fn transports_of(server: &Object<'_>) -> PyResult<Vec<(Transport, Transport)>> {
    let used = |object| Transport::from_python(&server.call_method1("transport_for", (object,))?);
    transports(server.py())?.iter().map(|(each, object)| Ok((*each, used(object)?))).collect()
}

/// The state of one upstream server.
#[pyclass(unsendable, eq)]
#[derive(PartialEq)]
struct NameServer(Rc<native::NameServer>);

impl Value for Rc<native::NameServer> {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        Ok(object.cast::<NameServer>()?.borrow().0.clone())
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        Ok(Bound::new(py, NameServer(self.clone()))?.into_any())
    }
}

impl NameServer {
    fn state(&self) -> &native::NameServer {
        &self.0
    }
}

methods_with_cells! {
    NameServer {
        answered: u64,
        rtt_s: f64,
        expected_s: f64,
        probed_s: f64 => set_probed_s,
        timeouts: u32,
        asked: u64 => set_asked,
        in_flight: i64 => set_in_flight,
        is_private: bool => set_is_private,
        over_tcp_until_s: f64 => set_over_tcp_until_s,
        replied_s: f64 => set_replied_s,
    }

    fn __hash__(&self) -> usize {
        Rc::as_ptr(&self.0).addr()
    }

    #[getter]
    fn server(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        let description = &self.0.description;
        if let Some(server) = description.get().and_then(|any| any.downcast_ref::<Py<PyAny>>()) {
            return Ok(server.clone_ref(py));
        }
        let address = self.0.address().ok_or_else(|| PyValueError::new_err("no address"))?;
        let fields = (address.ip().to_string(), address.port());
        let server = construct!(py, QUESTION, "Server", fields)?.unbind();
        description.get_or_init(|| Box::new(server.clone_ref(py)));
        Ok(server)
    }

    #[getter]
    fn family(&self) -> Family {
        Family(self.0.family.clone())
    }

    #[getter]
    fn line(&self) -> Line {
        Line(self.0.line.clone())
    }

    #[getter]
    fn capabilities(&self) -> Capabilities {
        Capabilities(self.0.clone())
    }

    #[getter]
    fn client_cookie(&self) -> Vec<u8> {
        self.0.client_cookie.borrow().clone()
    }

    #[setter]
    fn set_client_cookie(&self, cookie: Vec<u8>) {
        self.0.client_cookie.replace(cookie);
    }

    #[getter]
    fn server_cookie(&self) -> Vec<u8> {
        self.0.server_cookie.borrow().clone()
    }

    #[setter]
    fn set_server_cookie(&self, cookie: Vec<u8>) {
        self.0.server_cookie.replace(cookie);
    }

    #[getter]
    fn overdue_s(&self) -> f64 {
        self.0.overdue_s()
    }

    fn read_shared(&self) {
        self.0.read_shared();
    }

    fn write_shared(&self) {
        self.0.write_shared();
    }

    fn demote(&self) {
        self.0.demote();
    }

    #[pyo3(signature = (tries, *, is_alone=false))]
    fn timeout_s(&self, tries: u32, is_alone: bool) -> f64 {
        self.0.timeout_s(tries, is_alone)
    }

    #[pyo3(signature = (rtt_s, kind=ADDRESS_QUERIES))]
    fn note_reply(&self, rtt_s: f64, kind: u8) {
        self.0.note_reply(rtt_s, kind);
    }

    #[pyo3(signature = (now_s, sent_s, kind=ADDRESS_QUERIES))]
    fn note_failure(&self, now_s: f64, sent_s: f64, kind: u8) {
        self.0.note_failure(now_s, sent_s, kind);
    }

    fn is_silent(&self, since_s: f64, now_s: f64) -> bool {
        self.0.is_silent(since_s, now_s)
    }

    fn forget_failures(&self) {
        self.0.forget_failures();
    }

    #[pyo3(signature = (apex, now_s, kind=ADDRESS_QUERIES))]
    fn note_lame(&self, apex: &[u8], now_s: f64, kind: u8) {
        self.0.note_lame(apex, now_s, kind);
    }

    #[pyo3(signature = (apex, now_s, kind=ADDRESS_QUERIES))]
    fn is_lame(&self, apex: &[u8], now_s: f64, kind: u8) -> bool {
        self.0.is_lame(apex, now_s, kind)
    }

    fn forget_lameness(&self, apex: &[u8]) {
        self.0.forget_lameness(apex);
    }

    #[pyo3(signature = (now_s, kind=None))]
    fn is_paused(&self, now_s: f64, kind: Option<u8>) -> bool {
        self.0.is_paused(now_s, kind)
    }

    fn ignores(&self, kind: u8) -> bool {
        self.0.ignores(kind)
    }

    fn reopen(&self, kind: u8) {
        self.0.reopen(kind);
    }

    fn is_over_tcp(&self, now_s: f64) -> bool {
        self.0.is_over_tcp(now_s)
    }
}

/// The reachability of one address family.
#[pyclass(unsendable, frozen)]
struct Family(Rc<native::Family>);

#[pymethods]
impl Family {
    #[getter]
    fn last_until_s(&self) -> f64 {
        self.0.last_until_s.get()
    }

    fn note_unreachable(&self, now_s: f64) {
        self.0.note_unreachable(now_s);
    }
}

/// The delay that servers have in common.
#[pyclass(unsendable, frozen)]
struct Line(Rc<native::Line>);

#[pymethods]
impl Line {
    #[getter]
    fn delay_s(&self) -> f64 {
        self.0.delay_s.get()
    }

    fn reset(&self, rtt_s: f64) {
        self.0.reset(rtt_s);
    }
}

/// The query features that one server supports.
#[pyclass(unsendable)]
struct Capabilities(Rc<native::NameServer>);

impl Capabilities {
    fn state(&self) -> &native::Capabilities {
        &self.0.capabilities
    }
}

methods_with_cells! {
    Capabilities {
        has_edns: bool => set_has_edns,
        is_heard: bool => set_is_heard,
    }

    fn without(&self, now_s: f64) -> u8 {
        self.state().without(now_s)
    }

    #[pyo3(signature = (without, now_s, *, was_silent=false))]
    fn remember(&self, without: u8, now_s: f64, was_silent: bool) {
        self.state().remember(without, now_s, was_silent);
    }

    fn end_downgrade(&self) {
        self.state().end_downgrade();
    }

    fn settle(&self, scope: &[u8], now_s: f64) {
        self.state().settle(scope, now_s);
    }

    fn note_failed_trial(&self, scope: &[u8], now_s: f64) {
        self.state().note_failed_trial(scope, now_s);
    }

    fn is_settled(&self, scope: &[u8], now_s: f64) -> bool {
        self.state().is_settled(scope, now_s)
    }

    fn begins_silent_trial(&self, timeouts: u32, now_s: f64) -> bool {
        self.state().begins_silent_trial(timeouts, now_s)
    }
}

/// Return the servers that the core would query first and would probe, for comparison in tests.
#[pyfunction]
pub fn choose_server<'py>(
    candidates: &Object<'py>,
    apex: &[u8],
    now_s: f64,
    random: u64,
    kind: u8,
) -> PyResult<(Object<'py>, Object<'py>)> {
    let servers: Vec<_> = Value::from_python(candidates)?;
    let first = native::choose(&servers, apex, now_s, kind);
    let probe =
        native::choose_probe(&native::usable_servers(&servers, apex, now_s, kind), now_s, random);
    Ok((first.to_python(candidates.py())?, probe.to_python(candidates.py())?))
}
