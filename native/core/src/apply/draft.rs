//! The store as one command changes it, before anything is written
//! (`dns_node.cluster.operations.draft` and `finalize`).

use super::command::{Command, Operation};
use super::header::Header;
use super::records::edit_node;
use super::rows::{Rows, Stored, Table, Value};
use super::usual::{require, READ_OCTETS_MAX};
use super::zone::{self, Zone};
use crate::rrtypes::{ANY, DS, SOA};
use crate::zone_file::encoding::{append_array, append_number, append_text, NONE};

/// How the keys of notes begin, which belong to records (`note_keys.PREFIX`).
const NOTES: &[u8] = b"powerdns ";

pub struct Draft<'r, 'e, S> {
    rows: &'r mut Rows<S>,
    zones: Vec<Zone>,
    keys: Vec<KeyDiff<'e>>,
}

struct KeyDiff<'e> {
    key: &'e [u8],
    before: Value,
    after: Option<&'e [u8]>,
}

/// Everything that a command changes.
pub struct Effects<'e> {
    pub zones: Vec<zone::Change>,
    keys: Vec<KeyDiff<'e>>,
}

impl<'r, 'e, S: Stored> Draft<'r, 'e, S> {
    pub fn new(rows: &'r mut Rows<S>) -> Self {
        Draft { rows, zones: Vec::new(), keys: Vec::new() }
    }

    pub fn carry_out(&mut self, operation: &Operation<'e>) -> Option<()> {
        match *operation {
            Operation::SetKey { key, value } => {
                require(!key.starts_with(NOTES) && self.keys.iter().all(|diff| diff.key != key))?;
                let before = self.rows.get(Table::Kv, &[b"k", key].concat())?;
                require(before.as_deref() != value)?;
                require(before.iter().all(|text| std::str::from_utf8(text).is_ok()))?;
                self.keys.push(KeyDiff { key, before, after: value });
            }
            Operation::Records { owner, rrtype, ref edit, zone: named } => {
                let header = match named {
                    Some(apex) => Header::at(self.rows, apex)?,
                    None => Header::enclosing(self.rows, owner)?,
                };
                // The DS records of an apex belong to the zone above, and its SOA and NS stay.
                require(rrtype != SOA && (owner != header.apex || !matches!(rrtype, DS | ANY)))?;
                let at = self.open(header)?;
                let zone = &mut self.zones[at];
                require(!zone.is_signed())?;
                zone.is_named |= named.is_some();
                edit_node(zone.edit(self.rows, owner)?, rrtype, edit)?;
                self.require_cheap()?;
            }
            Operation::PutSigned { apex, ref nodes } => {
                let header = Header::at(self.rows, apex)?;
                let at = self.open(header)?;
                for (owner, rrsets) in nodes {
                    *self.zones[at].edit(self.rows, owner)? =
                        rrsets.iter().map(|rrset| (rrset.rrtype, rrset.clone())).collect();
                    self.require_cheap()?;
                }
            }
        }
        Some(())
    }

    /// Return where the zone with *header* is among the zones of the command.
    fn open(&mut self, header: Header) -> Option<usize> {
        if let Some(at) = self.zones.iter().position(|zone| zone.apex() == header.apex) {
            return Some(at);
        }
        self.zones.push(Zone::open(self.rows, header)?);
        Some(self.zones.len() - 1)
    }

    fn require_cheap(&self) -> Option<()> {
        require(self.zones.iter().map(|zone| zone.read_octets).sum::<usize>() <= READ_OCTETS_MAX)
    }

    pub fn finalize(self, serial_floor: u32) -> Option<Effects<'e>> {
        let zones = self.zones.into_iter().map(|zone| zone.finalize(self.rows, serial_floor));
        Some(Effects { zones: zones.collect::<Option<_>>()?, keys: self.keys })
    }
}

impl Effects<'_> {
    /// Return the row of *revision* in table `history` (`dns_node.store.history`).
    pub fn compose_history(&self, command: &Command<'_>, revision: u64) -> Vec<u8> {
        let mut row = Vec::with_capacity(512);
        append_array(10, &mut row);
        append_number(revision, &mut row);
        append_number(command.proposed_at_ms, &mut row);
        for text in [command.door, command.actor, command.reason] {
            append_text(text, &mut row);
        }
        append_array(self.zones.len(), &mut row);
        self.zones.iter().for_each(|zone| row.extend_from_slice(&zone.diff));
        append_array(self.keys.len(), &mut row);
        for KeyDiff { key, before, after } in &self.keys {
            append_array(3, &mut row);
            for text in [Some(*key), before.as_deref(), *after] {
                match text {
                    Some(text) => append_text(text, &mut row),
                    None => row.push(NONE),
                }
            }
        }
        append_array(0, &mut row); // other changes
        append_text(command.node, &mut row);
        append_array(0, &mut row); // settings
        row
    }

    pub fn write(self, rows: &mut Rows<impl Stored>) {
        self.zones.into_iter().for_each(|zone| zone.write(rows));
        for KeyDiff { key, before, after } in self.keys {
            rows.set(Table::Kv, [b"k", key].concat(), before.as_deref(), after.map(<[u8]>::to_vec));
        }
    }
}
