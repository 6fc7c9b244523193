//! A command, read in place (`dns_node.cluster.operations.command`).  None for what may be
//! malformed, and for names that are spelled with capitals.

use super::records::{is_well_formed, Edit, NewRecords, RRset};
use super::usual::require;
use crate::name::label_starts;
use crate::rrtypes::SOA;
use crate::spelling::has_capitals;
use crate::zone_file::encoding::Reader;
use crate::zone_file::staged::{read_data, TTL_S_MAX};

const OPERATION_ID_OCTETS: usize = 16;
const DOOR_OCTETS_MAX: usize = 4096;
const ACCOUNT_OCTETS_MAX: usize = 255;
const KEY_OCTETS_MAX: usize = 500;
const VALUE_OCTETS_MAX: usize = 65_536;
/// More are rare.  This also keeps an outcome below 64 KiB.
const OPERATIONS_MAX: usize = 200;

pub struct Command<'e> {
    pub operation_id: &'e [u8],
    pub proposed_at_ms: u64,
    pub door: &'e [u8],
    pub actor: &'e [u8],
    pub operations: Vec<Operation<'e>>,
    pub preconditions: Vec<Condition<'e>>,
    pub serial_floor: u32,
    pub reason: &'e [u8],
    pub node: &'e [u8],
}

pub enum Operation<'e> {
    /// `PutKey`, and without a value `DeleteKey`.
    SetKey {
        key: &'e [u8],
        value: Option<&'e [u8]>,
    },
    /// `Add`, `Replace` or `Remove`; *zone* is the one that it names.
    Records {
        owner: &'e [u8],
        rrtype: u16,
        edit: Edit<'e>,
        zone: Option<&'e [u8]>,
    },
    PutSigned {
        apex: &'e [u8],
        nodes: Vec<(&'e [u8], Vec<RRset>)>,
    },
}

pub enum Condition<'e> {
    RightsAre { name: &'e [u8], identity: &'e [u8], rules: Vec<&'e [u8]>, proof: &'e [u8] },
    IsInZone { owner: &'e [u8], apex: &'e [u8] },
    ZoneIs { apex: &'e [u8], zone_id: u32, serial: Option<u32> },
    RRsetIs { apex: &'e [u8], owner: &'e [u8], rrtype: u16, rrset: Option<RRset> },
    KeyIs { key: &'e [u8], value: Option<&'e [u8]> },
}

impl<'e> Command<'e> {
    pub fn parse(encoded: &'e [u8]) -> Option<Command<'e>> {
        let reader = &mut Reader::new(encoded);
        reader.array_of(12)?;
        let operation_id = reader.octets().filter(|id| id.len() == OPERATION_ID_OCTETS)?;
        let proposed_at_ms = reader.long_number().filter(|ms| *ms < 1 << 63)?;
        let door = reader.text().filter(|door| door.len() <= DOOR_OCTETS_MAX)?;
        let actor = reader.text()?;
        let operations = reader.each(read_operation)?;
        require((1..=OPERATIONS_MAX).contains(&operations.len()))?;
        let preconditions = reader.each(read_condition)?;
        reader.array_of(0)?; // candidates for new zones
        let (serial_floor, reason) = (reader.number()?, reader.text()?);
        let (is_dry_run, node) = (reader.boolean()?, reader.text()?);
        reader.boolean()?; // Force matters only in zones that were signed elsewhere.
        require(!is_dry_run && reader.is_over())?;
        Some(Command {
            operation_id,
            proposed_at_ms,
            door,
            actor,
            operations,
            preconditions,
            serial_floor,
            reason,
            node,
        })
    }
}

fn read_operation<'e>(reader: &mut Reader<'e>) -> Option<Operation<'e>> {
    match (reader.array()?, reader.text()?) {
        (3, b"put") => {
            let (key, value) = (read_key(reader)?, reader.text()?);
            require(value.len() <= VALUE_OCTETS_MAX)?;
            Some(Operation::SetKey { key, value: Some(value) })
        }
        (2, b"del") => Some(Operation::SetKey { key: read_key(reader)?, value: None }),
        (9, b"add") => read_records(reader, |reader, rrtype| {
            let new = read_new_records(reader, rrtype)?;
            read_no_spelling(reader).map(|()| Edit::Add(new))
        }),
        (10, b"replace") => read_records(reader, |reader, rrtype| {
            let new = read_new_records(reader, rrtype)?;
            require(reader.optional(Reader::octets)?.is_none())?; // the apex, as UNDO names it
            read_no_spelling(reader).map(|()| Edit::Replace(new))
        }),
        (5, b"remove") => {
            read_records(reader, |reader, _| reader.optional(read_data).map(Edit::Remove))
        }
        (3, b"signed") => {
            let apex = read_name(reader)?;
            let nodes = reader.each(|reader| {
                reader.array_of(2)?;
                Some((read_name(reader)?, reader.each(read_rrset)?))
            })?;
            Some(Operation::PutSigned { apex, nodes })
        }
        _ => None,
    }
}

