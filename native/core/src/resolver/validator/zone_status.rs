//! The status of zones: whether they are signed, with which keys, and until when that is valid.

use std::hash::RandomState;
use std::rc::Rc;
use std::sync::Arc;

use hashlink::LinkedHashMap;

use crate::resolver::cache::invalidations::{Invalidations, Table};
use crate::resolver::cache::packing::{Reader, Writer};
use crate::resolver::cache::shared_store::SharedTable;
use crate::resolver::question::{ExtendedError, Security};
use crate::resolver::validator::keys::ZoneKey;

/// The memory of an entry and of a key, besides their variable parts.
const ENTRY_OCTETS: usize = 192;
const KEY_OCTETS: usize = 48;

/// The DNSSEC status of a zone.
#[derive(Clone, Debug)]
pub struct ZoneStatus {
    /// The apex.
    pub zone: Rc<[u8]>,
    /// Whether the zone is signed, provably unsigned, or broken.
    pub security: Security,
    /// When the status expires.
    pub expires_s: f64,
    /// When the status was determined.
    pub made_s: f64,
    /// The validated signing keys of a secure zone.
    pub keys: Box<[ZoneKey]>,
    /// The reason for a status other than secure.
    pub error: Option<Box<ExtendedError>>,
    /// False if the parent zone proves that there is no zone cut at this name.
    pub is_cut: bool,
}

impl ZoneStatus {
    fn pack(&self) -> Vec<u8> {
        let mut writer = Writer::new();
        writer.array(6);
        writer.number(self.security as u32);
        writer.time(self.expires_s);
        writer.time(self.made_s);
        writer.array(self.keys.len());
        self.keys.iter().for_each(|key| writer.octets(key.rdata()));
        writer.array(self.error.iter().len());
        if let Some(error) = &self.error {
            writer.array(2);
            writer.number(error.code.into());
            writer.octets(error.text.as_bytes());
        }
        writer.number(self.is_cut.into());
        writer.finish()
    }

    fn unpack(zone: &[u8], packed: &[u8]) -> Option<Self> {
        let mut reader = Reader(packed);
        let error = |reader: &mut Reader| {
            reader.array()?;
            let code = reader.number()? as u16;
            Some(ExtendedError { code, text: String::from_utf8_lossy(reader.octets()?).into() })
        };
        reader.array()?;
        Some(ZoneStatus {
            zone: zone.into(),
            security: *Security::ALL.get(reader.number()? as usize)?,
            expires_s: reader.time()?,
            made_s: reader.time()?,
            keys: reader.list(|reader| reader.octets().map(ZoneKey::new))?.into(),
            error: reader.list(error)?.pop().map(Box::new),
            is_cut: reader.number()? != 0,
        })
    }

    fn size_octets(&self) -> usize {
        let keys: usize = self.keys.iter().map(|key| KEY_OCTETS + key.rdata().len()).sum();
        let error = self.error.as_deref().map_or(0, |error| size_of_val(error) + error.text.len());
        ENTRY_OCTETS + self.zone.len() + keys + error
    }
}

/// A status with its stamp.
type Stamped = (Rc<ZoneStatus>, u32);

/// The status of recently used zones. The least recently used is evicted first.
pub struct ZoneStatusCache {
    /// The invalidations against which entries are checked.
    pub invalidations: Arc<Invalidations>,
    /// The table of all workers, if there are several.
    pub shared: Option<SharedTable>,
    statuses: LinkedHashMap<Rc<[u8]>, Stamped, RandomState>,
    size_octets: usize,
    size_octets_max: usize,
}

impl ZoneStatusCache {
    /// Return an empty cache.
    pub fn new(size_octets_max: usize) -> Self {
        ZoneStatusCache {
            shared: None,
            invalidations: Arc::default(),
            statuses: LinkedHashMap::default(),
            size_octets: 0,
            size_octets_max,
        }
    }

    /// Return the current status of *zone*, if it is known.
    pub fn find(&mut self, zone: &[u8], now_s: f64) -> Option<Rc<ZoneStatus>> {
        self.find_own(zone, now_s).or_else(|| {
            let status = ZoneStatus::unpack(zone, &self.shared.as_ref()?.get(zone, b"")?)?;
            (now_s < status.expires_s)
                .then(|| Rc::new(status))
                .inspect(|status| self.store(status.clone()))
        })
    }

    fn find_own(&mut self, zone: &[u8], now_s: f64) -> Option<Rc<ZoneStatus>> {
        let (status, stamp) = self.statuses.to_back(zone)?;
        let is_valid = self.invalidations.is_valid(*stamp, Table::ZONE_STATUS, [zone, b""]);
        (is_valid && now_s < status.expires_s).then(|| status.clone())
    }

    /// Store the status of a zone.
    pub fn put(&mut self, status: Rc<ZoneStatus>) {
        if let Some(shared) = &self.shared {
            shared.put(&status.zone, b"", &status.pack());
        }
        self.store(status);
    }

    fn store(&mut self, status: Rc<ZoneStatus>) {
        self.remove(&status.zone);
        self.size_octets += status.size_octets();
        self.statuses.insert(status.zone.clone(), (status, self.invalidations.stamp()));
        while self.size_octets > self.size_octets_max {
            self.pop_oldest();
        }
    }

    /// Remove the status of *zone*.
    pub fn forget(&mut self, zone: &[u8]) {
        if let Some(shared) = &self.shared {
            shared.put(zone, b"", b"");
        }
        self.remove(zone);
    }

    fn remove(&mut self, zone: &[u8]) {
        self.size_octets -=
            self.statuses.remove(zone).map_or(0, |(status, _)| status.size_octets());
    }

    /// Check the first *entries_max* entries, remove the expired ones and move the others to the
    /// end. Return the number removed.
    pub fn sweep(&mut self, now_s: f64, entries_max: usize) -> usize {
        let before = self.statuses.len();
        for _ in 0..entries_max.min(before) {
            let Some((zone, _)) = self.statuses.front() else { break };
            let zone = zone.clone();
            if self.find_own(&zone, now_s).is_none() {
                self.remove(&zone);
            }
        }
        before - self.statuses.len()
    }

    fn pop_oldest(&mut self) {
        self.size_octets -=
            self.statuses.pop_front().map_or(0, |(_, (status, _))| status.size_octets());
    }
}
