//! The packed forms of a delegation: its DS part, and the whole of it for other workers.

use super::Delegation;
use crate::resolver::cache::packing::{pack_negative, unpack_negative, Reader, Writer};
use crate::resolver::question::{ancestors, Claim, Name, OwnedRRset, Question, NOERROR};
use crate::resolver::upstreams::address_table::parse_address;
use crate::rrtypes::DS;

/// The DS part of a referral. It is rarely read twice, so it is packed to save memory.
#[derive(Debug)]
pub(super) struct PackedDs {
    rrsets: Box<[u8]>,
    /// Whether there are DS records, rather than proofs of their absence.
    pub is_signed: bool,
    /// The length of the name of the zone that sent the referral.
    zone_octets: Option<u8>,
    said_s: Option<f64>,
    /// The memory that the records count for.
    pub size_octets: usize,
}

impl PackedDs {
    pub fn new(claim: Claim) -> Self {
        let is_signed = !claim.answer.is_empty();
        let mut rrsets = claim.answer;
        rrsets.extend(claim.authority);
        PackedDs {
            rrsets: pack_negative(&rrsets, 0).as_slice().into(),
            is_signed,
            zone_octets: claim.zone.map(|zone| zone.len() as u8),
            said_s: claim.said_s,
            size_octets: rrsets.iter().map(OwnedRRset::data_octets).sum(),
        }
    }

    pub fn unpack(&self, apex: &[u8]) -> Option<Claim> {
        let (_, rrsets) = unpack_negative(&self.rrsets)?;
        let (answer, authority) = rrsets.into_iter().partition(|owned| owned.rrtype == DS);
        let zone = ancestors(apex).find(|name| Some(name.len() as u8) == self.zone_octets);
        Some(Claim {
            question: Question::new(apex, DS),
            rcode: NOERROR,
            answer,
            authority,
            zone: zone.map(Name::from),
            is_open: false,
            said_s: self.said_s,
        })
    }
}

impl Delegation {
    pub(super) fn pack(&self) -> Vec<u8> {
        let mut writer = Writer::new();
        writer.array(4);
        writer.time(self.expires_s);
        writer.rdatas(&self.names.borrow());
        writer.array(self.glue.len());
        for (name, ips) in &self.glue {
            writer.array(2);
            writer.octets(name);
            writer.addresses(ips);
        }
        writer.array(self.ds.iter().len());
        if let Some(ds) = &self.ds {
            writer.array(5);
            writer.octets(&ds.rrsets);
            writer.number(ds.is_signed.into());
            writer.number(ds.zone_octets.unwrap_or(1).into());
            writer.time(ds.said_s.unwrap_or(0.0));
            writer.number(ds.size_octets as u32);
        }
        writer.finish()
    }

    pub(super) fn unpack(apex: &[u8], packed: &[u8]) -> Option<Self> {
        let mut reader = Reader(packed);
        reader.array()?;
        let (expires_s, names) = (reader.time()?, reader.rdatas()?);
        let glue = reader.list(|reader| {
            reader.array()?;
            Some((
                reader.octets()?.to_vec(),
                reader.list(|reader| parse_address(reader.octets()?))?,
            ))
        })?;
        let mut ds = reader.list(|reader| {
            reader.array()?;
            Some(PackedDs {
                rrsets: reader.octets()?.into(),
                is_signed: reader.number()? != 0,
                zone_octets: Some(reader.number()? as u8),
                said_s: Some(reader.time()?),
                size_octets: reader.number()? as usize,
            })
        })?;
        Some(Delegation {
            ds: ds.pop(),
            ..Self::new(apex.to_vec(), names, Vec::new(), expires_s, None, glue)
        })
    }
}
