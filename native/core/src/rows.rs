//! The values of the store's rows, read in place (`dns_node.store.layout`).

use std::num::NonZeroU32;

use crate::data_file::Damage;

const NODE_HEADER_OCTETS: usize = 8;
const RRSET_HEADER_OCTETS: usize = 14;
/// A flag of a row: the spelling of its names follows the records.
pub const SPELLED: u8 = 32;
const ZONE_OCTETS: usize = 72;
/// What follows the name of a layer: its zone id and two tallies.
const LAYER_OCTETS: usize = 4 + 2 * 56;
/// The name of the layer of a zone's pools.
const POOLS: &[u8] = b"/pools";

const SHORT: Damage = Damage("the size of a row");

#[inline]
fn u16_at(octets: &[u8], at: usize) -> Result<u16, Damage> {
    match octets.get(at..at + 2) {
        Some(pair) => Ok(u16::from_be_bytes([pair[0], pair[1]])),
        None => Err(SHORT),
    }
}

#[inline]
fn u32_at(octets: &[u8], at: usize) -> Result<u32, Damage> {
    match octets.get(at..at + 4) {
        Some(four) => Ok(u32::from_be_bytes([four[0], four[1], four[2], four[3]])),
        None => Err(SHORT),
    }
}

/// The header of a published zone: what an answer needs of it.
#[derive(Clone, Copy, Debug)]
pub struct ZoneHeader {
    /// The number under which the zone's rows lie in table `names`.
    pub zone_id: u32,
    /// min(SOA TTL, MINIMUM) (RFC 2308 section 3).
    pub negative_ttl_s: u32,
    /// How many zone cuts there are.
    pub cuts: u32,
    /// How many owners of a DNAME there are.
    pub dnames: u32,
    /// How many wildcards there are.
    pub wildcards: u32,
    /// The number of the rows that the client's view has over those of the zone, if it has any.
    pub layer_id: Option<NonZeroU32>,
    /// The number of the rows with the choices of pools, if the client may get any.
    pub pools_id: Option<NonZeroU32>,
    /// Whether any view has a layer.
    pub has_views: bool,
    /// Whether the zone is transferred from primary servers (`dns_node.dns.zone.owner`).
    pub is_secondary: bool,
}

impl ZoneHeader {
    /// Return whether a value of table `zones` has the flag `dns.zone.snapshot.SUSPENDED`.
    pub fn is_suspended(value: &[u8]) -> bool {
        const SUSPENDED: u8 = 2;
        value.get(9).is_some_and(|low_flags| low_flags & SUSPENDED != 0)
    }

    /// Return the header in a value of table `zones`.
    pub fn parse(value: &[u8]) -> Result<ZoneHeader, Damage> {
        if value.len() < ZONE_OCTETS {
            return Err(SHORT);
        }
        let kind_octets = usize::from(value.get(ZONE_OCTETS).copied().unwrap_or_default());
        let origin = value.get(ZONE_OCTETS + 1 + kind_octets + 2..).unwrap_or_default();
        if origin.starts_with(b"catalog") || origin.starts_with(b"block-list") {
            return Err(Damage("an internal zone"));
        }
        Ok(ZoneHeader {
            zone_id: u32_at(value, 0)?,
            negative_ttl_s: u32_at(value, 10)?,
            cuts: u32_at(value, 26)?,
            dnames: u32_at(value, 30)?,
            wildcards: u32_at(value, 34)?,
            layer_id: None,
            pools_id: None,
            has_views: false,
            is_secondary: origin.starts_with(b"secondary "),
        })
    }

