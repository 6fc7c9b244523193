//! The binding of `resolver::upstreams::delegation`.

use std::rc::Rc;

use dns_node_core::resolver::question::{Name, Question};
use dns_node_core::resolver::upstreams::delegation as native;
use dns_node_core::resolver::upstreams::name_servers::ADDRESS_QUERIES;
use dns_node_core::transport::Transport;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyIterator};

use crate::domain_sets::SetIndex;
use crate::resolver::invalidations::{invalidations_of, Invalidations};
use crate::resolver::shared::{table_of, SharedTable};
use crate::resolver::values::{Object, Value};

type Dict<'py> = Bound<'py, PyDict>;

const NO_CLIENT: &[u8] = b"";

fn from_dict<T: Value>(dict: &Dict<'_>) -> PyResult<Vec<(Name, T)>> {
    dict.iter().map(|(name, value)| Ok((name.extract()?, T::from_python(&value)?))).collect()
}

fn to_dict<'py, T: Value>(py: Python<'py>, items: &[(Name, T)]) -> PyResult<Dict<'py>> {
    let dict = PyDict::new(py);
    for (name, value) in items {
        dict.set_item(name, value.to_python(py)?)?;
    }
    Ok(dict)
}

/// The learnt and the configured delegations.
#[pyclass(unsendable, frozen)]
pub struct Delegations(Rc<native::Delegations>);

/// Return the table behind *object*, a `Delegations` of this module.
pub fn delegations_of(object: &Object<'_>) -> PyResult<Rc<native::Delegations>> {
    Ok(object.cast::<Delegations>()?.borrow().0.clone())
}

#[pymethods]
impl Delegations {
    #[new]
    #[pyo3(signature = (size_octets_max, shared=None, invalidations=None, sets=None, recursive=None))]
    fn new(
        size_octets_max: usize,
        shared: Option<&SharedTable>,
        invalidations: Option<&Invalidations>,
        sets: Option<SetIndex>,
        recursive: Option<&Delegations>,
    ) -> Self {
        let mut table = native::Delegations::new(size_octets_max, table_of(shared));
        table.invalidations = invalidations_of(invalidations);
        table.sets = sets.map(Into::into).unwrap_or_default();
        table.recursive = recursive.map(|other| other.0.clone());
        Delegations(Rc::new(table))
    }

    #[staticmethod]
    #[pyo3(signature = (
        apex, names, servers, expires_s,
        *, ds=None, glue=None, is_forwarder=false, transport=None,
    ))]
    #[allow(clippy::too_many_arguments)] // The signature is that of Python's `Delegation`.
    fn create(
        apex: Name,
        names: Vec<Name>,
        servers: &Object<'_>,
        expires_s: f64,
        ds: Option<&Object<'_>>,
        glue: Option<&Dict<'_>>,
        is_forwarder: bool,
        transport: Option<&Object<'_>>,
    ) -> PyResult<Delegation> {
        let servers = Value::from_python(servers)?;
        let ds = ds.map(Value::from_python).transpose()?;
        let glue = glue.map_or(Ok(Vec::new()), from_dict)?;
        let transport = transport.map_or(Ok(Transport::Udp), Value::from_python)?;
        let made = native::Delegation::new(apex, names, servers, expires_s, ds, glue);
        Ok(Delegation(Rc::new(made.with_options(is_forwarder, transport))))
    }

    fn __len__(&self) -> usize {
        self.0.count()
    }

    fn __iter__<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyIterator>> {
        self.0.all().to_python(py)?.try_iter()
    }

    fn configure(&self, delegation: &Delegation) {
        self.0.configure(delegation.0.clone());
    }

    fn configured<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        self.0.configured().to_python(py)
    }

    fn route(&self, question: &Object<'_>) -> PyResult<Name> {
        Ok(self.0.route(&Question::from_python(question)?).to_vec())
    }

    fn table_for(&self, question: &Object<'_>) -> PyResult<Self> {
        let table = self.0.table_for(&Question::from_python(question)?);
        let recursive = self.0.recursive.as_ref().filter(|other| std::ptr::eq(&***other, table));
        Ok(Delegations(recursive.unwrap_or(&self.0).clone()))
    }

    fn is_parent_side(&self, question: &Object<'_>) -> PyResult<bool> {
        Ok(self.0.is_parent_side(&Question::from_python(question)?))
    }

    fn find(&self, apex: &[u8], now_s: f64) -> Option<Delegation> {
        self.0.find(apex, now_s).map(Delegation)
    }

    fn is_learnt(&self, delegation: &Delegation) -> bool {
        self.0.is_learnt(&delegation.0)
    }

    fn deepest(&self, name: &[u8], now_s: f64) -> Option<Delegation> {
        self.0.deepest(name, now_s).map(Delegation)
    }

    fn put(&self, delegation: &Delegation) {
        self.0.put(delegation.0.clone());
    }

    fn add_names(&self, delegation: &Delegation, names: Vec<Name>, names_max: usize) {
        self.0.add_names(&delegation.0, &names, names_max);
    }

    fn sweep(&self, now_s: f64, entries_max: usize) -> usize {
        self.0.sweep(now_s, entries_max)
    }
}

