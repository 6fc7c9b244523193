//! Zones as the clients of one view see them (`dns_node.dns.zone.overlay`): the published rows of
//! its layer over those of the base zone.
//!
//! All keys here are those of the base zone.  What `Snapshot` keeps from one query to the next is
//! about the base zone, or is kept under `ZoneHeader::seen_id`.

use crate::data_file::Damage;
use crate::name::{Owner, KEY_ROOM};
use crate::page::Row;
use crate::rows::{Node, ZoneHeader};
use crate::rrtypes::NSEC3;
use crate::snapshot::{Below, Found, Neighbours, Snapshot, Zone};
use crate::tree::Seat;

/// The list of the NSEC3 hashes of a zone lies under its zone id with this bit.
pub const LIST_BIT: u32 = 1 << 31;

/// The type in a row of a layer that says that the view does not have the name.
const HIDDEN: u16 = 0;

/// Hidden names that one search passes.  Python remembers where longer runs end.
const RUN_MAX: usize = 512;
const LONG_RUN: Damage = Damage("a long run of hidden names");

/// A revision for the clients of one view.
#[derive(Clone, Copy)]
pub struct Overlay<'v, 'a> {
    snapshot: &'v Snapshot<'a>,
    view_name: &'v [u8],
    hidden: &'v [Vec<u8>],
    withheld: &'v [Vec<u8>],
}

/// Whether *zone* is a copy of the root zone. The resolver needs it only in place of root servers.
#[inline]
pub fn is_root_copy(zone: &Zone) -> bool {
    zone.depth == 0 && zone.header.is_secondary
}

impl<'a> Snapshot<'a> {
    /// Return the zones for the clients of the view called *view_name* (empty: of none), who can't
    /// see those at the apexes in *hidden*, which are sorted wire names.  A lookup that reaches a
    /// zone in *withheld*, which is sorted too, falls back to Python.
    #[inline]
    pub fn seen_by<'v>(
        &'v self,
        view_name: &'v [u8],
        hidden: &'v [Vec<u8>],
        withheld: &'v [Vec<u8>],
    ) -> Overlay<'v, 'a> {
        Overlay { snapshot: self, view_name, hidden, withheld }
    }
}

