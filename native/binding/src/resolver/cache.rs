//! The binding of `resolver::cache`, for `dns_node.resolver.cache.native_rrset_cache`.

use std::cell::RefCell;
use std::collections::HashSet;
use std::rc::Rc;

use dns_node_core::resolver::cache::rrset_cache::{self, Cached, Found};
use dns_node_core::resolver::cache::rrset_entry::{compose_key, parse_key, Key, RRsetEntry, State};
use dns_node_core::resolver::cache::stale_entries::Search;
use dns_node_core::resolver::question::{
    Credibility, LookupResult, Name, OwnedRRset, Question, Security,
};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use crate::resolver::invalidations::{invalidations_of, Invalidations};
use crate::resolver::shared::{table_of, SharedTable};
use crate::resolver::values::{construct, field, from_json, Object, Value};

/// The key, data, expiry time and state of an entry.
type Row = (Vec<u8>, Vec<u8>, f64, u8);
/// An entry, its remaining TTL, and whether it is stale and due for prefetch.
type Hit = (Row, u32, bool, bool);

/// The RRset cache of one resolver. The methods are documented in the core.
#[pyclass(unsendable)]
pub struct RRsetCache {
    /// The cache, which the native resolver also holds.
    pub inner: Rc<RefCell<rrset_cache::RRsetCache>>,
}

#[pymethods]
impl RRsetCache {
    #[new]
    fn new(
        size_octets_max: usize,
        settings: &[u8],
        trusts_unproven_nxdomain: bool,
        shared: Option<&SharedTable>,
        invalidations: Option<&Invalidations>,
    ) -> PyResult<Self> {
        let settings = from_json(settings)?;
        let mut cache =
            rrset_cache::RRsetCache::new(size_octets_max, settings, trusts_unproven_nxdomain);
        cache.shared = table_of(shared);
        cache.set_invalidations(invalidations_of(invalidations));
        Ok(RRsetCache { inner: Rc::new(RefCell::new(cache)) })
    }

    fn set_prefetch_percent(&self, percent: u32) {
        self.inner.borrow_mut().prefetch_percent = percent;
    }

    fn count(&self) -> usize {
        self.inner.borrow().entries().count()
    }

    fn slots(&self) -> usize {
        self.inner.borrow().entries().slots().len()
    }

    fn size_octets(&self) -> usize {
        self.inner.borrow().entries().size_octets()
    }

    fn hits(&self) -> u64 {
        self.inner.borrow().hits
    }

    fn misses(&self) -> u64 {
        self.inner.borrow().misses
    }

    fn evictions(&self) -> u64 {
        self.inner.borrow().evictions
    }

    fn put(
        &self,
        owned: &Object<'_>,
        credibility: usize,
        now_s: f64,
        until_s: f64,
        proofs: &Object<'_>,
    ) -> PyResult<bool> {
        let (owned, credibility) = (OwnedRRset::from_python(owned)?, to_credibility(credibility)?);
        Ok(self.inner.borrow_mut().put(
            &owned,
            &Vec::from_python(proofs)?,
            credibility,
            now_s,
            until_s,
        ))
    }

    fn put_negative(
        &self,
        negative: &Object<'_>,
        ttl_s: u32,
        credibility: usize,
        now_s: f64,
    ) -> PyResult<bool> {
        let (owner, rrtype): (Name, u16) = (field!(negative, "owner"), field!(negative, "rrtype"));
        let authority: Vec<OwnedRRset> = field!(negative, "authority");
        let (security, credibility) = (field!(negative, "security"), to_credibility(credibility)?);
        let mut cache = self.inner.borrow_mut();
        Ok(cache.put_negative(&owner, rrtype, &authority, security, ttl_s, credibility, now_s))
    }

    fn put_failure(
        &self,
        question: &Object<'_>,
        ttl_s: u32,
        now_s: f64,
        errors: &[u8],
        is_cd: bool,
    ) -> PyResult<bool> {
        let question = Question::from_python(question)?;
        Ok(self.inner.borrow_mut().put_failure(&question, ttl_s, now_s, errors, is_cd))
    }

    fn put_refresh_failure(
        &self,
        question: &Object<'_>,
        now_s: f64,
        errors: &[u8],
        is_cd: bool,
    ) -> PyResult<()> {
        let question = Question::from_python(question)?;
        self.inner.borrow_mut().put_refresh_failure(&question, now_s, errors, is_cd);
        Ok(())
    }

    fn put_tombstone(
        &self,
        key: &[u8],
        credibility: usize,
        security: &Object<'_>,
        now_s: f64,
    ) -> PyResult<()> {
        let ((owner, rrtype), credibility) = (to_key(key)?, to_credibility(credibility)?);
        let security = Security::from_python(security)?;
        self.inner.borrow_mut().put_tombstone(owner, rrtype, credibility, security, now_s);
        Ok(())
    }

    fn find(
        &self,
        owner: &[u8],
        rrtype: u16,
        now_s: f64,
        credibility_min: usize,
        allows_stale: bool,
        route: &[u8],
    ) -> PyResult<Option<Hit>> {
        let credibility_min = to_credibility(credibility_min)?;
        let search = Search { owner, rrtype, now_s, route, credibility_min, allows_stale };
        let found = self.inner.borrow_mut().find_entry(search);
        Ok(found.map(|found| self.to_hit(found)))
    }

    fn find_alias(
        &self,
        owner: &[u8],
        rrtype: u16,
        now_s: f64,
        allows_stale: bool,
        route: &[u8],
    ) -> Option<Hit> {
        let search = Search { allows_stale, ..Search::new(owner, rrtype, now_s, route) };
        let found = self.inner.borrow_mut().find_alias(search)?;
        Some(self.to_hit(found))
    }

