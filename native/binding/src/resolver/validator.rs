//! The binding of `resolver::validator`. `dns_node/_native.pyi` documents the methods.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::future::{ready, Future};
use std::mem::take;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use dns_node_core::resolver::budget::Budget;
use dns_node_core::resolver::fallback::Fallback;
use dns_node_core::resolver::question::{Claim, ExtendedError, Name, OwnedRRset, Question};
use dns_node_core::resolver::validator::keys::ZoneKey;
use dns_node_core::resolver::validator::records::DsRecord;
use dns_node_core::resolver::validator::validation::{self, Fetch, ValidationResult};
use dns_node_core::resolver::validator::zone_status::ZoneStatus;
use pyo3::prelude::*;
use pyo3::types::PyTuple;

use crate::domain_sets::SetIndex;
use crate::resolver::invalidations::{invalidations_of, Invalidations};
use crate::resolver::shared::{table_of, SharedTable};
use crate::resolver::values::{construct, field, from_json, Object, Value};

const CLAIM: &str = "dns_node.resolver.validator.claim";
const ZONE_STATUS: &str = "dns_node.resolver.validator.zone_status";

/// The validator of the core.
#[pyclass(unsendable)]
pub struct Validator {
    /// The validator, shared with the core's resolver.
    pub inner: Rc<validation::Validator>,
}

#[pymethods]
impl Validator {
    #[new]
    #[pyo3(signature = (settings, status_octets_max, proof_octets_max, shared, invalidations=None))]
    fn new(
        settings: &[u8],
        status_octets_max: usize,
        proof_octets_max: usize,
        shared: Option<&SharedTable>,
        invalidations: Option<&Invalidations>,
    ) -> PyResult<Self> {
        let settings = from_json(settings)?;
        let inner = validation::Validator::new(&settings, status_octets_max, proof_octets_max);
        inner.zone_statuses().shared = table_of(shared);
        inner.zone_statuses().invalidations = invalidations_of(invalidations);
        inner.aggressive_cache().invalidations = invalidations_of(invalidations);
        Ok(Validator { inner: inner.into() })
    }

    fn zone_statuses(&self, load_key: Py<PyAny>) -> ZoneStatusCache {
        ZoneStatusCache { validator: self.inner.clone(), load_key }
    }

    fn aggressive_cache(&self) -> AggressiveCache {
        AggressiveCache { validator: self.inner.clone() }
    }

    fn set_anchors(&self, zone: Name, records: Vec<Object<'_>>) -> PyResult<()> {
        let records = records.iter().map(ds_from_python).collect::<PyResult<_>>()?;
        self.inner.anchors().trusted.insert(zone, records);
        Ok(())
    }

    fn set_negative_anchors(&self, until_s: BTreeMap<Name, Option<f64>>, sets: SetIndex) {
        self.inner.anchors().sets = sets.into();
        self.inner.anchors().negative = until_s;
    }

    fn take_observations<'py>(&self, py: Python<'py>) -> PyResult<Vec<(Object<'py>, f64)>> {
        let observations = take(&mut self.inner.anchors().observations);
        observations.iter().map(|(owned, now_s)| Ok((owned.to_python(py)?, *now_s))).collect()
    }

    fn validate<'py>(
        &self,
        claim: &Object<'py>,
        limits: &[u8],
        now_s: f64,
        fetch: &Object<'py>,
    ) -> PyResult<(Option<Object<'py>>, usize, usize)> {
        let (py, claim) = (claim.py(), Claim::from_python(claim)?);
        let (budget, raised) = (Budget::new(from_json(limits)?), Cell::new(Ok(())));
        let call = |question: Question, is_fresh: bool| -> PyResult<Option<Claim>> {
            Value::from_python(&fetch.call1((question.to_python(py)?, is_fresh))?)
        };
        let fetch: Fetch = &|question, is_fresh| {
            let claim = call(question, is_fresh).map_err(|error| raised.set(Err(error)));
            Box::pin(ready(claim.ok().flatten().ok_or(Fallback::Server)))
        };
        let validation = pin!(self.inner.validate(claim, &budget, now_s, fetch));
        let result = match validation.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(Ok(result)) => Some(result_to_python(&result, py)?),
            _ => None,
        };
        raised.replace(Ok(()))?;
        Ok((result, budget.checks.spent.get(), budget.hashes.spent.get()))
    }
}

/// The zone statuses of a validator, with the interface of the Python class of the same name.
#[pyclass(unsendable)]
struct ZoneStatusCache {
    validator: Rc<validation::Validator>,
    load_key: Py<PyAny>,
}

