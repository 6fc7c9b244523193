//! The binding of `resolver::policy`.

use std::cell::Cell;
use std::future::Future;
use std::os::fd::RawFd;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use dns_node_core::mapping::map_rule_table;
use dns_node_core::resolver::fallback::Fallback;
use dns_node_core::resolver::policy::check::{self, Answered, PolicyRequest};
use dns_node_core::resolver::policy::rpz_table::{Octets, Table};
use dns_node_core::resolver::question::{Outcome, Question};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;

use crate::domain_sets::SetIndex;
use crate::resolver::values::{field, Object, Value};

/// The fields of `Answered`, in their order.
type AnsweredFields<'py> = (Object<'py>, u32, bool, bool, bool);

/// The octets of a rule table, or the descriptor of its file.
#[derive(FromPyObject)]
enum Source {
    Bytes(PyBackedBytes),
    File(RawFd),
}

/// A rule table with its compiled patterns, which policies share.
#[pyclass(frozen)]
pub struct RuleTable {
    inner: Arc<Table>,
}

#[pymethods]
impl RuleTable {
    /// Raises OSError and ValueError.
    #[new]
    fn new(source: Source, expressions: Vec<String>) -> PyResult<Self> {
        let octets: Octets = match source {
            Source::Bytes(octets) => Box::new(octets),
            Source::File(descriptor) => Box::new(map_rule_table(descriptor)?),
        };
        let table = Table::new(octets, &expressions)
            .ok_or_else(|| PyValueError::new_err("the header or a pattern is invalid"))?;
        Ok(RuleTable { inner: Arc::new(table) })
    }
}

/// An immutable snapshot of the policy of one view.
#[pyclass(unsendable)]
pub struct Policy {
    /// The policy.
    pub inner: Rc<check::Policy>,
}

#[pymethods]
impl Policy {
    #[new]
    #[pyo3(signature = (settings, tables, view=None, sets=None))]
    fn new(
        settings: &[u8],
        tables: Vec<Option<PyRef<'_, RuleTable>>>,
        view: Option<(PyRef<'_, Policy>, u16)>,
        sets: Option<SetIndex>,
    ) -> PyResult<Self> {
        let tables = tables.into_iter().map(|table| Some(table?.inner.clone())).collect();
        let mut policy = check::Policy::new(settings, tables)
            .map_err(|error| PyValueError::new_err(error.to_string()))?;
        policy.use_sets(sets.map(Into::into).unwrap_or_default());
        if let Some((view, scope)) = view {
            policy.join(&view.inner, scope);
        }
        Ok(Policy { inner: Rc::new(policy) })
    }

    /// Return whether a client IP rule matches *address*.
    fn has_client_rule(&self, address: &str) -> PyResult<bool> {
        Ok(self.inner.has_client_rule(address.parse()?))
    }

    /// Check *request* with the outcomes that *resolve* returns, for comparison with Python.
    /// Return None for a fallback.
    fn check<'py>(
        &self,
        request: &Object<'py>,
        now_s: f64,
        resolve: &Object<'py>,
    ) -> PyResult<Option<AnsweredFields<'py>>> {
        let (py, now_s, failure) = (request.py(), Cell::new(now_s), Cell::new(None));
        let request = PolicyRequest {
            question: field!(request, "question"),
            is_do: field!(request, "is_do"),
            is_cd: field!(request, "is_cd"),
        };
        let call = |asked: Question| Outcome::from_python(&resolve.call1((asked.to_python(py)?,))?);
        let check = pin!(self.inner.check(&request, &now_s, async |question| {
            call(question).map_err(|error| {
                failure.set(Some(error));
                Fallback::Server
            })
        }));
        match check.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(Ok(Answered { outcome, tag, has_rule, is_rewritten, may_cache })) => {
                Ok(Some((outcome.to_python(py)?, tag, has_rule, is_rewritten, may_cache)))
            }
            _ => failure.take().map_or(Ok(None), Err),
        }
    }
}

/// Add the classes of this file to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<RuleTable>()?;
    module.add_class::<Policy>()
}
