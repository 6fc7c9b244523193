//! What Python's plain values stand for.

use std::net::IpAddr;

use dns_node_core::cached_reply::Key;
use dns_node_core::data_file::Damage;
use dns_node_core::page::Row;
use dns_node_core::serve::StreamEnd;
use dns_node_core::{Client, Networks, Transport};
use pyo3::exceptions::PyValueError;
use pyo3::import_exception;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

import_exception!(dns_node.diagnostics.errors, StoreError);

/// A key as Python writes it: name in lower case, type, class, DO, CD, scope.
pub type KeyParts<'a> = (&'a [u8], u16, u16, bool, bool, u16);

/// The key.
pub fn native_key<'a>(parts: &KeyParts<'a>) -> Key<'a> {
    let &(qname, qtype, qclass, is_do, is_cd, scope) = parts;
    Key { qname, qtype, qclass, is_do, is_cd, scope }
}

/// The client at an address as a socket writes it, perhaps with the interface behind `%`.
pub fn client(address: &str, port: u16, transport: Transport) -> PyResult<Client> {
    let text = address.split('%').next().unwrap_or_default();
    let address: IpAddr = text.parse().map_err(|_| PyValueError::new_err("not an address"))?;
    Ok(Client::new(address, port, transport))
}

/// The transport that Python calls *name*.
pub fn transport(name: &str) -> PyResult<Transport> {
    Transport::find(name).ok_or_else(|| PyValueError::new_err("no transport of the core"))
}

/// The list that *texts* write.
pub fn networks(texts: &[String]) -> PyResult<Networks> {
    Networks::parse(texts.iter().map(String::as_str))
        .ok_or_else(|| PyValueError::new_err("not a list of networks"))
}

/// A row, when there is one.
pub type Found<'py> = Option<(Bound<'py, PyBytes>, Bound<'py, PyBytes>)>;

/// The error of a store that can't be read.
pub fn damaged(damage: Damage) -> PyErr {
    StoreError::new_err(format!("the store is damaged: {damage}."))
}

/// A row as Python has it.
pub fn found<'py>(
    python: Python<'py>,
    row: Result<Option<Row<'_>>, Damage>,
) -> PyResult<Found<'py>> {
    let row = row.map_err(damaged)?;
    Ok(row.map(|row| (PyBytes::new(python, row.key), PyBytes::new(python, row.value))))
}

/// What the end of a turn is called.
pub fn end_name(end: StreamEnd) -> &'static str {
    match end {
        StreamEnd::Empty => "empty",
        StreamEnd::Share => "share",
        StreamEnd::Punt => "punt",
        StreamEnd::Drop => "drop",
    }
}
