//! Entries of the RRset cache from files, Redis and other workers: what is accepted survives
//! packing, is found unchanged, and makes a well-formed reply or none.
//!
//! An input is the state of an entry, its type in two octets, and its packed data.

use dns_node_core::resolver::cache::packing::{pack_negative, pack_rrset};
use dns_node_core::resolver::cache::rrset_cache::{RRsetCache, WHOLE_NAME};
use dns_node_core::resolver::cache::rrset_entry::{Kind, RRsetEntry, State};
use dns_node_core::resolver::pipeline::client_reply::Composer;
use dns_node_core::resolver::question::{
    Claim, Credibility, LookupResult, Outcome, OwnedRRset, Question, Security, NXDOMAIN, ROOT,
};
use dns_node_core::rrtypes::A;

use crate::resolver::seeds::{NOW_S, SEEDS};
use crate::resolver::steps::{compose, is_name};
use crate::resolver::validation::genuine_claims;

const OWNER: &[u8] = b"\x03www\x07example\0";
const TTL_S: u32 = 60;

pub fn seeds() -> Vec<Vec<u8>> {
    let input = |claim: &Claim| {
        let (kind, rrtype) = match claim.answer.first() {
            Some(rrset) => (Kind::RRset, rrset.rrtype),
            None if claim.rcode == NXDOMAIN => (Kind::Negative, WHOLE_NAME),
            None => (Kind::Negative, claim.question.qtype),
        };
        let state = State { kind, credibility: Credibility::Answer, security: Security::Secure };
        let packed = pack(&claim.answer, &claim.authority);
        [&[state.to_bits()][..], &rrtype.to_be_bytes(), &packed].concat()
    };
    genuine_claims().iter().map(input).collect()
}

pub fn checker() -> impl FnMut(&[u8]) -> bool {
    let mut composer = Composer::default();
    move |input| check(input, &mut composer).is_some()
}

fn pack(answer: &[OwnedRRset], authority: &[OwnedRRset]) -> Vec<u8> {
    answer.first().map_or_else(
        || pack_negative(authority, TTL_S),
        |rrset| pack_rrset(rrset, authority, TTL_S),
    )
}

fn check(input: &[u8], composer: &mut Composer) -> Option<()> {
    let (&[bits, high, low], packed) = input.split_first_chunk()?;
    let (state, rrtype) = (State::from_bits(bits)?, u16::from_be_bytes([high, low]));
    let expires_s = NOW_S + f64::from(TTL_S);
    let parse = |packed: &[u8]| RRsetEntry::parse((OWNER, rrtype), packed, state, expires_s);
    let entry = parse(packed).filter(|entry| !entry.is(Kind::Tombstone))?;
    let data = entry.unpack(TTL_S).expect("an accepted entry can be unpacked");
    let repacked = parse(&pack(&data.answer, &data.authority)).expect("a packed entry is accepted");
    assert_eq!(repacked.unpack(TTL_S).as_ref(), Some(&data));

    let mut cache = RRsetCache::new(1 << 20, SEEDS.settings.cache, true);
    cache.load(entry, NOW_S);
    let question = Question::new(OWNER, if rrtype == WHOLE_NAME { A } else { rrtype });
    assert_eq!(cache.look_up(&question, expires_s, false, ROOT), None, "the entry has expired");
    let alias = cache.look_up(&Question::new(OWNER, A), NOW_S, false, ROOT);
    assert!(alias.and_then(|alias| alias.target).is_none_or(|target| is_name(&target)));
    let found = cache.look_up(&question, NOW_S, false, ROOT)?;
    assert_eq!(found, data);
    let LookupResult { rcode, answer, authority, .. } = found;
    compose(composer, &question, &Outcome { rcode, answer, authority, ..Outcome::default() })?;
    Some(())
}
