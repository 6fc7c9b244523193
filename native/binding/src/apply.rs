//! Usual commands, applied to a store that Python reads and writes.

use std::panic::{catch_unwind, AssertUnwindSafe};

use dns_node_core::apply::rows::{Stored, Table, Value};
use dns_node_core::apply::run::Run;
use dns_node_core::zone_file::sieve::Limits;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict};

type Object<'py> = Bound<'py, PyAny>;
type Octets<'py> = Bound<'py, PyBytes>;

/// The arguments of `WriteTransaction.put_composed`.
type Changes<'py> =
    (Vec<(Object<'py>, Bound<'py, PyDict>)>, usize, u64, Octets<'py>, i64, usize, usize);

/// The store as Python has it.
struct Asked<'py> {
    tables: Object<'py>,
    get: Object<'py>,
    limits: Object<'py>,
    has_notes: Object<'py>,
    /// What one of these functions has raised.
    error: Option<PyErr>,
}

impl Asked<'_> {
    fn ask<T>(&mut self, question: impl FnOnce(&Self) -> PyResult<T>) -> Option<T> {
        question(self).map_err(|error| self.error = Some(error)).ok()
    }
}

impl Stored for Asked<'_> {
    fn get(&mut self, table: Table, key: &[u8]) -> Option<Value> {
        self.ask(|asked| {
            let (python, handle) = (asked.get.py(), asked.tables.getattr(table.name())?);
            let value = asked.get.call1((PyBytes::new(python, key), python.None(), handle))?;
            Ok(value.extract::<Option<&[u8]>>()?.map(<[u8]>::to_vec))
        })
    }

    fn limits(&mut self) -> Option<Limits> {
        self.ask(|asked| {
            let limits = asked.limits.call0()?;
            Ok(Limits {
                records_per_type: limits.getattr("records_per_type")?.extract()?,
                types_per_name: limits.getattr("types_per_name")?.extract()?,
            })
        })
    }

    fn has_notes(&mut self, apex: &[u8]) -> Option<bool> {
        self.ask(|asked| asked.has_notes.call1((PyBytes::new(asked.get.py(), apex),))?.is_truthy())
    }
}

/// Apply encoded *commands* of the log entry at *index*, up to the first that may not be usual.
/// Return their encoded outcomes and what to write; None if there is nothing.
#[pyfunction]
#[allow(clippy::too_many_arguments)]
pub fn apply_usual<'py>(
    commands: Object<'py>,
    index: u64,
    revision: u64,
    operations_horizon: u64,
    tables: Object<'py>,
    get: Object<'py>,
    limits: Object<'py>,
    has_notes: Object<'py>,
) -> PyResult<Option<(Octets<'py>, Changes<'py>)>> {
    let asked = Asked { tables, get, limits, has_notes, error: None };
    let mut run = Run::new(asked, index, revision, operations_horizon);
    for command in commands.try_iter()? {
        let command = command?;
        let encoded: &[u8] = command.extract()?;
        match catch_unwind(AssertUnwindSafe(|| run.apply(encoded))) {
            Ok(Some(())) => (),
            Ok(None) => break,
            Err(_) => return Ok(None), // Nothing was written: Python applies them all.
        }
    }
    if let Some(error) = run.rows.stored.error.take() {
        return Err(error);
    }
    if run.revision == revision {
        return Ok(None);
    }
    Ok(Some((PyBytes::new(commands.py(), &run.outcomes()), changes_of(&run)?)))
}

fn changes_of<'py>(run: &Run<Asked<'py>>) -> PyResult<Changes<'py>> {
    let tables = &run.rows.stored.tables;
    let (python, mut written, mut octets) = (tables.py(), Vec::new(), 0);
    for (table, rows) in &run.rows.written {
        let by_key = PyDict::new(python);
        for (key, value) in rows {
            octets += value.as_ref().map_or(0, Vec::len);
            let value = value.as_ref().map(|value| PyBytes::new(python, value));
            by_key.set_item(PyBytes::new(python, key), value)?;
        }
        written.push((tables.getattr(table.name())?, by_key));
    }
    let digest = PyBytes::new(python, &run.rows.digest.octets());
    Ok((written, octets, run.revision, digest, run.records, run.key_octets, run.key_rows))
}
