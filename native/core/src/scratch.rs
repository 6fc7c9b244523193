//! Room to compose answers in.

use std::net::{IpAddr, Ipv4Addr};

use crate::decision::{Facts, ERROR};
use crate::lookup::Owners;
use crate::message::Suffixes;
use crate::sections::{Entry, Names, Place};

/// Room that `respond` works in, kept from one packet to the next so that nothing is allocated.
pub struct Scratch {
    pub(crate) names: Names,
    pub(crate) entries: Vec<Entry<'static>>,
    pub(crate) owners: Owners,
    pub(crate) suffixes: Suffixes,
    pub(crate) subject: Option<Place>,
    pub(crate) facts: Facts,
    /// The place of the client's view, counted from 1; 0: it has none.
    pub(crate) view_number: u8,
    /// The punt is of a question that none of our zones has a part of the answer to, and that the
    /// client may have resolved.
    pub(crate) is_to_resolve: bool,
    /// None of our zones encloses the name of that question.
    pub(crate) is_outside: bool,
    /// The scope of the cached replies that its client may have.
    pub(crate) scope: u16,
    /// The address that a listed router has named, or else the source address of the query.
    pub(crate) real_address: IpAddr,
}

impl Default for Scratch {
    fn default() -> Self {
        Scratch {
            names: Names::default(),
            entries: Vec::new(),
            owners: Owners::default(),
            suffixes: Suffixes::default(),
            subject: None,
            facts: ERROR,
            view_number: 0,
            is_to_resolve: false,
            is_outside: false,
            scope: 0,
            real_address: Ipv4Addr::UNSPECIFIED.into(),
        }
    }
}

impl Scratch {
    /// The facts about the last reply.
    pub fn facts(&self) -> Facts {
        self.facts
    }

    /// The name that the last reply is counted under: the root for an error.
    pub fn subject(&self) -> &[u8] {
        self.subject.map_or(b"\0", |place| self.names.get(place))
    }
}
