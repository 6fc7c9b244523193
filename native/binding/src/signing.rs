//! Private keys that sign faster than those of Python.

use dns_node_core::ecdsa;
use pyo3::exceptions::{PyOSError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

type Octets<'py> = Bound<'py, PyBytes>;

/// A private key on the curve P-256.
#[pyclass(frozen)]
pub struct EcdsaKey(ecdsa::EcdsaKey);

#[pymethods]
impl EcdsaKey {
    #[new]
    fn new(private: &[u8], public: &[u8]) -> PyResult<Self> {
        let key = ecdsa::EcdsaKey::new(private, public).map(EcdsaKey);
        key.ok_or_else(|| PyValueError::new_err("the two halves of the key don't fit"))
    }

    /// Return the signature of *data*, as an RRSIG record has it.
    fn sign<'py>(&self, python: Python<'py>, data: &[u8]) -> PyResult<Octets<'py>> {
        let made = self.0.sign(data).ok_or_else(|| PyOSError::new_err("no random numbers"))?;
        Ok(PyBytes::new(python, made.as_ref()))
    }
}
