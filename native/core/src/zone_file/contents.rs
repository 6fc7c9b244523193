//! The records of a zone file, by owner and type, in the order of the file.

use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;

use crate::rrtypes::RRSIG;
use crate::spelling::{has_capitals, spelled_names};
use crate::zone_file::node::{Node, Spelling};

const NONE: u32 = u32::MAX;
const FIRST_SLOTS: usize = 16;

/// What became of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Taken {
    /// It is there now.
    Whole,
    /// It is not there: its RRset has another TTL, this one.
    OtherTtl(u32),
    /// There is no more room.
    Full,
}

/// Octets in `Contents::octets`.
#[derive(Clone, Copy)]
struct Piece {
    at: u32,
    size: u16,
}

struct Owner {
    name: Piece,
    first_set: u32,
    is_removed: bool,
}

/// The records of one type at one owner, or the signatures of that type.
struct Set {
    owner: u32,
    rrtype: u16,
    is_signatures: bool,
    /// Whether the data of a record have capitals.
    is_spelled: bool,
    /// Where the owner is, as the first record spells it; `NONE` without capitals.
    spelled_owner: u32,
    ttl_s: u32,
    /// Where the first record stands.
    place: u64,
    next: u32,
    first: u32,
    last: u32,
}

struct Record {
    rdata: Piece,
    /// Whether the spelled data follow the canonical ones.
    is_spelled: bool,
    next: u32,
}

/// The records of one file.
pub struct Contents {
    octets: Vec<u8>,
    owners: Vec<Owner>,
    sets: Vec<Set>,
    records: Vec<Record>,
    /// The owners by the hash of their names: a number of `owners` or `NONE`, with free slots.
    slots: Vec<u32>,
    hasher: RandomState,
}

impl Default for Contents {
    fn default() -> Self {
        Contents {
            octets: Vec::new(),
            owners: Vec::new(),
            sets: Vec::new(),
            records: Vec::new(),
            slots: vec![NONE; FIRST_SLOTS],
            hasher: RandomState::new(),
        }
    }
}

impl Contents {
    /// Add one record from *place*, as it is spelled.  The TTL of a signature does not matter.
    pub fn add(&mut self, name: &[u8], rrtype: u16, ttl_s: u32, rdata: &[u8], place: u64) -> Taken {
        let size = self.octets.len() + 2 * (name.len() + rdata.len());
        let (Ok(rdata_size), true) = (u16::try_from(rdata.len()), size < NONE as usize) else {
            return Taken::Full;
        };
        let capitals = spelled_names(rrtype, rdata).filter(|at| has_capitals(&rdata[at.clone()]));
        let is_signatures = rrtype == RRSIG;
        let rrtype = match rdata {
            [high, low, ..] if is_signatures => u16::from_be_bytes([*high, *low]),
            _ => rrtype,
        };
        let lower = has_capitals(name).then(|| name.to_ascii_lowercase());
        let owner = self.find_or_add(lower.as_deref().unwrap_or(name));
        let mut set = self.set_of(owner, rrtype, is_signatures);
        if let Some(known) = self.sets.get(set as usize) {
            if known.ttl_s != ttl_s && !is_signatures {
                return Taken::OtherTtl(known.ttl_s);
            }
        } else {
            set = self.sets.len() as u32;
            let next = self.owners[owner as usize].first_set;
            self.sets.push(Set {
                owner,
                rrtype,
                is_signatures,
                is_spelled: false,
                spelled_owner: if lower.is_some() { self.octets.len() as u32 } else { NONE },
                ttl_s,
                place,
                next,
                first: NONE,
                last: NONE,
            });
            if lower.is_some() {
                self.octets.extend_from_slice(name);
            }
            self.owners[owner as usize].first_set = set;
        }
        let at = self.octets.len() as u32;
        self.octets.extend_from_slice(rdata);
        let is_spelled = capitals.is_some();
        if let Some(names) = capitals {
            self.octets[at as usize..][names].make_ascii_lowercase();
            self.octets.extend_from_slice(rdata);
        }
        let record = self.records.len() as u32;
        self.records.push(Record { rdata: Piece { at, size: rdata_size }, is_spelled, next: NONE });
        let set = &mut self.sets[set as usize];
        set.is_spelled |= is_spelled;
        match self.records.get_mut(set.last as usize) {
            Some(last) => last.next = record,
            None => set.first = record,
        }
        set.last = record;
        Taken::Whole
    }

