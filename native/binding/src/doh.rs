//! The functions that read plain requests of DNS over HTTPS, and write their responses.

use dns_node_core::doh::{self, Room};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyTuple};

/// The plain requests that *octets* begin with: (consumed, size of the bodies, streams, queries).
#[pyfunction]
pub fn read_doh_requests<'py>(
    octets: &[u8],
    path: &[u8],
    static_fields: &Bound<'py, PyTuple>,
    dynamic_fields: &Bound<'py, PyTuple>,
    last_stream: u32,
    streams: usize,
    bodies_octets: usize,
) -> (usize, usize, Vec<u32>, Bound<'py, PyBytes>) {
    let table = |index: usize| {
        let place = index.checked_sub(1)?;
        let field = match place.checked_sub(static_fields.len()) {
            None => static_fields.get_borrowed_item(place),
            Some(place) => dynamic_fields.get_borrowed_item(place),
        };
        field.ok()?.extract::<(&[u8], &[u8])>().ok()
    };
    let room = Room { last_stream, streams, bodies_octets };
    let found = doh::read_requests(octets, path, &table, room);
    let queries = PyBytes::new(static_fields.py(), &found.queries);
    (found.consumed, found.bodies_octets, found.streams, queries)
}

/// The responses that fit into the windows, and the size of their bodies.
#[pyfunction]
pub fn compose_doh_responses<'py>(
    python: Python<'py>,
    streams: Vec<u32>,
    replies: &[u8],
    stream_window: usize,
    connection_window: usize,
    date: &[u8],
) -> PyResult<(Vec<Bound<'py, PyBytes>>, usize)> {
    let mut responses = Vec::with_capacity(streams.len());
    let send = |frames: &[u8]| responses.push(PyBytes::new(python, frames));
    let windows = (stream_window, connection_window);
    let octets = doh::compose_responses(&streams, replies, windows, date.try_into()?, send);
    Ok((responses, octets))
}
