//! What Python is told of the datagrams of a wake-up, or the queries of a stream.

use std::os::fd::RawFd;

use dns_node_core::query_lines::{Provenance, QueryLines, Source};
use dns_node_core::return_address::Sender;
use dns_node_core::witness::Witness;
use dns_node_core::{Client, Transport};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList, PyTuple};

/// What Python is told; lists are made when there is something.
pub struct Told<'py, 'l> {
    python: Python<'py>,
    wants_answers: bool,
    lines: Option<&'l mut QueryLines>,
    /// Queries that were handed up.
    pub punts: Option<Bound<'py, PyList>>,
    /// Queries that were answered after resolving them, with the descriptor of their socket.
    pub resolved: Option<Bound<'py, PyList>>,
    /// Replies that Python has to send on connections (`dns_node._native.TicketReply`).
    pub replies: Option<Bound<'py, PyList>>,
    /// Queries that were answered, when that is wanted.
    pub answers: Option<Bound<'py, PyList>>,
    /// What went wrong while telling.
    pub error: Option<PyErr>,
}

impl<'py, 'l> Told<'py, 'l> {
    /// Nothing yet.
    pub fn new(python: Python<'py>, wants_answers: bool) -> Self {
        let lines = None;
        Told {
            python,
            wants_answers,
            lines,
            punts: None,
            resolved: None,
            replies: None,
            answers: None,
            error: None,
        }
    }

    /// Log answers to *lines* with the time *now_s*, unless Python wants all answers anyway.
    pub fn logging_to(mut self, lines: &'l mut Option<QueryLines>, now_s: f64) -> Self {
        if let (Some(lines), false) = (lines, self.wants_answers) {
            lines.set_time(now_s);
            self.lines = Some(lines);
        }
        self
    }

    /// Log an answer if that is possible here; return whether Python has to be told of it.
    fn log(
        &mut self,
        query: &[u8],
        reply: &[u8],
        client: &Client,
        provenance: Provenance<'_>,
    ) -> bool {
        self.lines
            .as_mut()
            .map_or(self.wants_answers, |lines| !lines.note(query, reply, client, provenance))
    }

    /// Log an answer that *source* supplied at once, or keep it for Python.
    pub fn note(&mut self, query: &[u8], reply: &[u8], client: &Client, source: Source) {
        if self.log(query, reply, client, Provenance::immediate(source)) {
            let made = self.answer(query, reply, client, source);
            self.put(true, made);
        }
    }

    /// Put one of them into its list.
    pub fn put(&mut self, is_answer: bool, made: PyResult<Bound<'py, PyTuple>>) {
        let list = if is_answer { &mut self.answers } else { &mut self.punts };
        let list = list.get_or_insert_with(|| PyList::empty(self.python));
        if let Err(error) = made.and_then(|made| list.append(made)) {
            self.error = Some(error);
        }
    }

    /// (octets, (address, port[, flow, scope]), [(level, type, data)])
    pub fn punt(
        &self,
        query: &[u8],
        sender: &Sender,
        source: Option<(i32, i32, &[u8])>,
    ) -> PyResult<Bound<'py, PyTuple>> {
        let address = sender.address.to_string();
        let peer = if sender.address.is_ipv4() {
            (address, sender.port).into_pyobject(self.python)?
        } else {
            (address, sender.port, sender.flow, sender.scope).into_pyobject(self.python)?
        };
        let ancillary = PyList::empty(self.python);
        if let Some((level, kind, data)) = source {
            ancillary.append((level, kind, PyBytes::new(self.python, data)))?;
        }
        (PyBytes::new(self.python, query), peer, ancillary).into_pyobject(self.python)
    }

    /// (query, reply, address, port, source)
    pub fn answer(
        &self,
        query: &[u8],
        reply: &[u8],
        client: &Client,
        source: Source,
    ) -> PyResult<Bound<'py, PyTuple>> {
        let (query, reply) = (PyBytes::new(self.python, query), PyBytes::new(self.python, reply));
        (query, reply, client.address.to_string(), client.port, source.name())
            .into_pyobject(self.python)
    }
}

fn udp_client(sender: &Sender) -> Client {
    Client::new(sender.address, sender.port, Transport::Udp)
}

impl Witness for Told<'_, '_> {
    fn wants_answers(&self) -> bool {
        self.wants_answers || self.lines.is_some()
    }

    fn answered(&mut self, query: &[u8], reply: &[u8], sender: &Sender, source: Source) {
        self.note(query, reply, &udp_client(sender), source);
    }

    fn handed_up(&mut self, query: &[u8], sender: &Sender, source: Option<(i32, i32, &[u8])>) {
        let made = self.punt(query, sender, source);
        self.put(false, made);
    }

    fn answered_pending(
        &mut self,
        socket: RawFd,
        provenance: Provenance<'_>,
        query: &[u8],
        reply: &[u8],
        sender: &Sender,
    ) {
        if !self.log(query, reply, &udp_client(sender), provenance) {
            return;
        }
        let list = self.resolved.get_or_insert_with(|| PyList::empty(self.python)).clone();
        let made = self.answer(query, reply, &udp_client(sender), provenance.source);
        let (waited_s, upstream) =
            (provenance.waited.as_secs_f64(), provenance.upstream.map(ToString::to_string));
        if let Err(error) = made.and_then(|made| list.append((socket, waited_s, upstream, made))) {
            self.error = Some(error);
        }
    }

    fn answered_ticket(
        &mut self,
        ticket: u64,
        provenance: Provenance<'_>,
        query: &[u8],
        reply: &[u8],
        client: &Client,
    ) {
        let to_log = self.log(query, reply, client, provenance).then(|| {
            let upstream = provenance.upstream.map(ToString::to_string);
            (query, provenance.waited.as_secs_f64(), provenance.source.name(), upstream)
        });
        let list = self.replies.get_or_insert_with(|| PyList::empty(self.python));
        if let Err(error) = list.append((ticket, reply, to_log)) {
            self.error = Some(error);
        }
    }
}
