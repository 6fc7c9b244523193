//! The resolver of the core, and the caches that it shares with Python.

pub mod cache;
pub mod invalidations;
pub mod iterator;
pub mod messages;
pub mod pipeline;
pub mod policy;
pub mod shared;
pub mod upstreams;
pub mod validator;
pub mod values;

use pyo3::prelude::*;

/// Add the classes and functions of the resolver to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<invalidations::Invalidations>()?;
    cache::register(module)?;
    iterator::register(module)?;
    messages::register(module)?;
    pipeline::register(module)?;
    policy::register(module)?;
    shared::register(module)?;
    upstreams::register(module)?;
    validator::register(module)
}
