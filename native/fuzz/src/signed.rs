//! Replies of a signed zone: no mutation may get another record past the signatures.

use dns_node_core::recursion::zone_key::ZoneKey;
use ring::signature::{Ed25519KeyPair, KeyPair};

const ZONE: &[u8] = b"\x07example\0";
const WWW: &[u8] = b"\x03www\x07example\0";
const CDN: &[u8] = b"\x03cdn\x07example\0";
const TAG: u16 = 7;
const ED25519: u8 = 15;
const TTL_S: u32 = 300;
const HEADER_OCTETS: usize = 12;

const A: u16 = 1;
const CNAME: u16 = 5;
const SOA: u16 = 6;
const RRSIG: u16 = 46;
const NSEC: u16 = 47;

fn pair() -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a key")
}

/// The keys of the zone.
pub fn keys() -> Vec<ZoneKey> {
    let rdata = [&[1, 0, 3, ED25519], pair().public_key().as_ref()].concat();
    vec![ZoneKey::new(TAG, &rdata).expect("the algorithm is known")]
}

/// Replies to the question for `www.example`, all of them good at *now_s*: its type, then flags,
/// counts and all that is behind the question.
pub fn replies(now_s: f64) -> Vec<(u16, Vec<u8>, Vec<u8>)> {
    let signed = |owner: &[u8], rrtype: u16, rdata: &[u8]| sign(owner, rrtype, rdata, now_s as u32);
    let address = signed(WWW, A, &[192, 0, 2, 1]);
    let alias = [signed(WWW, CNAME, CDN), signed(CDN, A, &[192, 0, 2, 2])].concat();
    let soa = [ZONE, ZONE, &[0; 16], &TTL_S.to_be_bytes()].concat();
    // The types of the name are A, RRSIG and NSEC.
    let types = [ZONE, &[0, 6, 0x40, 0, 0, 0, 0, 3]].concat();
    let denial = [signed(ZONE, SOA, &soa), signed(WWW, NSEC, &types)].concat();
    vec![
        (A, b"\x84\0\0\x01\0\x02\0\0\0\0".to_vec(), address),
        (A, b"\x84\0\0\x01\0\x04\0\0\0\0".to_vec(), alias),
        (28, b"\x84\0\0\x01\0\0\0\x04\0\0".to_vec(), denial),
    ]
}

/// A record and its signature.
fn sign(owner: &[u8], rrtype: u16, rdata: &[u8], now: u32) -> Vec<u8> {
    let labels = if owner == ZONE { 1 } else { 2 };
    let mut signature = [&rrtype.to_be_bytes()[..], &[ED25519, labels]].concat();
    for number in [TTL_S, now + 86_400, now - 86_400] {
        signature.extend(number.to_be_bytes());
    }
    signature.extend(TAG.to_be_bytes());
    signature.extend_from_slice(ZONE);
    let record = compose(owner, rrtype, rdata);
    let made = pair().sign(&[&signature[..], &record].concat());
    signature.extend_from_slice(made.as_ref());
    [record, compose(owner, RRSIG, &signature)].concat()
}

fn compose(owner: &[u8], rrtype: u16, rdata: &[u8]) -> Vec<u8> {
    let size = (rdata.len() as u16).to_be_bytes();
    [owner, &rrtype.to_be_bytes(), &[0, 1], &TTL_S.to_be_bytes(), &size, rdata].concat()
}

/// What signatures cover of the records of a message: no TTLs, and names whole, in lower case.
pub fn signed_part(message: &[u8], question_octets: usize) -> Vec<u8> {
    let (mut part, mut at) = (Vec::new(), HEADER_OCTETS + question_octets);
    while at < message.len() {
        at = append_name(message, at, &mut part);
        let number = |at: usize| u16::from_be_bytes([message[at], message[at + 1]]);
        let (rrtype, end) = (number(at), at + 10 + usize::from(number(at + 8)));
        part.extend_from_slice(&message[at..at + 4]);
        at += 10;
        for _ in 0..usize::from(rrtype == CNAME) + 2 * usize::from(rrtype == SOA) {
            at = append_name(message, at, &mut part);
        }
        part.extend_from_slice(&message[at..end]);
        at = end;
    }
    part
}

/// Append the name at *at*, and return where it ends.
fn append_name(message: &[u8], at: usize, part: &mut Vec<u8>) -> usize {
    let size = usize::from(message[at]);
    if size >= 0xC0 {
        append_name(message, (size & 0x3F) << 8 | usize::from(message[at + 1]), part);
        return at + 2;
    }
    part.extend(message[at..=at + size].to_ascii_lowercase());
    match size {
        0 => at + 1,
        _ => append_name(message, at + 1 + size, part),
    }
}
