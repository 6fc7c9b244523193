//! The fields of one line: plain names, numbers and strings.  None stands for all that only the
//! definition reads.

use crate::name::NAME_OCTETS_MAX;

const LABEL_OCTETS_MAX: usize = 63;

/// The fields of a line, which blanks and tabs separate.
pub struct Fields<'l> {
    rest: &'l [u8],
}

impl<'l> Fields<'l> {
    /// The fields of *line*.
    pub fn new(line: &'l [u8]) -> Fields<'l> {
        Fields { rest: line }
    }

    fn skip_blanks(&mut self) {
        while let [b' ' | b'\t', rest @ ..] = self.rest {
            self.rest = rest;
        }
    }

    /// Return whether nothing follows.
    pub fn is_over(&mut self) -> bool {
        self.skip_blanks();
        self.rest.is_empty()
    }

    /// Return the next field, up to a blank; empty behind the last.
    pub fn word(&mut self) -> &'l [u8] {
        self.skip_blanks();
        let is_blank = |octet: &u8| matches!(octet, b' ' | b'\t');
        let end = self.rest.iter().position(is_blank).unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        word
    }

    /// Return a number of at most *largest*, in digits.
    pub fn number(&mut self, largest: u32) -> Option<u32> {
        parse_number(self.word()).filter(|number| *number <= largest)
    }

    /// Return the next string, with or without quotes, if it needs no escapes.
    pub fn string(&mut self) -> Option<&'l [u8]> {
        self.skip_blanks();
        if let [b'"', rest @ ..] = self.rest {
            let end = rest.iter().position(|octet| *octet == b'"')?;
            let (string, behind) = (&rest[..end], &rest[end + 1..]);
            if !matches!(behind, [] | [b' ' | b'\t', ..]) {
                return None;
            }
            self.rest = behind;
            let is_plain = |octet: &u8| matches!(octet, b' '..=b'~') && *octet != b'\\';
            return string.iter().all(is_plain).then_some(string);
        }
        let word = self.word();
        let is_plain = |octet: &u8| matches!(octet, b'!'..=b'~') && !b"\\\"();".contains(octet);
        (!word.is_empty() && word.iter().all(is_plain)).then_some(word)
    }
}

/// Return the number that *digits* write: at most ten of them.
pub fn parse_number(digits: &[u8]) -> Option<u32> {
    if digits.is_empty() || digits.len() > 10 || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let number = digits.iter().fold(0_u64, |sum, digit| sum * 10 + u64::from(digit - b'0'));
    u32::try_from(number).ok()
}

/// Append *text*, which is relative to *origin* without a final dot, to *wire*, as it is spelled.
pub fn append_name(text: &[u8], origin: &[u8], wire: &mut Vec<u8>) -> Option<()> {
    let begin = wire.len();
    if text == b"@" {
        wire.extend_from_slice(origin);
        return Some(());
    }
    let mut size_at = begin;
    wire.push(0);
    for octet in text {
        match octet {
            b'.' => {
                close_label(wire, size_at)?;
                size_at = wire.len();
                wire.push(0);
            }
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | b'*' | b'/' | b'-' => {
                wire.push(*octet)
            }
            _ => return None,
        }
    }
    if wire.len() - size_at > 1 {
        close_label(wire, size_at)?;
        wire.extend_from_slice(origin);
    } else if text.len() < 2 {
        return None; // the root, or nothing
    }
    (wire.len() - begin <= NAME_OCTETS_MAX).then_some(())
}

fn close_label(wire: &mut [u8], size_at: usize) -> Option<()> {
    let size = wire.len() - size_at - 1;
    wire[size_at] = size as u8;
    (1..=LABEL_OCTETS_MAX).contains(&size).then_some(())
}
