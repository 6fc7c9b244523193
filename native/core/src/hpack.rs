//! Header blocks of HTTP/2 (RFC 7541) that leave the dynamic table alone.
//!
//! `dns_node.transports.http.header_decoder` is the definition, and keeps the table.

use std::borrow::Cow;

/// The name and the value of a field.
pub type Field<'a> = (&'a [u8], &'a [u8]);

/// `FIELDS_OCTETS_MAX` of the definition, where each field counts `FIELD_OCTETS` more.
const FIELDS_OCTETS_MAX: usize = 16_384;
const FIELD_OCTETS: usize = 32;

/// The letters of the Huffman code by their number of bits (appendix B).  The code is canonical, so
/// their order gives the bits.  Letters with longer codes are rare in requests, and are handed up.
const LETTERS: [(u32, &[u8]); 6] = [
    (5, b"012aceiost"),
    (6, b" %-./3456789=A_bdfghlmnpru"),
    (7, b":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz"),
    (8, b"&*,;XZ"),
    (10, b"!\"()?"),
    (11, b"'+|"),
];
const BITS_MAX: u32 = 11;

/// By the next `BITS_MAX` bits: the letter and its number of bits, which is 0 for a longer code.
static CODES: [(u8, u8); 1 << BITS_MAX] = {
    let mut codes = [(0, 0); 1 << BITS_MAX];
    let (mut row, mut at) = (0, 0);
    while row < LETTERS.len() {
        let (bits, letters) = LETTERS[row];
        let mut place = 0;
        while place < letters.len() << (BITS_MAX - bits) {
            codes[at] = (letters[place >> (BITS_MAX - bits)], bits as u8);
            at += 1;
            place += 1;
        }
        row += 1;
    }
    codes
};

/// Give *take* the name and value of each field in *block*; *table* returns a field by its index.
///
/// Returns None if the block is malformed, too large or changes the table, or if *take* does.
pub fn read_fields<'a>(
    mut block: &'a [u8],
    table: &impl Fn(usize) -> Option<Field<'a>>,
    mut take: impl FnMut(&[u8], Cow<'a, [u8]>) -> Option<()>,
) -> Option<()> {
    let mut size_octets = 0;
    while let Some(first) = block.first() {
        let (name, value) = match first {
            0x80.. => {
                let (name, value) = table(take_integer(&mut block, 0x7F)?)?;
                (name.into(), value.into())
            }
            0x20.. => return None,
            _ => match take_integer(&mut block, 0x0F)? {
                0 => (take_string(&mut block)?, take_string(&mut block)?),
                index => (table(index)?.0.into(), take_string(&mut block)?),
            },
        };
        size_octets += name.len() + value.len() + FIELD_OCTETS;
        if size_octets > FIELDS_OCTETS_MAX {
            return None;
        }
        take(&name, value)?;
    }
    Some(())
}

/// Take an integer of up to three octets (section 5.1).
fn take_integer(block: &mut &[u8], mask: u8) -> Option<usize> {
    let start = usize::from(mask);
    let (number, rest) = match *block {
        [first, rest @ ..] if first & mask < mask => (usize::from(first & mask), rest),
        [_, low @ ..0x80, rest @ ..] => (start + usize::from(*low), rest),
        [_, low, high @ ..0x80, rest @ ..] => {
            (start + usize::from(low & 0x7F) + (usize::from(*high) << 7), rest)
        }
        _ => return None,
    };
    *block = rest;
    Some(number)
}

/// Take a string (section 5.2).
fn take_string<'a>(block: &mut &'a [u8]) -> Option<Cow<'a, [u8]>> {
    let is_coded = block.first()? & 0x80 != 0;
    let size = take_integer(block, 0x7F)?;
    let (octets, rest) = block.split_at_checked(size)?;
    *block = rest;
    Some(if is_coded { decode_huffman(octets)?.into() } else { octets.into() })
}

fn decode_huffman(mut octets: &[u8]) -> Option<Vec<u8>> {
    let mut text = Vec::with_capacity(octets.len() * 8 / 5);
    // The `count` bits that are still to be decoded are the highest of `bits`.
    let (mut bits, mut count) = (0u64, 0);
    loop {
        while let (..=56, [octet, rest @ ..]) = (count, octets) {
            bits |= u64::from(*octet) << (56 - count);
            count += 8;
            octets = rest;
        }
        if count < 8 && bits.leading_ones() == count {
            return Some(text); // only the padding is left
        }
        let (letter, size) = CODES[(bits >> (64 - BITS_MAX)) as usize];
        if size == 0 {
            return None;
        }
        count = count.checked_sub(size.into())?;
        bits <<= size;
        text.push(letter);
    }
}
