//! Exposes the resolver's message functions, so that tests can compare them with Python's.

use dns_node_core::resolver::pipeline::client_reply::Composer;
use dns_node_core::resolver::question::{Outcome, Question};
use dns_node_core::resolver::upstreams::message::{self, QueryOptions, Response};
use dns_node_core::resolver::upstreams::response_classifier::{classify_response, Classified};
use pyo3::prelude::*;
use pyo3::IntoPyObjectExt;

use crate::resolver::values::{Object, Value};

/// Return a query to a server. *flags* are RD, CD, and whether to use EDNS and padding.
#[pyfunction]
fn compose_upstream_query(
    qname: &[u8],
    qtype: u16,
    message_id: u16,
    flags: [bool; 4],
    cookie: &[u8],
) -> Vec<u8> {
    let [is_rd, is_cd, has_edns, is_padded] = flags;
    let options = QueryOptions { is_rd, is_cd, has_edns, is_padded, cookie };
    message::compose_query(qname, qtype, message_id, &options)
}

/// Return whether *octets* are the reply to *query*.
#[pyfunction]
fn is_upstream_reply(query: &[u8], octets: &[u8]) -> bool {
    message::is_reply(query, octets)
}

/// Return what the iterator reads directly from a response, or None if the parser falls back: the
/// rcode, AA, whether it has EDNS, the cookie, whether it has records and an SOA, and the name
/// servers and addresses of *name*.
#[pyfunction]
fn summarize_upstream_response<'py>(
    octets: &[u8],
    question: &Object<'py>,
    name: &[u8],
) -> PyResult<Option<Object<'py>>> {
    let py = question.py();
    let Ok(response) = message::parse_response(octets, &Question::from_python(question)?) else {
        return Ok(None);
    };
    let Response { rcode, is_authoritative, has_edns, cookie, .. } = &response;
    let (has_records, has_soa) = (response.has_records(), response.has_soa());
    let servers = response.name_servers_of(name).to_python(py)?;
    let addresses = response.addresses_of(name).to_python(py)?;
    (rcode, is_authoritative, has_edns, cookie, has_records, has_soa, servers, addresses)
        .into_bound_py_any(py)
        .map(Some)
}

/// Return the kind and the fields of a classified response, or the reason why it falls back.
#[pyfunction]
fn classify_upstream_response<'py>(
    octets: &[u8],
    question: &Object<'py>,
    zone: &[u8],
    is_forwarder: bool,
) -> PyResult<Object<'py>> {
    let (py, question) = (question.py(), Question::from_python(question)?);
    let classified = message::parse_response(octets, &question)
        .and_then(|response| classify_response(&response, &question, zone, is_forwarder));
    match classified {
        Err(reason) => ("Fallback", format!("{reason:?}")).into_bound_py_any(py),
        Ok(Classified::Referral(referral)) => (
            "Referral",
            referral.zone,
            referral.name_servers.to_python(py)?,
            referral.authority.to_python(py)?,
            referral.glue.to_python(py)?,
        )
            .into_bound_py_any(py),
        Ok(Classified::Answer(answer)) => (
            format!("{:?}", answer.kind),
            answer.target,
            answer.aliases.to_python(py)?,
            answer.answer.to_python(py)?,
            answer.authority.to_python(py)?,
            answer.credibility as u8,
            answer.negative_ttl_s,
            answer.block_code,
        )
            .into_bound_py_any(py),
    }
}

/// Return the message that is cached for *outcome*, or None if the core can't compose it.
#[pyfunction]
fn compose_outcome(
    question: &Object<'_>,
    outcome: &Object<'_>,
    is_do: bool,
) -> PyResult<Option<Vec<u8>>> {
    let (question, outcome) = (Question::from_python(question)?, Outcome::from_python(outcome)?);
    Ok(Composer::default().compose(&question, &outcome, is_do).map(<[u8]>::to_vec))
}

/// Add the functions of this file to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_function(wrap_pyfunction!(compose_upstream_query, module)?)?;
    module.add_function(wrap_pyfunction!(is_upstream_reply, module)?)?;
    module.add_function(wrap_pyfunction!(summarize_upstream_response, module)?)?;
    module.add_function(wrap_pyfunction!(classify_upstream_response, module)?)?;
    module.add_function(wrap_pyfunction!(compose_outcome, module)?)
}