    fn find_failure(
        &self,
        question: &Object<'_>,
        now_s: f64,
        is_cd: bool,
    ) -> PyResult<Option<Row>> {
        let question = Question::from_python(question)?;
        Ok(self.inner.borrow_mut().find_failure(&question, now_s, is_cd).map(to_row))
    }

    fn find_refresh_failure(
        &self,
        question: &Object<'_>,
        now_s: f64,
        is_cd: bool,
        route: &[u8],
    ) -> PyResult<Option<Row>> {
        let question = Question::from_python(question)?;
        Ok(self.inner.borrow().find_refresh_failure(&question, now_s, is_cd, route).map(to_row))
    }

    fn has_failure(&self, question: &Object<'_>, now_s: f64, is_cd: bool) -> PyResult<bool> {
        let question = Question::from_python(question)?;
        Ok(self.inner.borrow().has_failure(&question, now_s, is_cd))
    }

    fn look_up<'py>(
        &self,
        question: &Object<'py>,
        now_s: f64,
        needs_validated: bool,
        route: &[u8],
    ) -> PyResult<Option<Object<'py>>> {
        let (py, question) = (question.py(), Question::from_python(question)?);
        let result = self.inner.borrow_mut().look_up(&question, now_s, needs_validated, route);
        result.map(|result| to_lookup_result(py, result, false)).transpose()
    }

    /// Return the fresh result, or else whether the cache has a result that only Python serves.
    fn find_cached<'py>(
        &self,
        question: &Object<'py>,
        now_s: f64,
        needs_validated: bool,
        route: &[u8],
    ) -> PyResult<Object<'py>> {
        let (py, question) = (question.py(), Question::from_python(question)?);
        let cached = self.inner.borrow_mut().find_cached(&question, now_s, needs_validated, route);
        match cached {
            Cached::Fresh(result) => to_lookup_result(py, result, false),
            Cached::Due(result) => to_lookup_result(py, result, true),
            other => (other == Cached::Stale).to_python(py),
        }
    }

    fn entry(&self, key: &[u8]) -> Option<Row> {
        self.inner.borrow().entries().get(parse_key(key)?).map(to_row)
    }

    /// Return the entries in *slots_max* slots, starting at *first_slot*.
    fn entries(&self, first_slot: usize, slots_max: usize) -> Vec<Row> {
        let cache = self.inner.borrow();
        let slots = cache.entries().slots().iter().skip(first_slot).take(slots_max);
        slots.flatten().filter(|entry| cache.entries().is_valid(entry)).map(to_row).collect()
    }

    fn load(&self, key: &[u8], packed: &[u8], expires_s: f64, state: u8, now_s: f64) -> bool {
        let entry = parse_key(key)
            .and_then(|key| RRsetEntry::parse(key, packed, State::from_bits(state)?, expires_s));
        entry.is_some_and(|entry| self.inner.borrow_mut().load(entry, now_s))
    }

    fn sweep(&self, now_s: f64, slots_max: usize) -> usize {
        self.inner.borrow_mut().sweep(now_s, slots_max)
    }

    fn has_no_data(&self, owner: &[u8], rrtype: u16, now_s: f64) -> bool {
        self.inner.borrow_mut().has_no_data(owner, rrtype, now_s)
    }

    fn read_shared(&self, keys: Vec<Vec<u8>>, now_s: f64) -> bool {
        self.inner.borrow_mut().read_shared(keys.iter().filter_map(|key| parse_key(key)), now_s)
    }

    fn note_learnt(&self, key: &[u8]) -> PyResult<()> {
        let (owner, rrtype) = to_key(key)?;
        self.inner.borrow_mut().note_learnt(owner, rrtype);
        Ok(())
    }

    fn take_learnt(&self) -> HashSet<Vec<u8>> {
        let keys = self.inner.borrow_mut().learnt.replace(HashSet::new());
        keys.iter().flatten().map(|(owner, rrtype)| compose_key((owner, *rrtype))).collect()
    }

    fn stop_publishing(&self) {
        self.inner.borrow_mut().learnt = None;
    }
}

impl RRsetCache {
    fn to_hit(&self, found: Found) -> Hit {
        let row = to_row(&self.inner.borrow().entries()[found.slot]);
        (row, found.ttl_s, found.is_stale, found.is_due)
    }
}

fn to_row(entry: &RRsetEntry) -> Row {
    (compose_key(entry.key()), entry.packed().to_vec(), entry.expires_s, entry.state.to_bits())
}

fn to_key(octets: &[u8]) -> PyResult<Key<'_>> {
    parse_key(octets).ok_or_else(|| PyValueError::new_err("malformed cache key"))
}

fn to_credibility(number: usize) -> PyResult<Credibility> {
    let credibility = Credibility::ALL.get(number).copied();
    credibility.ok_or_else(|| PyValueError::new_err("unknown credibility"))
}

fn to_lookup_result(py: Python<'_>, result: LookupResult, is_due: bool) -> PyResult<Object<'_>> {
    let (answer, authority) = (result.answer.to_python(py)?, result.authority.to_python(py)?);
    let security = result.security.to_python(py)?;
    let fields = (
        result.rcode,
        answer,
        authority,
        result.target,
        result.ttl_s,
        security,
        false,
        false,
        is_due,
    );
    construct!(py, "dns_node.resolver.iterator.lookup_result", "LookupResult", fields)
}

/// Add the classes and functions of this file to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<RRsetCache>()
}