    /// Give the records of *rrtype* at *name* another TTL.
    pub fn set_ttl(&mut self, name: &[u8], rrtype: u16, ttl_s: u32) {
        let set = self.find(name).map_or(NONE, |owner| self.set_of(owner, rrtype, false));
        if let Some(set) = self.sets.get_mut(set as usize) {
            set.ttl_s = ttl_s;
        }
    }

    /// Return the number of the owner *name*.
    pub fn find(&self, name: &[u8]) -> Option<u32> {
        let owner = self.slots[self.slot_of(name)];
        (owner != NONE && self.is_there(owner)).then_some(owner)
    }

    /// Leave out all records at *name*.
    pub fn remove(&mut self, name: &[u8]) -> bool {
        let found = self.find(name);
        if let Some(owner) = found {
            self.owners[owner as usize].is_removed = true;
        }
        found.is_some()
    }

    /// Return the number of all owners that were ever added.
    pub fn len(&self) -> u32 {
        self.owners.len() as u32
    }

    /// Return whether there was never an owner.
    pub fn is_empty(&self) -> bool {
        self.owners.is_empty()
    }

    /// Return whether the owner with this number has records: signatures alone are none.
    pub fn is_there(&self, owner: u32) -> bool {
        let owner = &self.owners[owner as usize];
        !owner.is_removed && self.sets_from(owner.first_set).any(|set| !set.is_signatures)
    }

    /// Return the name of an owner.
    pub fn name(&self, owner: u32) -> &[u8] {
        self.piece(self.owners[owner as usize].name)
    }

    /// Return where the first record of *rrtype* at *name* stands.
    pub fn place(&self, name: &[u8], rrtype: u16) -> Option<u64> {
        let set = self.set_of(self.find(name)?, rrtype, false);
        Some(self.sets.get(set as usize)?.place)
    }

    /// Return whether the owner has records of *rrtype*.
    pub fn has(&self, owner: u32, rrtype: u16) -> bool {
        self.set_of(owner, rrtype, false) != NONE
    }

