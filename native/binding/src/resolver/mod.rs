//! The resolver of the core, and the caches that it shares with Python.

pub mod cache;
pub mod messages;
pub mod policy;
pub mod upstreams;
pub mod validator;
pub mod values;

use pyo3::prelude::*;

/// Add the classes and functions of the resolver to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    cache::register(module)?;
    messages::register(module)?;
    policy::register(module)?;
    upstreams::register(module)?;
    validator::register(module)
}
