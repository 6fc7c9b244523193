//! The class `ZoneTransfer`: the messages of an AXFR.

use std::panic::{catch_unwind, AssertUnwindSafe};
use std::path::PathBuf;

use dns_node_core::pinned::PinnedNames;
use dns_node_core::zone_transfer;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use pyo3::types::PyBytes;

/// Octets of the number of the zone, before each key.
const ZONE_ID_OCTETS: usize = 4;

/// The messages of one transfer.
#[pyclass]
pub struct ZoneTransfer {
    transfer: zone_transfer::ZoneTransfer,
    names: Option<PinnedNames>,
    /// The first key that has not been read.
    next: Vec<u8>,
}

type Work<'a> = (&'a mut zone_transfer::ZoneTransfer, &'a Option<PinnedNames>, &'a mut Vec<u8>);

impl ZoneTransfer {
    fn run<'py>(
        &mut self,
        python: Python<'py>,
        work: impl FnOnce(Work<'_>) -> Result<(), String> + Send,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let ZoneTransfer { transfer, names, next } = self;
        let done = python.detach(|| {
            catch_unwind(AssertUnwindSafe(|| {
                work((&mut *transfer, &*names, next)).map(|()| transfer.take())
            }))
        });
        match done {
            Ok(Ok(messages)) => Ok(PyBytes::new(python, &messages)),
            Ok(Err(damage)) => Err(PyValueError::new_err(damage)),
            Err(_) => Err(PyValueError::new_err("a fault in the program")),
        }
    }
}

#[pymethods]
impl ZoneTransfer {
    #[new]
    fn new(message_id: u16, question: &[u8]) -> PyResult<ZoneTransfer> {
        zone_transfer::ZoneTransfer::new(message_id.to_be_bytes(), question)
            .map(|transfer| ZoneTransfer { transfer, names: None, next: Vec::new() })
            .ok_or_else(|| PyValueError::new_err("no question"))
    }

    /// Have `read` read the zone itself; false: rows must come from the caller.
    fn open(&mut self, path: PathBuf, number: u64, zone_id: u32) -> PyResult<bool> {
        self.names = PinnedNames::open(&path, number).map_err(PyValueError::new_err)?;
        self.next = zone_id.to_be_bytes().to_vec();
        Ok(self.names.is_some())
    }

    /// Verify the checksums of the zone, between `open` and the first `read`.
    fn verify(&mut self, python: Python<'_>, tag: &[u8]) -> PyResult<()> {
        self.run(python, |(_, names, zone_id)| {
            let Some(names) = names else { return Err("the store is not open".to_string()) };
            names.verify(zone_id, tag).map_err(|damage| damage.to_string())
        })?;
        Ok(())
    }

    /// Return further messages, about `octets` of them; nothing when there are none left.
    fn read<'py>(&mut self, python: Python<'py>, octets: usize) -> PyResult<Bound<'py, PyBytes>> {
        self.run(python, |(transfer, names, next)| {
            let Some(names) = names else { return Err("the store is not open".to_string()) };
            if next.is_empty() {
                return Ok(());
            }
            let (zone_id, mut is_over) = (next[..ZONE_ID_OCTETS].to_vec(), true);
            let read = names.read(&next.clone(), |row| {
                let Some(owner_key) = row.key.strip_prefix(&zone_id[..]) else { return Ok(false) };
                if transfer.octets() >= octets {
                    row.key.clone_into(next);
                    is_over = false;
                    return Ok(false);
                }
                transfer.add(owner_key, row.value).map(|()| true)
            });
            if read.is_ok() && is_over {
                next.clear();
                return transfer.end().map_err(|damage| damage.to_string());
            }
            read.map_err(|damage| damage.to_string())
        })
    }

    /// Return the messages that are finished with these rows of table `names`.
    fn add<'py>(
        &mut self,
        python: Python<'py>,
        rows: Vec<(PyBackedBytes, PyBackedBytes)>,
    ) -> PyResult<Bound<'py, PyBytes>> {
        self.run(python, |(transfer, ..)| {
            rows.iter().try_for_each(|(key, row)| {
                let key = key.get(ZONE_ID_OCTETS..).unwrap_or_default();
                transfer.add(key, row).map_err(|damage| damage.to_string())
            })
        })
    }

    /// Return the last messages.
    fn finish<'py>(&mut self, python: Python<'py>) -> PyResult<Bound<'py, PyBytes>> {
        self.run(python, |(transfer, ..)| transfer.end().map_err(|damage| damage.to_string()))
    }
}
