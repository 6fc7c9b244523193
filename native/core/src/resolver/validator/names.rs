//! The operations on names that validation needs (`dns_node.wire.names`).

use crate::resolver::question::{ancestors, Name, ROOT};

fn labels(name: &[u8]) -> impl Iterator<Item = &[u8]> {
    ancestors(name).filter(|name| *name != ROOT).map(|name| &name[1..=usize::from(name[0])])
}

/// Return the number of labels, not counting the root.
pub fn label_count(name: &[u8]) -> usize {
    ancestors(name).count() - 1
}

/// Return the wildcard directly below *encloser*.
pub fn wildcard_at(encloser: &[u8]) -> Name {
    [b"\x01*", encloser].concat()
}

/// Return the names below *apex* down to *name*, the highest first.
pub fn between<'n>(apex: &[u8], name: &'n [u8]) -> Vec<&'n [u8]> {
    let mut names: Vec<_> = ancestors(name).take_while(|each| *each != apex).collect();
    names.reverse();
    names
}

/// Return a key that sorts names in the canonical order (RFC 4034 section 6.1).
pub fn canonical_key(name: &[u8]) -> Vec<u8> {
    // The key is built backwards. Zero ends a label, so the two lowest octets are escaped.
    let mut key = Vec::with_capacity(name.len());
    for label in labels(name) {
        key.push(0);
        for &octet in label.iter().rev() {
            match octet {
                0 | 1 => key.extend([octet + 1, 1]),
                _ => key.push(octet),
            }
        }
    }
    key.reverse();
    key
}

/// Return *name* as absolute text, with special octets escaped.
pub fn name_text(name: &[u8]) -> String {
    let mut text = String::from(if name == ROOT { "." } else { "" });
    for label in labels(name) {
        for &octet in label {
            match octet {
                _ if b"\"().;\\@$".contains(&octet) => text.extend(['\\', octet.into()]),
                _ if octet.is_ascii_graphic() => text.push(octet.into()),
                _ => text += &format!("\\{octet:03}"),
            }
        }
        text.push('.');
    }
    text
}
