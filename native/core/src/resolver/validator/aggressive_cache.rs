//! Answers questions from cached NSEC and NSEC3 records (RFC 8198).

use std::collections::BTreeMap;
use std::hash::RandomState;
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use hashlink::LinkedHashMap;

use crate::nsec3::hash_label;
use crate::resolver::budget::Budget;
use crate::resolver::cache::invalidations::{Invalidations, Table};
use crate::resolver::question::{
    ancestors, parent, LookupResult, Name, OwnedRRset, Question, Security, NOERROR, NXDOMAIN,
};
use crate::resolver::settings::{Limits, ResolverSettings};
use crate::resolver::validator::denial::{self, Absence, Proof};
use crate::resolver::validator::names::{canonical_key, wildcard_at};
use crate::resolver::validator::nsec3_proofs::Nsec3Proofs;
use crate::resolver::validator::proofs::{nsec3_of, nsec_of};
use crate::rrtypes::{ANY, CNAME, DS, KEY, RRSIG, SOA};

/// The memory of a zone and of a cached RRset, besides their variable parts.
const ZONE_OCTETS: usize = 640;
const RECORD_OCTETS: usize = 240;
const RECORDS_OF_ZONE_MAX: usize = 4096;
/// Maximum depth below the closest encloser. For deeper names, hashing costs more than a query.
const LABELS_HASHED_MAX: usize = 8;
const ITERATIONS_MAX: u16 = 10;

/// A secure RRset with its expiry time.
#[derive(Default, PartialEq)]
struct Cached {
    owned: OwnedRRset,
    expires_s: f64,
}

impl Cached {
    fn new(owned: &OwnedRRset, ttl_max_s: f64, now_s: f64) -> Self {
        Cached { owned: owned.clone(), expires_s: now_s + ttl_max_s.min(owned.ttl_s.into()) }
    }

    fn size_octets(&self) -> usize {
        RECORD_OCTETS + self.owned.owner.len() + self.owned.data_octets()
    }
}

/// The cached records of one zone. They are boxed because most zones fill a fraction of a tree node.
#[derive(Default)]
struct Zone {
    soa: Cached,
    /// NSEC records by canonical key, or NSEC3 records by hash.
    proofs: BTreeMap<Box<[u8]>, Box<Cached>>,
    /// The salt and iterations of the NSEC3 records; None for NSEC.
    parameters: Option<(Vec<u8>, u16)>,
    wildcards: BTreeMap<(Name, u16), Box<Cached>>,
    /// The memory of `proofs` and `wildcards`.
    records_octets: usize,
    stamp: u32,
}

/// The cached proofs of all zones. The least recently used zone is evicted first.
pub struct AggressiveCache {
    /// The invalidations against which entries are checked.
    pub invalidations: Arc<Invalidations>,
    limits: Limits,
    zones: LinkedHashMap<Name, Zone, RandomState>,
    ttl_max_s: u32,
    size_octets: usize,
    size_octets_max: usize,
}

impl AggressiveCache {
    /// Return an empty cache.
    pub fn new(settings: &ResolverSettings, size_octets_max: usize) -> Self {
        AggressiveCache {
            invalidations: Arc::default(),
            limits: settings.limits,
            zones: LinkedHashMap::default(),
            ttl_max_s: settings.cache.ttl_max_s.min(settings.cache.negative_ttl_max_s),
            size_octets: 0,
            size_octets_max,
        }
    }

    /// Return the number of cached records.
    pub fn records(&self) -> usize {
        self.zones.values().map(Zone::records).sum()
    }

    /// Cache the SOA and proofs in *authority*, which must be secure and belong to the zone *apex*.
    /// *wildcards* are the answers that were expanded from wildcards, each with the wildcard's name.
    pub fn learn(
        &mut self,
        apex: &[u8],
        authority: &[&OwnedRRset],
        wildcards: &[(Name, OwnedRRset)],
        now_s: f64,
    ) {
        let mut zone = self.pop(apex).filter(|zone| self.is_valid(apex, zone));
        if let Some(soa) = authority.iter().find(|owned| owned.rrtype == SOA) {
            let minimum = soa.rdatas.first().and_then(|rdata| rdata.last_chunk().copied());
            let minimum_s = minimum.map_or(0, u32::from_be_bytes).min(self.ttl_max_s);
            zone.get_or_insert_default().soa = Cached::new(soa, minimum_s.into(), now_s);
        }
        // Without the SOA, the TTL of negative answers is unknown.
        let Some(mut zone) = zone else { return };
        zone.stamp = self.invalidations.stamp();
        zone.add_proofs(apex, authority, now_s);
        if authority.iter().all(|owned| owned.rrtype != SOA) {
            for (wildcard, owned) in wildcards {
                let cached = Cached::new(owned, self.ttl_max_s.into(), now_s);
                zone.records_octets += cached.size_octets();
                let old = zone.wildcards.insert((wildcard.clone(), owned.rrtype), cached.into());
                zone.records_octets -= old.map_or(0, |old| old.size_octets());
            }
        }
        if zone.records() > RECORDS_OF_ZONE_MAX || zone.size_octets() > self.size_octets_max / 2 {
            zone.clear();
        }
        self.size_octets += zone.size_octets();
        self.zones.insert(apex.to_vec(), zone);
        while self.size_octets > self.size_octets_max {
            self.size_octets -= self.zones.pop_front().map_or(0, |(_, zone)| zone.size_octets());
        }
    }