impl<'a> Overlay<'_, 'a> {
    #[inline]
    fn is_hidden(&self, owner: &Owner, depth: usize) -> bool {
        !self.hidden.is_empty()
            && self.hidden.binary_search_by(|apex| apex[..].cmp(owner.name_at(depth))).is_ok()
    }

    /// Say whether the name at *depth* of *owner* is the apex of a zone.
    pub fn is_apex(&self, owner: &mut Owner, depth: usize) -> Result<bool, Damage> {
        Ok(!self.is_hidden(owner, depth) && self.snapshot.is_apex(owner, depth)?)
    }

    /// Return the zone with the longest apex that is at or above the name at *depth* of *owner*.
    #[inline]
    pub fn enclosing_zone(&self, owner: &mut Owner, depth: usize) -> Result<Option<Zone>, Damage> {
        let found = match self.snapshot.known_zone(owner, depth) {
            Some((zone, layers)) if layers.is_empty() && self.hidden.is_empty() => Some(zone),
            _ => self.seen_zone(owner, depth)?,
        };
        let Some(zone) = found.filter(|zone| !is_root_copy(zone)) else { return Ok(None) };
        match self.withheld.binary_search_by(|apex| apex[..].cmp(owner.name_at(zone.depth))) {
            Ok(_) => Err(Damage("a withheld zone")),
            Err(_) => Ok(Some(zone)),
        }
    }

    #[inline(never)]
    fn seen_zone(&self, owner: &mut Owner, mut depth: usize) -> Result<Option<Zone>, Damage> {
        while let Some((mut zone, layers)) = self.snapshot.enclosing_zone(owner, depth)? {
            if !self.is_hidden(owner, zone.depth) {
                if !layers.is_empty() {
                    zone.header = zone.header.seen_by(self.view_name, layers)?;
                }
                return Ok(Some(zone));
            }
            let Some(above) = zone.depth.checked_sub(1) else { break };
            depth = above;
        }
        Ok(None)
    }

    /// Return the RRsets at *depth* of *owner* in *zone*, None when no record is there.
    #[inline]
    pub fn node(
        &self,
        zone: &Zone,
        owner: &mut Owner,
        depth: usize,
    ) -> Result<Option<Node<'a>>, Damage> {
        self.node_at(zone, owner.name_key(zone.header.zone_id, depth))
    }

    /// Return the RRsets of the name with this key in *zone*.
    #[inline]
    pub fn node_at(&self, zone: &Zone, key: &[u8]) -> Result<Option<Node<'a>>, Damage> {
        if let Some(layer_id) = zone.header.layer_id {
            if let Some(row) = self.row_under(layer_id.get(), key)? {
                return Ok((!row.has(HIDDEN)?).then_some(row));
            }
        }
        self.snapshot.node_at(key)
    }

    /// Return the row that lies under *zone_id* for the name with this key.
    pub fn row_under(&self, zone_id: u32, key: &[u8]) -> Result<Option<Node<'a>>, Damage> {
        self.snapshot.node_at(key_under(zone_id, key, &mut [0; KEY_ROOM])?)
    }

    /// Return the RRsets of the name with this key in *zone*, or what is next to its place.
    #[inline]
    pub fn node_or_neighbours(&self, zone: &Zone, key: &[u8]) -> Result<Found<'a>, Damage> {
        if zone.header.layer_id.is_none() {
            return self.snapshot.node_or_neighbours(key);
        }
        self.seen_node_or_neighbours(zone, key)
    }

    #[inline(never)]
    fn seen_node_or_neighbours(&self, zone: &Zone, key: &[u8]) -> Result<Found<'a>, Damage> {
        match self.node_at(zone, key)? {
            Some(node) => Ok(Ok(node)),
            None => self.neighbours(zone, key).map(Err),
        }
    }

    /// Return what is next to the name with this key in *zone*.
    pub fn neighbours(&self, zone: &Zone, key: &[u8]) -> Result<Neighbours<'a>, Damage> {
        let following = self.next_name(&zone.header, key, true)?;
        Ok(Neighbours { preceding: self.preceding(zone, key)?, following })
    }

    /// Return the owner key of the last name before *key* in *zone*.
    #[inline]
    pub fn preceding(&self, zone: &Zone, key: &[u8]) -> Result<Option<&'a [u8]>, Damage> {
        match zone.header.layer_id {
            None => self.snapshot.preceding(key),
            Some(_) => self.next_name(&zone.header, key, false),
        }
    }

    /// Return the owner key of the last row before *key* in the lists of the NSEC3 hashes of
    /// *zone*, whose apex has *apex_key*.
    pub fn preceding_hash(
        &self,
        zone: &Zone,
        apex_key: &[u8],
        key: &[u8],
    ) -> Result<Option<&'a [u8]>, Damage> {
        let Some(layer_id) = zone.header.layer_id else { return self.snapshot.preceding(key) };
        let mut room = [0; KEY_ROOM];
        let start = key_under(layer_id.get(), apex_key, &mut room)?.len();
        self.next_shown(Some(layer_id.get() | LIST_BIT), key, false, |listed, _| {
            // The name of the list comes first, then the label of the record's owner.
            let (Some(label), Some(end)) = (listed.get(33..), room.get_mut(start..start + 33))
            else {
                return Ok(true);
            };
            end.copy_from_slice(label.first_chunk::<33>().ok_or(Damage("a listed hash"))?);
            self.snapshot.node_at(&room[..start + 33])?.map_or(Ok(true), |row| row.has(NSEC3))
        })
    }

    fn next_name(
        &self,
        header: &ZoneHeader,
        key: &[u8],
        is_forward: bool,
    ) -> Result<Option<&'a [u8]>, Damage> {
        self.next_shown(header.layer_id.map(u32::from), key, is_forward, |_, row| {
            row.map_or(Ok(true), |row| Ok(!Node::new(row)?.has(HIDDEN)?))
        })
    }

    /// Return the nearest owner key in one direction from *key* that the base zone or the layer
    /// has, and that *is_shown* accepts, given the key and the layer's row.
    fn next_shown(
        &self,
        layer_id: Option<u32>,
        key: &[u8],
        is_forward: bool,
        mut is_shown: impl FnMut(&[u8], Option<&[u8]>) -> Result<bool, Damage>,
    ) -> Result<Option<&'a [u8]>, Damage> {
        let mut base = Cursor::beside(self.snapshot, key, is_forward)?;
        let Some(layer_id) = layer_id else { return Ok(base.row.map(|row| row.key)) };
        let mut room = [0; KEY_ROOM];
        let mut layer =
            Cursor::beside(self.snapshot, key_under(layer_id, key, &mut room)?, is_forward)?;
        for _ in 0..RUN_MAX {
            let keys = [&base.row, &layer.row].into_iter().flatten().map(|row| row.key);
            let Some(nearest) = (if is_forward { keys.min() } else { keys.max() }) else {
                return Ok(None);
            };
            let own = layer.pass(nearest)?;
            if is_shown(nearest, own)? {
                return Ok(Some(nearest));
            }
            base.pass(nearest)?;
        }
        Err(LONG_RUN)
    }

    /// Return the RRsets at the apex of *zone*, in which *owner* is.  Most negative answers need
    /// it, so the last one is kept.
    pub fn apex(&self, zone: &Zone, owner: &mut Owner) -> Result<Option<Node<'a>>, Damage> {
        let seen_id = zone.header.seen_id();
        match self.snapshot.apex.get() {
            Some((known, node)) if known == seen_id => Ok(node),
            _ => {
                let node = self.node(zone, owner, zone.depth)?;
                self.snapshot.apex.set(Some((seen_id, node)));
                Ok(node)
            }
        }
    }

    /// Return what is at the wildcard below the name at *depth* of *owner*.  Most names that do not
    /// exist would be just below the apex, so the last wildcard there is kept.
    pub fn wildcard(
        &self,
        zone: &Zone,
        owner: &mut Owner,
        depth: usize,
    ) -> Result<Below<'a>, Damage> {
        let seen_id = zone.header.seen_id();
        match self.snapshot.wildcard.get() {
            Some((known, found)) if known == seen_id && depth == zone.depth => return Ok(found),
            _ => {}
        }
        let mut room = [0; KEY_ROOM];
        let key = owner.wildcard_key(zone.header.zone_id, depth, &mut room);
        let found = if zone.header.layer_id.is_none() {
            self.snapshot.node_or_any_below(key)?
        } else if let Some(node) = self.node_at(zone, key)? {
            Ok(node)
        } else {
            let following = self.next_name(&zone.header, key, true)?;
            Err(following.is_some_and(|following| following.starts_with(&key[4..])))
        };
        if depth == zone.depth {
            self.snapshot.wildcard.set(Some((seen_id, found)));
        }
        Ok(found)
    }
}

