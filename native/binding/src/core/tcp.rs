//! One connection's part of `Core.serve_connections`.

use dns_node_core::clock::Now;
use dns_node_core::serve::{Server, StreamLimits, Streamed};
use dns_node_core::tcp::Connection;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyTuple};

use crate::parts::end_name;
use crate::told::Told;

/// Serve *connection*. Return None if Python has nothing to do for it, and otherwise the fields of
/// `dns_node.transports.answering.Remainder`, followed by the answers to log.
pub fn serve<'py>(
    python: Python<'py>,
    connection: &Connection,
    server: &mut Server,
    buffer: &mut [u8],
    mut told: Told<'py, '_>,
    now: Now,
    limits: StreamLimits,
) -> PyResult<Option<Bound<'py, PyTuple>>> {
    let client = &connection.client;
    let mut answered = |query: &[u8], reply: &[u8], source| told.note(query, reply, client, source);
    let progress = connection.serve(server, buffer, now, limits, &mut answered);
    if let Some(error) = told.error {
        return Err(error);
    }
    let (end, streamed, unanswered, unsent) = match progress {
        Some(done) if done.is_complete() && told.answers.is_none() => return Ok(None),
        Some(done) => (end_name(done.streamed.end), done.streamed, done.unanswered, done.unsent),
        None => ("closed", Streamed::default(), &[][..], &[][..]),
    };
    let (unanswered, unsent) = (PyBytes::new(python, unanswered), PyBytes::new(python, unsent));
    let Streamed { queries, tickets, .. } = streamed;
    (queries, unanswered, unsent, end, tickets, told.answers).into_pyobject(python).map(Some)
}
