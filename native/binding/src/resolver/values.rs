//! Converts the resolver's value types between Rust and their Python classes.

use dns_node_core::resolver::question::{
    Claim, ExtendedError, Outcome, OwnedRRset, Question, Security,
};
use pyo3::exceptions::PyValueError;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyTuple};
use serde::de::DeserializeOwned;

/// Any Python object.
pub type Object<'py> = Bound<'py, PyAny>;

/// A type that has a counterpart in Python.
pub trait Value: Sized {
    /// Return the Rust form of *object*.
    fn from_python(object: &Object<'_>) -> PyResult<Self>;
    /// Return the Python form.
    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>>;
}

/// Call the Python class *name* of *module* with a tuple of arguments.
macro_rules! construct {
    ($py:expr, $module:expr, $name:expr, $arguments:expr) => {{
        static CLASS: pyo3::sync::PyOnceLock<Py<PyAny>> = pyo3::sync::PyOnceLock::new();
        CLASS.import($py, $module, $name)?.call1($arguments)
    }};
}
pub(crate) use construct;

/// Return the attribute *name* of *object* as a `Value`.
macro_rules! field {
    ($object:expr, $name:expr) => {
        Value::from_python(&$object.getattr(pyo3::intern!($object.py(), $name))?)?
    };
}
pub(crate) use field;

/// Decode settings that Python has encoded with `msgspec.json`.
pub fn from_json<T: DeserializeOwned>(json: &[u8]) -> PyResult<T> {
    serde_json::from_slice(json).map_err(|error| PyValueError::new_err(error.to_string()))
}

/// The Python module of most value types.
pub const QUESTION: &str = "dns_node.resolver.question";

macro_rules! scalar_values {
    ($($scalar:ty),*) => {$(
        impl Value for $scalar {
            fn from_python(object: &Object<'_>) -> PyResult<Self> {
                object.extract()
            }
            fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
                pyo3::IntoPyObjectExt::into_bound_py_any(self, py)
            }
        }
    )*};
}
scalar_values!(bool, u16, u32, usize, f64, String, Vec<u8>);

impl<T: Value> Value for Vec<T> {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        object.try_iter()?.map(|item| T::from_python(&item?)).collect()
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        let items = self.iter().map(|item| item.to_python(py)).collect::<PyResult<Vec<_>>>()?;
        Ok(PyTuple::new(py, items)?.into_any())
    }
}

impl<T: Value> Value for Option<T> {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        (!object.is_none()).then(|| T::from_python(object)).transpose()
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        self.as_ref().map_or_else(|| Ok(py.None().into_bound(py)), |value| value.to_python(py))
    }
}

impl Value for Question {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        Ok(Question { qname: field!(object, "qname"), qtype: field!(object, "qtype") })
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        construct!(py, QUESTION, "Question", (&self.qname, self.qtype))
    }
}

impl Value for Security {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        let security = Security::ALL.get(object.extract::<usize>()?).copied();
        security.ok_or_else(|| PyValueError::new_err("unknown security status"))
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        construct!(py, QUESTION, "Security", (*self as u8,))
    }
}

impl Value for OwnedRRset {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        let rrset = object.getattr(intern!(object.py(), "rrset"))?;
        Ok(OwnedRRset {
            owner: field!(object, "owner"),
            rrtype: field!(rrset, "rrtype"),
            ttl_s: field!(rrset, "ttl_s"),
            rdatas: field!(rrset, "rdatas"),
            signatures: field!(rrset, "signatures"),
            spelled_rdatas: field!(rrset, "spelled_rdatas"),
            security: field!(object, "security"),
        })
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        let (rdatas, signatures) = (self.rdatas.to_python(py)?, self.signatures.to_python(py)?);
        let spelled = self.spelled_rdatas.to_python(py)?;
        let fields = (self.rrtype, self.ttl_s, rdatas, signatures, PyBytes::new(py, b""), spelled);
        let rrset = construct!(py, "dns_node.wire.rrset", "RRset", fields)?;
        construct!(py, QUESTION, "OwnedRRset", (&self.owner, rrset, self.security.to_python(py)?))
    }
}

impl Value for ExtendedError {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        Ok(ExtendedError { code: field!(object, "code"), text: field!(object, "text") })
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        construct!(py, QUESTION, "ExtendedError", (self.code, &self.text))
    }
}

impl Value for Claim {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        Ok(Claim {
            question: field!(object, "question"),
            rcode: field!(object, "rcode"),
            answer: field!(object, "answer"),
            authority: field!(object, "authority"),
            zone: field!(object, "zone"),
            is_open: field!(object, "is_open"),
            said_s: field!(object, "said_s"),
        })
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        let fields = (
            self.question.to_python(py)?,
            self.rcode,
            self.answer.to_python(py)?,
            self.authority.to_python(py)?,
            &self.zone,
            self.is_open,
            self.said_s,
        );
        construct!(py, "dns_node.resolver.validator.claim", "Claim", fields)
    }
}

impl Value for Outcome {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        Ok(Outcome {
            rcode: field!(object, "rcode"),
            answer: field!(object, "answer"),
            authority: field!(object, "authority"),
            additional: field!(object, "additional"),
            security: field!(object, "security"),
            ttl_s: field!(object, "ttl_s"),
            errors: field!(object, "errors"),
        })
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        let (is_stale, steps) = (false, PyTuple::empty(py));
        let fields = (
            self.rcode,
            self.answer.to_python(py)?,
            self.authority.to_python(py)?,
            self.security.to_python(py)?,
            self.ttl_s,
            self.errors.to_python(py)?,
            is_stale,
            steps,
            self.additional.to_python(py)?,
        );
        construct!(py, QUESTION, "Outcome", fields)
    }
}
