//! Responses of signed zones: whatever the validator finds secure is true in the zones, and no
//! name of a fully signed zone is found insecure.
//!
//! An input is one octet and a response. The lowest bit of the octet marks a forwarder, and the
//! next swaps NOERROR and NXDOMAIN. The others, unless they are 0, select another question in the
//! same zone, for which the response is replayed.

use std::future::ready;

use dns_node_core::resolver::budget::Budget;
use dns_node_core::resolver::fallback::Fallback;
use dns_node_core::resolver::question::{
    ancestors, parent, Claim, Name, OwnedRRset, Question, Security, NXDOMAIN, ROOT,
};
use dns_node_core::resolver::upstreams::message::Response;
use dns_node_core::resolver::upstreams::response_classifier::{
    classify_response, AnswerKind, Classified,
};
use dns_node_core::resolver::validator::records::parse_ds;
use dns_node_core::resolver::validator::validation::{Fetch, ValidationResult, Validator};
use dns_node_core::rrtypes::{A, CNAME, DNSKEY, DS, NSEC3};

use crate::resolver::seeds::{SignedRRset, NOW_S, SEEDS};
use crate::resolver::steps::{complete, parse, suffix};

pub fn seeds() -> Vec<Vec<u8>> {
    let copies = |octets: &Vec<u8>| {
        // The links of the chain of trust are few, but every other answer depends on them.
        let is_link = parse(octets).is_some_and(|(question, _)| {
            matches!(question.qtype, DS | DNSKEY) && parent(&question.qname) == ROOT
        });
        vec![[&[0], &octets[..]].concat(); if is_link { 10 } else { 1 }]
    };
    SEEDS.signed.responses.iter().flat_map(copies).collect()
}

pub fn checker() -> impl FnMut(&[u8]) -> bool {
    let validator = Validator::new(&SEEDS.settings, 1 << 20, 1 << 19);
    let anchor = parse_ds(&SEEDS.signed.anchor).expect("a valid anchor");
    validator.anchors().trusted.insert(ROOT.to_vec(), vec![anchor]);
    let bench = Bench { validator, genuine: genuine_claims() };
    move |input| bench.read(input).is_some_and(|claim| bench.check(claim))
}

/// Return the unchanged responses of the signed zones.
pub fn genuine_claims() -> Vec<Claim> {
    let parsed = SEEDS.signed.responses.iter().filter_map(|octets| parse(octets));
    parsed.filter_map(|(question, response)| claim_of(&response, question, false)).collect()
}

fn claim_of(response: &Response, question: Question, is_forwarder: bool) -> Option<Claim> {
    let name = if question.qtype == DS { parent(&question.qname) } else { &question.qname };
    let zone = (!is_forwarder).then(|| suffix(name, 1).to_vec());
    let bailiwick = zone.as_deref().unwrap_or(ROOT);
    let classified = classify_response(response, &question, bailiwick, is_forwarder);
    let Ok(Classified::Answer(found)) = classified else { return None };
    Some(Claim {
        question,
        rcode: response.rcode,
        answer: [found.aliases, found.answer].concat(),
        authority: found.authority,
        zone,
        is_open: found.kind == AnswerKind::Alias,
        said_s: None,
    })
}

struct Bench {
    validator: Validator,
    genuine: Vec<Claim>,
}

impl Bench {
    fn read(&self, input: &[u8]) -> Option<Claim> {
        let (bits, octets) = input.split_first()?;
        let (mut question, mut response) = parse(octets)?;
        if bits & 2 != 0 {
            response.rcode ^= NXDOMAIN;
        }
        if let Some(index) = usize::from(bits >> 2).checked_sub(1) {
            question = self.neighbours(&question).into_iter().cycle().nth(index)?.question.clone();
        }
        claim_of(&response, question, bits & 1 != 0)
    }

    /// Return the genuine claims about the top-level domain of *question*.
    fn neighbours(&self, question: &Question) -> Vec<&Claim> {
        let domain = suffix(&question.qname, 1);
        self.genuine.iter().filter(|claim| claim.question.qname.ends_with(domain)).collect()
    }

    fn check(&self, mut claim: Claim) -> bool {
        let neighbours = self.neighbours(&claim.question);
        let is_accepted = self.check_result(&claim, &claim);
        for Claim { question, .. } in &neighbours {
            if let Some(made) = self.validator.synthesize(question, NOW_S, ROOT) {
                made.answer.iter().chain(&made.authority).for_each(check_signed);
                if made.answer.is_empty() {
                    check_denial(&question.qname, question.qtype, made.rcode);
                }
            }
        }
        if matches!(claim.question.qtype, DS | DNSKEY) {
            self.check_unsigned_forgery(&claim);
        }
        if claim.question.qtype == DS && !is_accepted {
            self.check_rejected_ds(&claim);
        }
        // The owner of a zone can sign any proof, which must at least cause no panic.
        claim.authority.iter_mut().for_each(|rrset| rrset.security = Security::Secure);
        if !is_accepted && self.validate(&claim, &claim).is_some() {
            for neighbour in neighbours {
                self.validator.synthesize(&neighbour.question, NOW_S, ROOT);
            }
        }
        is_accepted
    }