#[pymethods]
impl ZoneStatusCache {
    fn find<'py>(&self, py: Python<'py>, zone: &[u8], now_s: f64) -> PyResult<Option<Object<'py>>> {
        let Some(status) = self.validator.zone_statuses().find(zone, now_s) else {
            return Ok(None);
        };
        let keys = status.keys.iter().map(|key| self.load_key.call1(py, (key.rdata(),)));
        let keys = PyTuple::new(py, keys.collect::<PyResult<Vec<_>>>()?)?;
        let error = status.error.as_deref().cloned().to_python(py)?;
        let security = status.security.to_python(py)?;
        let fields = (zone, security, status.expires_s, status.made_s, keys, error, status.is_cut);
        construct!(py, ZONE_STATUS, "ZoneStatus", fields).map(Some)
    }

    fn put(&self, status: &Object<'_>) -> PyResult<()> {
        let keys = status.getattr("keys")?.try_iter()?;
        let keys = keys.map(|key| Ok(ZoneKey::new(key?.getattr("rdata")?.extract()?)));
        let zone: Name = field!(status, "zone");
        let error: Option<ExtendedError> = field!(status, "error");
        let status = ZoneStatus {
            zone: zone.into(),
            security: field!(status, "security"),
            expires_s: field!(status, "expires_s"),
            made_s: field!(status, "made_s"),
            keys: keys.collect::<PyResult<_>>()?,
            error: error.map(Box::new),
            is_cut: field!(status, "is_cut"),
        };
        self.validator.zone_statuses().put(status.into());
        Ok(())
    }

    fn forget(&self, zone: &[u8]) {
        self.validator.zone_statuses().forget(zone);
    }

    fn sweep(&self, now_s: f64, entries_max: usize) -> usize {
        self.validator.zone_statuses().sweep(now_s, entries_max)
    }
}

/// The cached proofs of a validator, with the interface of the Python class of the same name.
#[pyclass(unsendable)]
struct AggressiveCache {
    validator: Rc<validation::Validator>,
}

#[pymethods]
impl AggressiveCache {
    fn __len__(&self) -> usize {
        self.validator.aggressive_cache().records()
    }

    fn learn(
        &self,
        apex: &[u8],
        authority: &Object<'_>,
        wildcards: Vec<(Name, Object<'_>)>,
        now_s: f64,
    ) -> PyResult<()> {
        let authority = Vec::<OwnedRRset>::from_python(authority)?;
        let convert = |(wildcard, owned)| Ok((wildcard, OwnedRRset::from_python(&owned)?));
        let wildcards = wildcards.into_iter().map(convert).collect::<PyResult<Vec<_>>>()?;
        let authority = Vec::from_iter(&authority);
        self.validator.aggressive_cache().learn(apex, &authority, &wildcards, now_s);
        Ok(())
    }

    fn synthesize<'py>(
        &self,
        question: &Object<'py>,
        now_s: f64,
        route: &[u8],
    ) -> PyResult<Option<Object<'py>>> {
        let (py, question) = (question.py(), Question::from_python(question)?);
        let Some(found) = self.validator.synthesize(&question, now_s, route) else {
            return Ok(None);
        };
        let (answer, authority) = (found.answer.to_python(py)?, found.authority.to_python(py)?);
        let fields = (found.rcode, answer, authority, found.ttl_s, found.target);
        construct!(py, CLAIM, "SynthesizedAnswer", fields).map(Some)
    }

    fn sweep(&self, now_s: f64, zones_max: usize) -> usize {
        self.validator.aggressive_cache().sweep(now_s, zones_max)
    }
}

fn ds_from_python(record: &Object<'_>) -> PyResult<DsRecord> {
    Ok(DsRecord {
        tag: field!(record, "tag"),
        algorithm: record.getattr("algorithm")?.extract()?,
        digest_type: record.getattr("digest_type")?.extract()?,
        digest: field!(record, "digest"),
    })
}

fn result_to_python<'py>(result: &ValidationResult, py: Python<'py>) -> PyResult<Object<'py>> {
    let fields = (
        result.security.to_python(py)?,
        result.answer.to_python(py)?,
        result.authority.to_python(py)?,
        result.errors.to_python(py)?,
        result.rcode,
        &result.denial_zone,
    );
    construct!(py, CLAIM, "ValidationResult", fields)
}

/// Add the classes of this file to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<Validator>()?;
    module.add_class::<ZoneStatusCache>()?;
    module.add_class::<AggressiveCache>()
}