    /// Return the header for the clients of the view called *view_name*; its counts are upper
    /// bounds.
    pub fn seen_by(mut self, view_name: &[u8], layers: Layers<'_>) -> Result<ZoneHeader, Damage> {
        let mut rest = layers.0;
        while let [size, after @ ..] = rest {
            let (name, after) = after.split_at_checked(usize::from(*size)).ok_or(SHORT)?;
            let (layer, after) = after.split_first_chunk::<LAYER_OCTETS>().ok_or(SHORT)?;
            rest = after;
            self.has_views |= name != POOLS;
            // A pool without published choices may still have members for the client's view.
            let is_needed = u32_at(layer, 4)? != 0 || (name == POOLS && !view_name.is_empty());
            if (name != POOLS && name != view_name) || !is_needed {
                continue;
            }
            let published_id = NonZeroU32::new(u32_at(layer, 0)?.wrapping_add(1));
            if name == POOLS {
                self.pools_id = published_id;
            } else {
                self.layer_id = published_id;
                self.cuts = self.cuts.saturating_add(u32_at(layer, 16)?);
                self.dnames = self.dnames.saturating_add(u32_at(layer, 20)?);
                self.wildcards = self.wildcards.saturating_add(u32_at(layer, 24)?);
            }
        }
        Ok(self)
    }

    /// A number that stands for the contents that the client sees, within one revision.
    #[inline]
    pub fn seen_id(&self) -> u32 {
        self.layer_id.map_or(self.zone_id, u32::from)
    }
}

/// The layers in the header of a zone, in place.
#[derive(Clone, Copy)]
pub struct Layers<'a>(&'a [u8]);

impl<'a> Layers<'a> {
    /// Return the layers in a value of table `zones`.
    #[inline]
    pub fn of(value: &'a [u8]) -> Result<Layers<'a>, Damage> {
        if u16_at(value, 38)? == 0 {
            return Ok(Layers(&[]));
        }
        let kind_end = ZONE_OCTETS + 1 + usize::from(*value.get(ZONE_OCTETS).ok_or(SHORT)?);
        let origin_end = kind_end + 2 + usize::from(u16_at(value, kind_end)?);
        value.get(origin_end..).filter(|rest| !rest.is_empty()).map(Layers).ok_or(SHORT)
    }

    /// Say whether the zone has none.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// All records of one type at one owner, in place.
#[derive(Clone, Copy, Debug)]
pub struct RRset<'a> {
    /// The type.
    pub rrtype: u16,
    /// The TTL.
    pub ttl_s: u32,
    /// How many records there are.
    pub rdatas: u16,
    /// How many RRSIG records cover them.
    pub signatures: u16,
    /// Each rdata, then each signature, as RDLENGTH and RDATA.
    pub body: &'a [u8],
    /// The spelled owner behind its length in one octet, then all spelled rdatas like those of the
    /// body, or none.  It may be empty if nothing has capitals.
    pub spelling: &'a [u8],
}

impl<'a> RRset<'a> {
    /// Return the rdatas, then the signatures.
    #[inline]
    pub fn each(&self) -> Rdatas<'a> {
        Rdatas { rest: self.body }
    }

    /// Return the owner as it is spelled, if it has capitals.
    #[inline]
    pub fn spelled_owner(&self) -> Option<&'a [u8]> {
        let (size, rest) = self.spelling.split_first()?;
        rest.get(..usize::from(*size)).filter(|owner| !owner.is_empty())
    }

    /// Return the rdatas as they are spelled; none unless one has capitals.
    #[inline]
    pub fn spelled(&self) -> Rdatas<'a> {
        let start = self.spelling.first().map_or(0, |size| 1 + usize::from(*size));
        Rdatas { rest: self.spelling.get(start..).unwrap_or_default() }
    }

    /// Return the rdatas as they are sent, then the signatures.
    #[inline]
    pub fn written(&self) -> impl Iterator<Item = Result<&'a [u8], Damage>> + use<'a> {
        let mut spelled = self.spelled();
        self.each().map(move |rdata| spelled.next().unwrap_or(rdata))
    }

    /// Return the first rdata.
    pub fn first(&self) -> Result<&'a [u8], Damage> {
        self.each().next().unwrap_or(Err(SHORT))
    }

    /// Return the signatures as an RRset of their own.
    pub fn signatures_alone(&self) -> Result<RRset<'a>, Damage> {
        let mut rdatas = self.each();
        for _ in 0..self.rdatas {
            rdatas.next().unwrap_or(Err(SHORT))?;
        }
        let (ttl_s, body) = (self.ttl_s, rdatas.rest);
        Ok(RRset { rrtype: 46, ttl_s, rdatas: self.signatures, signatures: 0, body, spelling: &[] })
    }
}