    /// Return the owners with records of *rrtype*, in the order of the file.
    pub fn owners_of(&self, rrtype: u16) -> impl Iterator<Item = u32> + '_ {
        let is_right = move |set: &&Set| set.rrtype == rrtype && !set.is_signatures;
        self.sets.iter().filter(is_right).map(|set| set.owner)
    }

    /// Return all owners with records, in the order of the file.
    pub fn in_file_order(&self) -> Vec<u32> {
        let mut is_seen = vec![false; self.owners.len()];
        let mut found = Vec::new();
        for set in self.sets.iter().filter(|set| !set.is_signatures) {
            let owner = set.owner as usize;
            if !is_seen[owner] && !self.owners[owner].is_removed {
                is_seen[owner] = true;
                found.push(set.owner);
            }
        }
        found
    }

    /// Return (owner, type, place) of signatures that cover nothing, in the order of the file.
    pub fn stray_signatures(&self) -> Vec<(u32, u16, u64)> {
        let strays = self
            .sets
            .iter()
            .filter(|set| set.is_signatures && self.set_of(set.owner, set.rrtype, false) == NONE);
        strays.map(|set| (set.owner, set.rrtype, set.place)).collect()
    }

    /// Let *node* be the RRsets of an owner: by type, data sorted and without duplicates.
    pub fn fill<'c>(&'c self, owner: u32, node: &mut Node<'c>) {
        node.clear();
        let first = self.owners[owner as usize].first_set;
        for set in self.sets_from(first).filter(|set| !set.is_signatures) {
            let signatures = self.set_of(owner, set.rrtype, true);
            let signatures = self.sets.get(signatures as usize);
            node.add(
                set.rrtype,
                set.ttl_s,
                self.rdatas(set),
                signatures.into_iter().flat_map(|set| self.rdatas(set)),
            );
            if set.is_spelled || set.spelled_owner != NONE {
                node.spell(self.spelling(set));
            }
        }
        node.sort();
    }

    /// Return the capitals of *set*.  Of data that differ only in case, the last counts.
    fn spelling(&self, set: &Set) -> Spelling<'_> {
        let size = self.owners[set.owner as usize].name.size;
        let at = set.spelled_owner;
        let owner = if at == NONE { &[] } else { self.piece(Piece { at, size }) };
        let forms = |record: &Record| {
            let Piece { at, size } = record.rdata;
            let behind = if record.is_spelled { u32::from(size) } else { 0 };
            (self.piece(record.rdata), self.piece(Piece { at: at + behind, size }))
        };
        let mut pairs: Vec<_> = self.records(set).filter(|_| set.is_spelled).map(forms).collect();
        pairs.reverse();
        pairs.sort_by_key(|pair| pair.0);
        pairs.dedup_by_key(|pair| pair.0);
        if pairs.iter().all(|pair| pair.0 == pair.1) {
            pairs.clear();
        }
        Spelling { rrtype: set.rrtype, owner, rdatas: pairs.iter().map(|pair| pair.1).collect() }
    }

    fn rdatas(&self, set: &Set) -> impl Iterator<Item = &[u8]> + use<'_> {
        self.records(set).map(|record| self.piece(record.rdata))
    }

    fn records(&self, set: &Set) -> impl Iterator<Item = &Record> + use<'_> {
        let mut at = set.first;
        std::iter::from_fn(move || {
            let record = self.records.get(at as usize)?;
            at = record.next;
            Some(record)
        })
    }

    fn piece(&self, piece: Piece) -> &[u8] {
        &self.octets[piece.at as usize..piece.at as usize + usize::from(piece.size)]
    }

    fn sets_from(&self, first: u32) -> impl Iterator<Item = &Set> + '_ {
        let mut at = first;
        std::iter::from_fn(move || {
            let set = self.sets.get(at as usize)?;
            at = set.next;
            Some(set)
        })
    }

    fn set_of(&self, owner: u32, rrtype: u16, is_signatures: bool) -> u32 {
        let mut at = self.owners[owner as usize].first_set;
        while let Some(set) = self.sets.get(at as usize) {
            if (set.rrtype, set.is_signatures) == (rrtype, is_signatures) {
                return at;
            }
            at = set.next;
        }
        NONE
    }

    /// Return the slot of *name*, or the free one where it belongs.
    fn slot_of(&self, name: &[u8]) -> usize {
        let mask = self.slots.len() - 1;
        let mut at = self.hasher.hash_one(name) as usize & mask;
        while self.slots[at] != NONE && self.name(self.slots[at]) != name {
            at = (at + 1) & mask;
        }
        at
    }

    fn find_or_add(&mut self, name: &[u8]) -> u32 {
        let slot = self.slot_of(name);
        if self.slots[slot] != NONE {
            return self.slots[slot];
        }
        let owner = self.owners.len() as u32;
        let piece = Piece { at: self.octets.len() as u32, size: name.len() as u16 };
        self.octets.extend_from_slice(name);
        self.owners.push(Owner { name: piece, first_set: NONE, is_removed: false });
        self.slots[slot] = owner;
        if self.owners.len() * 2 > self.slots.len() {
            self.slots = vec![NONE; self.slots.len() * 2];
            for owner in 0..self.owners.len() as u32 {
                let slot = self.slot_of(self.name(owner));
                self.slots[slot] = owner;
            }
        }
        owner
    }
}
