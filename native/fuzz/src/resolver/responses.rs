//! Responses of servers: only relevant records within the bailiwick are kept, and they reach the
//! client unchanged.
//!
//! An input is one octet and a response. The lowest bit of the octet marks a forwarder, and the
//! next two give the number of labels of the server's zone.

use dns_node_core::resolver::pipeline::client_reply::Composer;
use dns_node_core::resolver::question::{ancestors, Outcome, OwnedRRset, Question, TTL_S_MAX};
use dns_node_core::resolver::upstreams::message::{parse_response, Record};
use dns_node_core::resolver::upstreams::response_classifier::{
    classify_response, Answer, AnswerKind, Classified, Referral,
};
use dns_node_core::rrtypes::{A, AAAA, CNAME, DS, NSEC, NSEC3, RRSIG, SOA};
use dns_node_core::spelling::{has_capitals, is_spelling_of};

use crate::resolver::seeds::SEEDS;
use crate::resolver::steps::{apply, compose, is_name, parse, policy_of, suffix};

pub fn seeds() -> Vec<Vec<u8>> {
    SEEDS.responses.clone()
}

pub fn checker() -> impl FnMut(&[u8]) -> bool {
    let mut composer = Composer::default();
    let policy = policy_of(&SEEDS.tables[0]).expect("a valid table");
    move |input| {
        let [server, octets @ ..] = input else { return false };
        let Some((question, response)) = parse(octets) else { return false };
        let is_forwarder = server & 1 != 0;
        let zone = suffix(&question.qname, usize::from((server >> 1) & 3));
        match classify_response(&response, &question, zone, is_forwarder) {
            Err(_) => return false,
            Ok(Classified::Referral(referral)) => {
                assert!(!is_forwarder, "a forwarder's referral is followed");
                check_referral(&referral, &question, zone);
            }
            Ok(Classified::Answer(found)) => {
                check_answer(&found, &question, zone);
                check_authority(&found, zone, is_forwarder);
                let (answer, authority) = ([found.aliases, found.answer].concat(), found.authority);
                let outcome = Outcome { answer, authority, ..Outcome::default() };
                check_reply(&mut composer, &question, &outcome);
                // Rebinding protection and compact denial parse rdata that nothing has checked.
                if let Some(answered) = apply(&policy, &question, |_| outcome.clone()) {
                    compose(&mut composer, &question, &answered.outcome);
                }
            }
        }
        true
    }
}

fn is_within(name: &[u8], zone: &[u8]) -> bool {
    ancestors(name).any(|above| above == zone)
}

fn check_rrset(rrset: &OwnedRRset, zone: &[u8]) {
    assert!(is_name(&rrset.owner) && !has_capitals(&rrset.owner));
    assert!(is_within(&rrset.owner, zone), "out of bailiwick: {rrset:?}");
    assert!(rrset.ttl_s <= TTL_S_MAX && (1..=100).contains(&rrset.rdatas.len()));
    assert!(rrset.rdatas.is_sorted_by(|one, next| one < next));
    assert!([0, rrset.rdatas.len()].contains(&rrset.spelled_rdatas.len()));
    let mut pairs = rrset.spelled_rdatas.iter().zip(&rrset.rdatas);
    assert!(pairs.all(|(spelled, rdata)| is_spelling_of(rrset.rrtype, spelled, rdata)));
}

fn check_referral(referral: &Referral, question: &Question, zone: &[u8]) {
    let Referral { zone: child, name_servers, authority, glue } = referral;
    assert!(child != zone && is_within(&question.qname, child), "the referral makes no progress");
    assert!(name_servers.owner == *child && name_servers.rdatas.len() <= 13);
    assert!(name_servers.rdatas.iter().all(|name| is_name(name)));
    check_rrset(name_servers, zone);
    for rrset in authority {
        check_rrset(rrset, zone);
        assert!(is_proof(rrset) || (rrset.rrtype == DS && rrset.owner == *child));
    }
    for rrset in glue {
        check_rrset(rrset, zone);
        assert!(name_servers.rdatas.contains(&rrset.owner) && rrset.rdatas.len() <= 12);
        let mut sizes = rrset.rdatas.iter().map(Vec::len);
        assert!(sizes.all(|size| matches!((rrset.rrtype, size), (A, 4) | (AAAA, 16))));
    }
}

fn check_answer(found: &Answer, question: &Question, zone: &[u8]) {
    let mut name = &question.qname;
    for alias in &found.aliases {
        check_rrset(alias, zone);
        assert_eq!((&alias.owner, alias.rrtype, alias.rdatas.len()), (name, CNAME, 1));
        name = &alias.rdatas[0];
    }
    assert!(found.target == *name && is_name(name) && found.aliases.len() <= 10);
    match found.kind {
        AnswerKind::Alias => assert_ne!(*name, question.qname),
        _ => assert!(is_within(name, zone), "the server speaks for another zone"),
    }
    assert_eq!(found.answer.len(), usize::from(found.kind == AnswerKind::Positive));
    for rrset in &found.answer {
        check_rrset(rrset, zone);
        assert_eq!((&rrset.owner, rrset.rrtype), (name, question.qtype));
    }
}

fn check_authority(found: &Answer, zone: &[u8], is_forwarder: bool) {
    for (index, rrset) in found.authority.iter().enumerate() {
        let may_be_outside = is_forwarder && !rrset.signatures.is_empty();
        check_rrset(rrset, if may_be_outside { &rrset.owner } else { zone });
        if !is_proof(rrset) {
            assert_eq!((index, rrset.rrtype), (0, SOA));
            assert!(is_within(&found.target, &rrset.owner) && found.negative_ttl_s <= rrset.ttl_s);
        }
    }
}

fn is_proof(rrset: &OwnedRRset) -> bool {
    matches!(rrset.rrtype, NSEC | NSEC3) && !rrset.signatures.is_empty()
}

/// Check that the reply has exactly the answer of *outcome*, and no other authority records.
fn check_reply(composer: &mut Composer, question: &Question, outcome: &Outcome) {
    let message = compose(composer, question, outcome).expect("the outcome fits into a message");
    let reply = parse_response(message, question).expect("the reply can be parsed");
    assert_eq!(reply.answer().map(fields).collect::<Vec<_>>(), records_of(&outcome.answer));
    let authority = records_of(&outcome.authority);
    assert!(reply.authority().all(|record| authority.contains(&fields(record))));
}

type Fields<'a> = (&'a [u8], u16, u32, &'a [u8]);

fn fields(record: Record<'_>) -> Fields<'_> {
    (record.owner, record.rrtype, record.ttl_s, record.rdata)
}

fn records_of(rrsets: &[OwnedRRset]) -> Vec<Fields<'_>> {
    let mut records = Vec::new();
    for OwnedRRset { owner, rrtype, ttl_s, rdatas, signatures, .. } in rrsets {
        records.extend(rdatas.iter().map(|rdata| (&owner[..], *rrtype, *ttl_s, &rdata[..])));
        records.extend(signatures.iter().map(|rdata| (&owner[..], RRSIG, *ttl_s, &rdata[..])));
    }
    records
}
