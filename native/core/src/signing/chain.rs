//! The ring of a zone's NSEC or NSEC3 records, while a change adds and removes links.
//!
//! The definition finds the next name in the store.  Here the stored links tell it, which saves
//! most looks: the ring is whole, because only this cluster's signer has written it.

use super::zone::{Name, Zone};
use crate::apply::records::name_key;

/// The links that the store has, by the owners of their records.
pub trait Links {
    /// Return the last link before *name*; the first one comes after the last.
    fn before(zone: &mut Zone<'_>, name: &[u8]) -> Option<Name>;
    /// Return the link that the record at *link* points to.
    fn after(zone: &mut Zone<'_>, link: &[u8]) -> Option<Name>;
}

#[derive(Default)]
pub struct Chain {
    pub added: Vec<Name>,
    pub gone: Vec<Name>,
}

impl Chain {
    /// Return the link that follows *link* after the change.
    pub fn next<L: Links>(&self, zone: &mut Zone<'_>, link: &Name) -> Option<Name> {
        let is_new = self.added.contains(link);
        let mut stored = if is_new { L::before(zone, link)? } else { link.clone() };
        for _ in 0..=self.gone.len() {
            stored = L::after(zone, &stored)?;
            if !self.gone.contains(&stored) {
                let from = place(link);
                let distance = |other: &&Name| (place(other) <= from, place(other));
                return self.added.iter().chain([&stored]).min_by_key(distance).cloned();
            }
        }
        None
    }

    /// Return the link that comes before *name* after the change.
    pub fn previous<L: Links>(&self, zone: &mut Zone<'_>, name: &Name) -> Option<Name> {
        let mut stored = L::before(zone, name)?;
        while self.gone.contains(&stored) {
            stored = L::before(zone, &stored)?;
        }
        let from = place(name);
        let nearness = |other: &&Name| (place(other) < from, place(other));
        self.added.iter().chain([&stored]).max_by_key(nearness).cloned()
    }
}

/// Return what sorts names in canonical order.
fn place(name: &[u8]) -> Option<Vec<u8>> {
    name_key(0, name)
}

/// Append the type bit maps of *types* (RFC 4034 section 4.1.2).
pub fn append_types(mut types: Vec<u16>, out: &mut Vec<u8>) {
    types.sort_unstable();
    for window in types.chunk_by(|one, next| one >> 8 == next >> 8) {
        let (mut bits, mut size) = ([0; 32], 0);
        for rrtype in window {
            size = usize::from(rrtype & 0xFF) / 8 + 1;
            bits[size - 1] |= 0x80 >> (rrtype & 7);
        }
        out.extend([(window[0] >> 8) as u8, size as u8]);
        out.extend(&bits[..size]);
    }
}