    /// Return the answer that follows from the cached records of a zone at or below *route*.
    pub fn synthesize(
        &mut self,
        question: &Question,
        now_s: f64,
        route: &[u8],
    ) -> Option<LookupResult> {
        if self.zones.is_empty() || matches!(question.qtype, ANY | RRSIG) {
            return None;
        }
        let start = if question.qtype == DS { parent(&question.qname) } else { &question.qname };
        let mut names = ancestors(start).take_while(|name| name.len() >= route.len());
        let (apex, zone) = names.find_map(|name| Some((name, self.zones.get(name)?)))?;
        if now_s >= zone.soa.expires_s || !self.is_valid(apex, zone) {
            self.pop(apex);
            return None;
        }
        let found = match zone.parameters {
            None => zone.by_nsec(apex, question, now_s)?,
            Some(_) => zone.by_nsec3(apex, question, &Budget::new(self.limits), now_s)?,
        };
        self.zones.to_back(apex);
        Some(found)
    }

    fn is_valid(&self, apex: &[u8], zone: &Zone) -> bool {
        self.invalidations.is_valid(zone.stamp, Table::PROOF, [apex, b""])
    }

    /// Remove the expired zones among the *zones_max* least recently used; return their number.
    pub fn sweep(&mut self, now_s: f64, zones_max: usize) -> usize {
        let oldest = self.zones.iter().take(zones_max);
        let expired = oldest.filter(|(_, zone)| now_s >= zone.soa.expires_s);
        let names: Vec<_> = expired.map(|(name, _)| name.clone()).collect();
        names.iter().filter_map(|name| self.pop(name)).count()
    }

    fn pop(&mut self, apex: &[u8]) -> Option<Zone> {
        self.zones.remove(apex).inspect(|zone| self.size_octets -= zone.size_octets())
    }
}

impl Zone {
    fn size_octets(&self) -> usize {
        ZONE_OCTETS + self.soa.size_octets() + self.records_octets
    }

    fn records(&self) -> usize {
        1 + self.proofs.len() + self.wildcards.len()
    }

    fn clear(&mut self) {
        self.proofs.clear();
        self.wildcards.clear();
        self.records_octets = 0;
    }

    fn add_proofs(&mut self, apex: &[u8], authority: &[&OwnedRRset], now_s: f64) {
        let has_nsec = authority.iter().any(|owned| nsec_of(owned).is_some());
        if has_nsec && authority.iter().any(|owned| nsec3_of(owned, apex).is_some()) {
            return;
        }
        // No proof outlives the negative answers of its zone (RFC 9077).
        let ttl_max_s = (self.soa.expires_s - now_s).max(0.0);
        for owned in authority.iter().filter(|owned| !is_minimal(owned, apex)) {
            let (key, parameters) = match (nsec_of(owned), nsec3_of(owned, apex)) {
                (Some(record), _) => (canonical_key(record.owner).into(), None),
                (_, Some(record)) if record.iterations <= ITERATIONS_MAX && !record.is_opt_out => {
                    (record.owner_hash.into(), Some((record.salt.to_vec(), record.iterations)))
                }
                _ => continue,
            };
            if self.parameters != parameters {
                self.clear();
                self.parameters = parameters;
            }
            let cached = Cached::new(owned, ttl_max_s, now_s);
            self.records_octets += cached.size_octets();
            let old = self.proofs.insert(key, cached.into());
            self.records_octets -= old.map_or(0, |old| old.size_octets());
        }
    }

    /// Return the record at *key* or the closest one before it, possibly expired. The last NSEC3
    /// record covers the hashes before the first.
    fn nearest(&self, key: &[u8]) -> Option<&Cached> {
        let before = self.proofs.range::<[u8], _>((Unbounded, Included(key))).next_back();
        let last = || self.parameters.as_ref().and(self.proofs.last_key_value());
        Some(before.or_else(last)?.1)
    }

