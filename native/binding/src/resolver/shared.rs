//! The memory that the workers of a node share (`dns_node.resolver.cache.shared_memory`).

use std::os::fd::RawFd;
use std::rc::Rc;
use std::sync::atomic::AtomicU64;

use dns_node_core::mapping::map_numbers;
use dns_node_core::resolver::cache::shared_store;
use dns_node_core::resolver::upstreams::shared_queries;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use crate::resolver::invalidations::{invalidations_of, Invalidations};

/// A mapping of the memory file, which lasts until the process ends.
#[pyclass(frozen)]
struct SharedMemory(&'static [AtomicU64]);

#[pymethods]
impl SharedMemory {
    #[new]
    fn new(descriptor: RawFd) -> PyResult<Self> {
        Ok(SharedMemory(map_numbers(descriptor)?))
    }

    /// Return a table of the store between the offsets *start* and *end*.
    fn table(
        &self,
        start: usize,
        end: usize,
        secret: [u8; 16],
        kind: u8,
        group: [u8; 8],
        invalidations: Option<&Invalidations>,
    ) -> PyResult<SharedTable> {
        let words = self.0.get(start / 8..end / 8).ok_or_else(too_small)?;
        let mut table =
            shared_store::SharedTable::new(words, &secret, kind, group).ok_or_else(too_small)?;
        table.invalidations = invalidations_of(invalidations);
        Ok(SharedTable(table))
    }

    /// Return the shared queries of *worker*, whose claims end at the offset *end*.
    fn queries(
        &self,
        end: usize,
        replies: &SharedTable,
        worker: usize,
        workers: usize,
    ) -> PyResult<SharedQueries> {
        let claims = self.0.get(..end / 8).ok_or_else(too_small)?;
        Ok(SharedQueries(Rc::new(shared_queries::SharedQueries::new(
            claims,
            replies.0.clone(),
            worker,
            workers,
        )?)))
    }
}

fn too_small() -> PyErr {
    PyValueError::new_err("the shared memory is too small")
}

/// The records of one kind and group.
#[pyclass(frozen)]
pub struct SharedTable(shared_store::SharedTable);

#[pymethods]
impl SharedTable {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.0.get(key, b"")
    }

    fn size(&self) -> (u64, u64) {
        self.0.size()
    }

    fn items(&self, first_slot: usize, count: usize) -> Vec<(usize, Vec<u8>, Vec<u8>)> {
        self.0.items(first_slot).take(count).collect()
    }

    fn put(&self, key: &[u8], value: &[u8]) {
        self.0.put(key, b"", value);
    }
}

/// Return the core's table for an optional argument.
pub fn table_of(shared: Option<&SharedTable>) -> Option<shared_store::SharedTable> {
    shared.map(|table| table.0.clone())
}

/// The queries that the cores of a node's workers have outstanding.
#[pyclass(unsendable, frozen)]
pub struct SharedQueries(pub Rc<shared_queries::SharedQueries>);

/// Add the classes of this file to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<SharedMemory>()
}
