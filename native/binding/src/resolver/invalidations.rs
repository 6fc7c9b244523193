//! The binding of `resolver::cache::invalidations`.

use std::collections::HashMap;
use std::sync::Arc;

use dns_node_core::resolver::cache::invalidations::{self as native, Rule, Rules};
use dns_node_core::resolver::question::Name;
use pyo3::prelude::*;

/// The core's copy of a worker's invalidations.
#[pyclass(frozen)]
pub struct Invalidations(Arc<native::Invalidations>);

#[pymethods]
impl Invalidations {
    #[new]
    fn new() -> Self {
        Invalidations(Arc::default())
    }

    fn update(
        &self,
        by_name: HashMap<Name, Vec<Rule>>,
        floor: u32,
        reserve_ended: u32,
        latest: u32,
        provisional_before: u32,
    ) {
        self.0.update(Rules { by_name, floor, reserve_ended }, latest, provisional_before);
    }

    fn enter(&self, generation: u32) {
        self.0.enter(generation);
    }
}

/// Return the core's invalidations for an optional argument.
pub fn invalidations_of(given: Option<&Invalidations>) -> Arc<native::Invalidations> {
    given.map(|given| given.0.clone()).unwrap_or_default()
}
