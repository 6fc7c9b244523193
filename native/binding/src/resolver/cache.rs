//! The binding of `resolver::cache`.

use pyo3::prelude::*;

/// Add the classes and functions of this file to *module*.
pub fn register(_module: &Bound<'_, PyModule>) -> PyResult<()> {
    Ok(())
}
