//! Damaged rule tables: every lookup ends, an answer changes only if a rule is reported, and the
//! reply is well-formed. An input is a table.

use std::net::Ipv6Addr;

use dns_node_core::resolver::pipeline::client_reply::Composer;
use dns_node_core::resolver::question::{Outcome, OwnedRRset, Question, Security};
use dns_node_core::rrtypes::A;

use crate::resolver::seeds::SEEDS;
use crate::resolver::steps::{apply, compose, is_name, policy_of};

/// One name for each kind of rule in the seeds, and one without a rule.
const PREFIXES: [&[u8]; 5] = [b"\x01a", b"\x01x\x01b", b"\x01c", b"\x01d", b"\x01e"];
const CLIENT: Ipv6Addr = Ipv6Addr::new(0x2001, 0xDB8, 0, 0, 0, 0, 0, 1);

pub fn seeds() -> Vec<Vec<u8>> {
    SEEDS.tables.clone()
}

pub fn checker() -> impl FnMut(&[u8]) -> bool {
    let mut composer = Composer::default();
    move |table| {
        let Some(policy) = policy_of(table) else { return false };
        policy.has_client_rule(CLIENT.into());
        let mut has_rewritten = false;
        for prefix in PREFIXES {
            let question = Question::new(&[prefix, b"\x07example\0"].concat(), A);
            let Some(answered) = apply(&policy, &question, resolve) else { continue };
            if answered.is_rewritten {
                assert!(answered.has_rule && answered.tag != 0, "the rule is not counted");
                assert_ne!(answered.outcome.security, Security::Secure);
                has_rewritten |= compose(&mut composer, &question, &answered.outcome).is_some();
            } else {
                assert_eq!(answered.outcome, resolve(&question));
            }
        }
        has_rewritten
    }
}

fn resolve(question: &Question) -> Outcome {
    assert!(is_name(&question.qname), "a malformed name is resolved");
    let (owner, rdatas) = (question.qname.clone(), vec![vec![192, 0, 2, 1]]);
    let answer = vec![OwnedRRset { owner, rrtype: A, ttl_s: 60, rdatas, ..OwnedRRset::default() }];
    Outcome { answer, security: Security::Secure, ttl_s: 60, ..Outcome::default() }
}