fn read_records<'e>(
    reader: &mut Reader<'e>,
    read_edit: impl FnOnce(&mut Reader<'e>, u16) -> Option<Edit<'e>>,
) -> Option<Operation<'e>> {
    let (owner, rrtype) = (read_name(reader)?, read_type(reader)?);
    let edit = read_edit(reader, rrtype)?;
    Some(Operation::Records { owner, rrtype, edit, zone: reader.optional(read_name)? })
}

fn read_new_records<'e>(reader: &mut Reader<'e>, rrtype: u16) -> Option<NewRecords<'e>> {
    let (ttl_s, rdatas) = (reader.optional(read_ttl_s)?, read_rdatas(reader, rrtype)?);
    Some(NewRecords { ttl_s, rdatas, default_ttl_s: read_ttl_s(reader)? })
}

fn read_rrset(reader: &mut Reader<'_>) -> Option<RRset> {
    reader.array_of(6)?;
    let (rrtype, ttl_s) = (read_type(reader)?, read_ttl_s(reader)?);
    let (rdatas, signatures) = (read_rdatas(reader, rrtype)?, read_data(reader)?);
    read_no_spelling(reader).map(|()| RRset::new(rrtype, ttl_s, &rdatas, &signatures))
}

fn read_condition<'e>(reader: &mut Reader<'e>) -> Option<Condition<'e>> {
    match (reader.array()?, reader.text()?) {
        (5, b"rights") => Some(Condition::RightsAre {
            name: reader.text().filter(|name| name.len() <= ACCOUNT_OCTETS_MAX)?,
            identity: reader.text()?,
            rules: reader.each(Reader::text)?,
            proof: reader.text()?,
        }),
        (4, b"in") => {
            let (owner, apex) = (read_name(reader)?, read_name(reader)?);
            require(reader.optional(Reader::boolean)?.is_none())?; // whether it is signed
            Some(Condition::IsInZone { owner, apex })
        }
        (4, b"zone") => Some(Condition::ZoneIs {
            apex: read_name(reader)?,
            zone_id: reader.number()?,
            serial: reader.optional(Reader::number)?,
        }),
        (5, b"is") => Some(Condition::RRsetIs {
            apex: read_name(reader)?,
            owner: read_name(reader)?,
            rrtype: read_type(reader).filter(|rrtype| *rrtype != SOA)?, // Serials are not compared.
            rrset: reader.optional(read_rrset)?,
        }),
        (3, b"key") => {
            Some(Condition::KeyIs { key: read_key(reader)?, value: reader.optional(Reader::text)? })
        }
        _ => None,
    }
}

fn read_key<'e>(reader: &mut Reader<'e>) -> Option<&'e [u8]> {
    reader.text().filter(|key| (1..=KEY_OCTETS_MAX).contains(&key.len()))
}

fn read_name<'e>(reader: &mut Reader<'e>) -> Option<&'e [u8]> {
    let name = reader.octets()?;
    require(label_starts(name, &mut [0; 128]).is_some() && !has_capitals(name)).map(|()| name)
}

fn read_type(reader: &mut Reader<'_>) -> Option<u16> {
    reader.number()?.try_into().ok()
}

fn read_ttl_s(reader: &mut Reader<'_>) -> Option<u32> {
    reader.number().filter(|ttl_s| *ttl_s <= TTL_S_MAX)
}

fn read_rdatas<'e>(reader: &mut Reader<'e>, rrtype: u16) -> Option<Vec<&'e [u8]>> {
    let rdatas = read_data(reader).filter(|rdatas| !rdatas.is_empty())?;
    rdatas.iter().all(|rdata| is_well_formed(rrtype, rdata)).then_some(rdatas)
}

fn read_no_spelling(reader: &mut Reader<'_>) -> Option<()> {
    require(reader.octets()?.is_empty())?;
    reader.array_of(0)
}
