//! The steps of a resolution that several fuzzers take.

use std::cell::Cell;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use dns_node_core::cached_reply::{CachedReply, Key};
use dns_node_core::name::name_size;
use dns_node_core::query::HEADER_SIZE_OCTETS;
use dns_node_core::resolver::pipeline::client_reply::Composer;
use dns_node_core::resolver::policy::check::{Answered, Policy, PolicyRequest};
use dns_node_core::resolver::policy::rpz_table::Table;
use dns_node_core::resolver::question::{ancestors, Outcome, Question};
use dns_node_core::resolver::upstreams::message::{
    compose_query, is_reply, parse_response, QueryOptions, Response, IN,
};

use crate::resolver::seeds::{NOW_S, SEEDS};

/// Return the result of a *future* that never has to wait.
pub fn complete<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => panic!("the future waits, although there is no I/O"),
    }
}

/// Return whether *octets* are exactly one uncompressed name.
pub fn is_name(octets: &[u8]) -> bool {
    name_size(octets) == Some(octets.len())
}

/// Return the last *labels* labels of *name*, or all if it has fewer.
pub fn suffix(name: &[u8], labels: usize) -> &[u8] {
    ancestors(name).find(|above| ancestors(above).nth(labels + 1).is_none()).unwrap_or(name)
}

/// Parse *octets* as the response to the question that they contain.
pub fn parse(octets: &[u8]) -> Option<(Question, Response)> {
    let body = octets.get(HEADER_SIZE_OCTETS..)?;
    let (asked, rest) = body.split_at(name_size(body)?);
    let qtype = u16::from_be_bytes(*rest.first_chunk()?);
    let message_id = u16::from_be_bytes(*octets.first_chunk()?);
    let query = compose_query(asked, qtype, message_id, &QueryOptions::default());
    let is_matched = is_reply(&query, octets);
    let question = Question { qname: asked.to_ascii_lowercase(), qtype };
    let response = parse_response(octets, &question).ok()?;
    assert!(is_matched, "the parser accepts a message that is not the reply");
    Some((question, response))
}

/// Compose *outcome* with signatures. The message must be well-formed and cacheable.
pub fn compose<'c>(
    composer: &'c mut Composer,
    question: &Question,
    outcome: &Outcome,
) -> Option<&'c [u8]> {
    let message = composer.compose(question, outcome, true)?;
    let (qname, qtype) = (&question.qname[..], question.qtype);
    crate::check_form(&compose_query(qname, qtype, 0, &QueryOptions::default()), message);
    let key = Key { qname, qtype, qclass: IN, is_do: true, is_cd: false, scope: 0 };
    let cached = CachedReply::new(&key, message, 1, NOW_S, None, true);
    assert!(cached.is_some(), "the message cache rejects the message");
    Some(message)
}

/// Return the policy with the rules in *table*, or None if the core rejects the table.
pub fn policy_of(table: &[u8]) -> Option<Policy> {
    let table = Table::new(Box::new(table.to_vec()), &[])?;
    let policy = Policy::new(&SEEDS.policy, vec![Some(Arc::new(table))]);
    Some(policy.expect("the policy is out of date: run `python -m tests.model.make_fuzz_seeds`"))
}

/// Answer *question* under *policy*; return None if that falls back.
pub fn apply(
    policy: &Policy,
    question: &Question,
    resolve: impl Fn(&Question) -> Outcome,
) -> Option<Answered> {
    let request = PolicyRequest { question: question.clone(), is_do: false, is_cd: false };
    complete(policy.check(&request, &Cell::new(NOW_S), async |asked| Ok(resolve(&asked)))).ok()
}
