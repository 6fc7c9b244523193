//! The row of a zone in table `zones`, changed in place (`dns_node.store.layout`).

use std::ops::Range;

use super::rows::{Rows, Stored, Table};
use super::usual::require;
use crate::name::Owner;
use crate::zone_file::digest::Digest;
use crate::zone_file::node::flags;

/// Where a number is in the row.
pub type Field = Range<usize>;

pub const ZONE_ID: Field = 0..4;
pub const SERIAL: Field = 4..8;
pub const FLAGS: Field = 8..10;
pub const NEGATIVE_TTL_S: Field = 10..14;
pub const NAMES: Field = 14..18;
pub const RECORDS: Field = 18..26;
const CUTS: Field = 26..30;
pub const DNAMES: Field = 30..34;
const WILDCARDS: Field = 34..38;
pub const LAYERS: Field = 38..40;
const DIGEST: Range<usize> = 40..72;

#[derive(Clone)]
pub struct Header {
    pub apex: Vec<u8>,
    pub key: Vec<u8>,
    pub row: Vec<u8>,
}

impl Header {
    /// Return the header of the zone at exactly *apex*.
    pub fn at(rows: &mut Rows<impl Stored>, apex: &[u8]) -> Option<Header> {
        Header::enclosing(rows, apex).filter(|header| header.apex == apex)
    }

    /// Return the header of the closest zone that encloses *name*.
    pub fn enclosing(rows: &mut Rows<impl Stored>, name: &[u8]) -> Option<Header> {
        let mut owner = Owner::default();
        require(owner.set(name))?;
        for depth in (0..=owner.depth()).rev() {
            if let Some(row) = rows.get(Table::Zones, owner.zone_key(depth))? {
                require(row.len() > DIGEST.end)?;
                let apex = owner.name_at(depth).to_vec();
                return Some(Header { apex, key: owner.zone_key(depth).to_vec(), row });
            }
        }
        None
    }

    pub fn get(&self, field: Field) -> u64 {
        self.row[field].iter().fold(0, |sum, octet| sum << 8 | u64::from(*octet))
    }

    /// None if *number* does not fit.
    pub fn set(&mut self, field: Field, number: u64) -> Option<()> {
        let octets = number.to_be_bytes();
        let (high, low) = octets.split_at(octets.len() - field.len());
        self.row[field].copy_from_slice(low);
        require(high.iter().all(|octet| *octet == 0))
    }

    /// Return where the zone comes from, if it has no layers.
    pub fn origin(&self) -> Option<&[u8]> {
        let kind_end = DIGEST.end + 1 + usize::from(self.row[DIGEST.end]);
        let (size, origin) = self.row.get(kind_end..)?.split_first_chunk()?;
        (usize::from(u16::from_be_bytes(*size)) == origin.len()).then_some(origin)
    }

    /// Add a *row* of table `names` to the counts and the digest, or subtract it (*sign* -1).
    pub fn tally(&mut self, key: &[u8], row: &[u8], sign: i64) -> Option<()> {
        let has = |flag| i64::from(row[0] & flag != 0);
        let records = u32::from_be_bytes(row[4..8].try_into().ok()?).into();
        let counts = [
            (NAMES, 1),
            (RECORDS, records),
            (CUTS, has(flags::CUT)),
            (DNAMES, has(flags::DNAME)),
            (WILDCARDS, has(flags::WILDCARD)),
        ];
        for (field, count) in counts {
            self.set(field.clone(), self.get(field).checked_add_signed(sign * count)?)?;
        }
        let mut digest = Digest::from_octets(self.row[DIGEST].try_into().ok()?);
        let mut hash = Digest::default();
        hash.add_row(&key[ZONE_ID.end..], row);
        match sign {
            1 => digest.add(hash),
            _ => digest.subtract(hash),
        }
        self.row[DIGEST].copy_from_slice(&digest.octets());
        Some(())
    }
}
