//! Receives Python's index of the domain sets.

use dns_node_core::domain_sets::DomainSets;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;

/// The attributes of Python's `DomainSets`.
#[derive(FromPyObject)]
pub struct SetIndex {
    entries: PyBackedBytes,
    keys: Vec<Vec<u8>>,
}

impl From<SetIndex> for DomainSets {
    fn from(index: SetIndex) -> Self {
        DomainSets::new(Box::new(index.entries), index.keys)
    }
}