/// An iterator over the rdatas of an RRset.
#[derive(Clone)]
pub struct Rdatas<'a> {
    rest: &'a [u8],
}

impl<'a> Iterator for Rdatas<'a> {
    type Item = Result<&'a [u8], Damage>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let Ok(size) = u16_at(self.rest, 0) else { return Some(Err(SHORT)) };
        let end = 2 + size as usize;
        let Some(rdata) = self.rest.get(2..end) else { return Some(Err(SHORT)) };
        self.rest = &self.rest[end..];
        Some(Ok(rdata))
    }
}

/// All RRsets of one owner name, in place.
#[derive(Clone, Copy, Debug)]
pub struct Node<'a> {
    octets: &'a [u8],
}

impl<'a> Node<'a> {
    /// Return the node in a value of table `names`.
    #[inline]
    pub fn new(value: &'a [u8]) -> Result<Node<'a>, Damage> {
        if value.len() < NODE_HEADER_OCTETS {
            return Err(SHORT);
        }
        Ok(Node { octets: value })
    }

    /// Say whether there is an RRset of this type and no other.
    #[inline]
    pub fn has_only(&self, rrtype: u16) -> bool {
        self.octets[2..4] == [0, 1] && self.octets.get(8..10) == Some(&rrtype.to_be_bytes())
    }

    /// Return the RRsets in the order of their types.
    #[inline]
    pub fn each(&self) -> RRsets<'a> {
        if self.octets[0] & SPELLED == 0 {
            return RRsets { rest: &self.octets[NODE_HEADER_OCTETS..], spellings: &[] };
        }
        let end = self.octets.len() - 4;
        let border = u32_at(self.octets, end).unwrap_or_default() as usize;
        match (self.octets.get(NODE_HEADER_OCTETS..border), self.octets.get(border..end)) {
            (Some(rest), Some(spellings)) => RRsets { rest, spellings },
            _ => RRsets { rest: &self.octets[..1], spellings: &[] }, // It reads as damage.
        }
    }

    /// Return the RRset of this type.
    #[inline]
    pub fn get(&self, rrtype: u16) -> Result<Option<RRset<'a>>, Damage> {
        for rrset in self.each() {
            let rrset = rrset?;
            if rrset.rrtype >= rrtype {
                return Ok((rrset.rrtype == rrtype).then_some(rrset));
            }
        }
        Ok(None)
    }

    /// Say whether there is an RRset of this type.
    pub fn has(&self, rrtype: u16) -> Result<bool, Damage> {
        Ok(self.get(rrtype)?.is_some())
    }
}

/// An iterator over the RRsets of a node.
pub struct RRsets<'a> {
    rest: &'a [u8],
    spellings: &'a [u8],
}

impl<'a> RRsets<'a> {
    #[cold]
    fn next_spelling(&mut self) -> Option<&'a [u8]> {
        let (size, rest) = self.spellings.split_first_chunk()?;
        let (spelling, rest) = rest.split_at_checked(u32::from_be_bytes(*size) as usize)?;
        self.spellings = rest;
        Some(spelling)
    }
}

impl<'a> Iterator for RRsets<'a> {
    type Item = Result<RRset<'a>, Damage>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let Some((head, rest)) = self.rest.split_at_checked(RRSET_HEADER_OCTETS) else {
            return Some(Err(SHORT));
        };
        let size = u32::from_be_bytes([head[10], head[11], head[12], head[13]]) as usize;
        let Some((body, rest)) = rest.split_at_checked(size) else { return Some(Err(SHORT)) };
        self.rest = rest;
        let spelling = if self.spellings.is_empty() { Some(&[][..]) } else { self.next_spelling() };
        let Some(spelling) = spelling else { return Some(Err(SHORT)) };
        Some(Ok(RRset {
            rrtype: u16::from_be_bytes([head[0], head[1]]),
            ttl_s: u32::from_be_bytes([head[2], head[3], head[4], head[5]]),
            rdatas: u16::from_be_bytes([head[6], head[7]]),
            signatures: u16::from_be_bytes([head[8], head[9]]),
            body,
            spelling,
        }))
    }
}
