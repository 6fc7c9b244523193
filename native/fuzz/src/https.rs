//! What must hold of frames of HTTP/2, whatever their octets.
//!
//! An input is what a client sent; the same octets are taken for replies too.

use dns_node_core::doh::{compose_responses, read_requests, Room};

const TABLE: [(&[u8], &[u8]); 6] = [
    (b"content-type", b"application/dns-message"),
    (b":method", b"GET"),
    (b":method", b"POST"),
    (b":path", b"/dns-query"),
    (b"content-length", b""),
    (b":scheme", b"https"),
];
const ROOM: Room = Room { last_stream: 0, streams: 3, bodies_octets: 40 };

/// A GET, a GET in the Huffman code, a POST, and a reply.
pub const SEEDS: [&[u8]; 4] = [
    b"\0\0\x23\x01\x05\0\0\0\x01\x82\x86\x04\x1F/dns-query?dns=AAABAAAAAAAAAAAA",
    b"\0\0\x1C\x01\x05\0\0\0\x03\x82\x86\x04\x98\x62\x4A\x90\xB7\x6B\x4B\
      \x67\xAF\xF2\x4A\x91\x04\x30\xC3\x76\x18\x61\x86\x18\x61\x86\x18\x61\x87",
    b"\0\0\x08\x01\x04\0\0\0\x05\x83\x86\x84\x81\x05\x0212\
      \0\0\x0C\0\x01\0\0\0\x05\0\0\x01\0\0\0\0\0\0\0\0\0",
    b"\0\x23\0\0\x80\0\0\x01\0\x01\0\0\0\0\x01a\0\0\x01\0\x01\
      \xC0\x0C\0\x01\0\x01\0\0\0\x3C\0\x04\xC0\0\x02\x01",
];

/// Read *input* as requests, and respond to them; nothing may exceed its room.
pub fn read_frames(input: &[u8]) {
    let table = |index: usize| TABLE.get(index.checked_sub(1)?).copied();
    let found = read_requests(input, b"/dns-query", &table, ROOM);
    assert!(found.consumed <= input.len() && found.bodies_octets <= ROOM.bodies_octets);
    assert!(found.streams.len() <= ROOM.streams && found.streams.is_sorted_by(|a, b| a < b));
    assert!(!SEEDS[..3].contains(&input) || found.consumed == input.len(), "a plain request");
    for replies in [input, &found.queries] {
        assert!(compose_responses(&[1, 3, 5], replies, (50, 80), &[b' '; 29], |_| ()) <= 80);
    }
}