    fn by_nsec(&self, apex: &[u8], question: &Question, now_s: f64) -> Option<LookupResult> {
        let (qname, qtype) = (&question.qname[..], question.qtype);
        let nearest = self.nearest(&canonical_key(qname))?;
        let record = nsec_of(&nearest.owned)?;
        let mut used = vec![nearest];
        if record.owner != qname && !denial::is_empty_non_terminal(&record, qname) {
            if !denial::covers(&record, qname, apex) {
                return None;
            }
            let wildcard = wildcard_at(denial::closest_encloser(&record, qname));
            let wildcard_proof = self.nearest(&canonical_key(&wildcard))?;
            if wildcard_proof.owned.owner == wildcard {
                let types = nsec_of(&wildcard_proof.owned)?.types;
                let rrtype =
                    if types.has(qtype) || matches!(qtype, KEY | DS) { qtype } else { CNAME };
                if types.has(rrtype) {
                    let source = self.wildcards.get(&(wildcard, rrtype))?;
                    return expanded(source, nearest, question, now_s);
                }
            }
            used.push(wildcard_proof);
        }
        let records: Vec<_> = used.iter().filter_map(|cached| nsec_of(&cached.owned)).collect();
        self.negative(denial::prove_absence(qname, qtype, apex, &records)?, &used, now_s)
    }

    fn by_nsec3(
        &self,
        apex: &[u8],
        question: &Question,
        budget: &Budget,
        now_s: f64,
    ) -> Option<LookupResult> {
        let (salt, iterations) = self.parameters.as_ref()?;
        let hash = |name: &[u8]| hash_label(&[name], salt, *iterations);
        let names = ancestors(&question.qname).take_while(|name| name.len() >= apex.len());
        let (mut used, mut next_closer) = (Vec::<&Cached>::new(), None::<[u8; 32]>);
        for name in names.take(LABELS_HASHED_MAX + 1) {
            let key = hash(name);
            if let Some(encloser) = self.proofs.get(&key[..]) {
                used.push(encloser);
                if let Some(key) = next_closer {
                    used.extend([self.nearest(&key)?, self.nearest(&hash(&wildcard_at(name)))?]);
                }
                break;
            }
            next_closer = Some(key);
        }
        let records = used.iter().filter_map(|cached| nsec3_of(&cached.owned, apex)).collect();
        let proofs = Nsec3Proofs::new(apex, records, budget);
        self.negative(proofs.prove_absence(&question.qname, question.qtype)?, &used, now_s)
    }

    fn negative(&self, proof: Proof, used: &[&Cached], now_s: f64) -> Option<LookupResult> {
        let mut parts = vec![&self.soa];
        for cached in used {
            if !parts.contains(cached) {
                parts.push(cached);
            }
        }
        let rcode = if proof.absence == Absence::Name { NXDOMAIN } else { NOERROR };
        Some(LookupResult { rcode, ..with_authority(&parts, now_s)? })
    }
}

/// Return whether the proof *owned* covers only one name, so that it was made for one reply (RFC
/// 4470). Some online signers list types in it that suit only that question.
fn is_minimal(owned: &OwnedRRset, apex: &[u8]) -> bool {
    if let Some(record) = nsec_of(owned) {
        return record.next_name.strip_prefix(b"\x01\0") == Some(record.owner);
    }
    nsec3_of(owned, apex).is_some_and(|record| {
        let (owner, next) = (record.owner_hash, record.next_hash);
        owner != next && next.starts_with(&owner[..owner.len() / 2])
    })
}

/// Return the answer to *question* from the wildcard RRset *source*.
fn expanded(
    source: &Cached,
    proof: &Cached,
    question: &Question,
    now_s: f64,
) -> Option<LookupResult> {
    let mut result = with_authority(&[proof, source], now_s)?;
    let owned = OwnedRRset { owner: question.qname.clone(), ..result.authority.pop()? };
    let target = owned.rdatas.first().filter(|_| owned.rrtype != question.qtype).cloned();
    Some(LookupResult { answer: vec![owned], target, ..result })
}

/// Return a result that holds *parts* and expires with the first of them, unless that has happened.
fn with_authority(parts: &[&Cached], now_s: f64) -> Option<LookupResult> {
    let ttl_s = parts.iter().map(|cached| (cached.expires_s - now_s) as u32).min()?;
    let cap_ttl =
        |owned: &OwnedRRset| OwnedRRset { ttl_s: owned.ttl_s.min(ttl_s), ..owned.clone() };
    (ttl_s > 0).then(|| LookupResult {
        authority: parts.iter().map(|cached| cap_ttl(&cached.owned)).collect(),
        ttl_s,
        security: Security::Secure,
        ..Default::default()
    })
}