/// A zone cut.
#[pyclass(unsendable)]
struct Delegation(Rc<native::Delegation>);

impl Value for Rc<native::Delegation> {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        Ok(object.cast::<Delegation>()?.borrow().0.clone())
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        Ok(Bound::new(py, Delegation(self.clone()))?.into_any())
    }
}

impl Delegation {
    fn state(&self) -> &native::Delegation {
        &self.0
    }
}

methods_with_cells! {
    Delegation {
        failed_until_s: f64,
        failures: u32,
        in_parallel: usize => set_in_parallel,
    }

    fn __eq__(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.0, &other.0)
    }

    fn __hash__(&self) -> usize {
        Rc::as_ptr(&self.0).addr()
    }

    #[getter]
    fn apex(&self) -> &[u8] {
        &self.0.apex
    }

    #[getter]
    fn scope(&self) -> &[u8] {
        self.0.scope()
    }

    #[getter]
    fn expires_s(&self) -> f64 {
        self.0.expires_s
    }

fn for_domain(&self, apex: &[u8]) -> Self { Delegation(Rc::new(self.0.for_domain(apex))) }

    #[getter]
    fn is_forwarder(&self) -> bool {
        self.0.is_forwarder
    }

    #[getter]
    fn load(&self) -> ZoneLoad {
        ZoneLoad(self.0.load.clone())
    }

    #[getter]
    fn transport<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        self.0.transport.to_python(py)
    }

    #[getter]
    fn ds<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        self.0.ds().to_python(py)
    }

    #[getter]
    fn names<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        self.0.names.borrow().to_python(py)
    }

    #[getter]
    fn servers<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        self.0.servers.to_python(py)
    }

    #[getter]
    fn glue<'py>(&self, py: Python<'py>) -> PyResult<Dict<'py>> {
        to_dict(py, &self.0.glue)
    }

    fn limit_s(&self, owner: &[u8], rrtype: u16) -> f64 {
        self.0.limit_s(owner, rrtype)
    }

    fn note_failure(&self, now_s: f64) {
        self.0.note_failure(now_s);
    }

    fn note_answer(&self) {
        self.0.note_answer();
    }

    fn reopen(&self) {
        self.0.failed_until_s.set(0.0);
    }

    fn is_overloaded(
        &self,
        servers: &Object<'_>,
        now_s: f64,
        outstanding_max: usize,
        client: &[u8],
    ) -> PyResult<bool> {
        Ok(self.0.is_overloaded(&Vec::from_python(servers)?, now_s, outstanding_max, client))
    }
}

/// The load on the servers of one zone.
#[pyclass(unsendable, frozen)]
struct ZoneLoad(native::ZoneLoad);

#[pymethods]
impl ZoneLoad {
    #[getter]
    fn outstanding(&self) -> usize {
        self.0.outstanding()
    }

    #[getter]
    fn answered_s(&self) -> f64 {
        self.0.answered_s()
    }

    #[getter]
    fn failed_s(&self) -> f64 {
        self.0.failed_s()
    }

    #[pyo3(signature = (now_s, client=NO_CLIENT))]
    fn begin(&self, now_s: f64, client: &[u8]) {
        self.0.begin(now_s, client);
    }

    #[pyo3(signature = (client=NO_CLIENT, kind=ADDRESS_QUERIES, *, is_answered=true))]
    fn end(&self, client: &[u8], kind: u8, is_answered: bool) {
        self.0.end(client, kind, is_answered);
    }

    #[pyo3(signature = (now_s, kind=ADDRESS_QUERIES))]
    fn note_answer(&self, now_s: f64, kind: u8) {
        self.0.note_answer(now_s, kind);
    }

    fn note_failure(&self, now_s: f64) {
        self.0.note_failure(now_s);
    }

    fn forget_failures(&self) {
        self.0.forget_failures();
    }

    #[pyo3(signature = (client, kind=ADDRESS_QUERIES))]
    fn may_try(&self, client: &[u8], kind: u8) -> bool {
        self.0.may_try(client, kind)
    }

    fn may_probe(&self, client: &[u8], kind: u8, now_s: f64) -> bool {
        self.0.may_probe(client, kind, now_s)
    }
}