    /// Check that *link*, a part of the chain of trust, does not make unsigned data acceptable.
    fn check_unsigned_forgery(&self, link: &Claim) {
        let question = Question::new(&link.question.qname, A);
        let (owner, rdatas) = (question.qname.clone(), vec![vec![203, 0, 113, 1]]);
        let answer = vec![OwnedRRset { owner, rrtype: A, rdatas, ..OwnedRRset::default() }];
        self.check_result(&Claim { question, answer, rcode: 0, ..link.clone() }, link);
    }

    /// Check that *link*, which is rejected as an answer, does not make the child's keys secure.
    fn check_rejected_ds(&self, link: &Claim) {
        let question = Question::new(&link.question.qname, DNSKEY);
        let keys = self.genuine.iter().find(|claim| claim.question == question);
        let result = keys.and_then(|keys| self.validate(keys, link));
        let is_secure = result.is_some_and(|result| result.security == Security::Secure);
        assert!(!is_secure || question.qname == ROOT, "a forged DS is trusted: {link:?}");
    }

    /// Validate *claim* with empty caches. *link* replaces the genuine response to its question.
    fn validate(&self, claim: &Claim, link: &Claim) -> Option<ValidationResult> {
        self.validator.zone_statuses().sweep(f64::INFINITY, usize::MAX);
        self.validator.aggressive_cache().sweep(f64::INFINITY, usize::MAX);
        self.validator.anchors().observations.clear();
        let fetch: Fetch = &|question, _| {
            let mut known = [link].into_iter().chain(&self.genuine);
            let found = known.find(|claim| claim.question == question);
            Box::pin(ready(found.cloned().ok_or(Fallback::Server)))
        };
        let budget = Budget::new(SEEDS.settings.limits);
        complete(self.validator.validate(claim.clone(), &budget, NOW_S, fetch)).ok()
    }

    fn check_result(&self, claim: &Claim, link: &Claim) -> bool {
        let Some(result) = self.validate(claim, link) else { return false };
        let is_secure = result.security == Security::Secure;
        let rrsets = result.answer.iter().chain(&result.authority);
        rrsets.filter(|each| is_secure || each.security == Security::Secure).for_each(check_signed);
        let Question { qname, qtype } = &claim.question;
        if !is_secure {
            let may_be_insecure = SEEDS.signed.insecure.iter().any(|zone| zone == suffix(qname, 1));
            assert!(may_be_insecure, "a signed zone is downgraded: {claim:?}");
        } else if !claim.is_open && result.answer.iter().all(|rrset| rrset.rrtype != *qtype) {
            let target = result.answer.last().map_or(qname, |alias| &alias.rdatas[0]);
            check_denial(target, *qtype, result.rcode);
        }
        true
    }
}

/// Return the owner of the records for *name*: the name itself or a wildcard (RFC 4592).
fn source_of(name: &[u8]) -> Option<&'static Name> {
    let names = &SEEDS.signed.names;
    let encloser = ancestors(name).find(|above| names.contains(*above))?;
    names.get(name).or_else(|| names.get(&[b"\x01*", encloser].concat()))
}

fn signed_rrsets(name: &[u8], rrtype: u16) -> impl Iterator<Item = &SignedRRset> {
    let owner = source_of(name).map_or(name, Vec::as_slice);
    SEEDS.signed.rrsets.iter().filter(move |each| each.rrtype == rrtype && each.owner == owner)
}

fn check_signed(rrset: &OwnedRRset) {
    let mut signed = signed_rrsets(&rrset.owner, rrset.rrtype);
    let is_signed = signed.any(|each| each.rdatas == rrset.rdatas && rrset.ttl_s <= each.ttl_s);
    assert!(is_signed, "secure, but never signed: {rrset:?}");
}

fn check_denial(name: &[u8], qtype: u16, rcode: u16) {
    // The owners of NSEC3 records do not count as names (RFC 5155 section 7.2.8).
    let mut found = signed_rrsets(name, qtype).chain(signed_rrsets(name, CNAME));
    let has_data = found.any(|rrset| rrset.rrtype != NSEC3);
    let is_false = has_data || (rcode == NXDOMAIN && source_of(name).is_some());
    assert!(!is_false, "a false denial is secure: {} {qtype} {rcode}", name.escape_ascii());
}