/// Return *key* with another zone id.
fn key_under<'r>(
    zone_id: u32,
    key: &[u8],
    room: &'r mut [u8; KEY_ROOM],
) -> Result<&'r [u8], Damage> {
    let copy = room.get_mut(..key.len()).ok_or(Damage("an owner key"))?;
    copy.copy_from_slice(key);
    copy[..4].copy_from_slice(&zone_id.to_be_bytes());
    Ok(copy)
}

/// Goes through the rows under one zone id, in one direction.
struct Cursor<'a> {
    seat: Seat<'a>,
    prefix: [u8; 4],
    is_forward: bool,
    /// The row that comes next, with its owner key.
    row: Option<Row<'a>>,
}

impl<'a> Cursor<'a> {
    /// Begin with the row next to *key*.
    fn beside(snapshot: &Snapshot<'a>, key: &[u8], is_forward: bool) -> Result<Self, Damage> {
        let mut seat = snapshot.seek_name(key)?;
        if is_forward && seat.is_exact {
            seat.next()?;
        }
        let prefix = [key[0], key[1], key[2], key[3]];
        let mut cursor = Cursor { seat, prefix, is_forward, row: None };
        cursor.step()?;
        Ok(cursor)
    }

    fn step(&mut self) -> Result<(), Damage> {
        let row = if self.is_forward { self.seat.next()? } else { self.seat.previous()? };
        self.row =
            row.and_then(|row| Some(Row { key: row.key.strip_prefix(&self.prefix)?, ..row }));
        Ok(())
    }

    /// Go past the next row if it has this owner key; return its value then.
    fn pass(&mut self, key: &[u8]) -> Result<Option<&'a [u8]>, Damage> {
        let value = self.row.as_ref().filter(|row| row.key == key).map(|row| row.value);
        if value.is_some() {
            self.step()?;
        }
        Ok(value)
    }
}
