//! Functions for rows on their way from the log into the store.

use std::panic::catch_unwind;

use dns_node_core::zone_file::sieve::Limits;
use dns_node_core::zone_file::staged::{self, Rows, Tally};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

type Octets<'py> = Bound<'py, PyBytes>;
/// Names, records, cuts, DNAMEs, wildcards, digest.
type TallyParts<'py> = (u32, u64, u32, u32, u32, Octets<'py>);
type StoredRows<'py> = Vec<(Octets<'py>, Octets<'py>)>;

/// Return whether *encoded* rows are surely well-formed.
#[pyfunction]
pub fn are_sound(python: Python<'_>, encoded: &[u8]) -> bool {
    let limits = Limits { records_per_type: usize::MAX, types_per_name: usize::MAX };
    let read = || staged::read_rows(encoded, limits, |_, _, _| ()).is_some();
    python.detach(|| catch_unwind(read)).unwrap_or(false)
}

/// Return (key, row) of each owner in *encoded* for each of the zones with *zone_ids*, and the tally
/// of one zone; None unless they surely break no rule.
#[pyfunction]
pub fn compose_rows<'py>(
    python: Python<'py>,
    encoded: &[u8],
    zone_ids: Vec<u32>,
    records_per_type: usize,
    types_per_name: usize,
) -> Option<(Vec<StoredRows<'py>>, TallyParts<'py>)> {
    let limits = Limits { records_per_type, types_per_name };
    let compose = || staged::compose_rows(encoded, limits);
    let (rows, tally) = python.detach(|| catch_unwind(compose)).ok()??;
    let values = values_of(python, &rows);
    let found = zone_ids.into_iter().map(|id| pairs(python, &rows, &values, id).collect());
    Some((found.collect(), parts_of(python, &tally)))
}

fn values_of<'py>(python: Python<'py>, rows: &Rows) -> Vec<Octets<'py>> {
    rows.iter().map(|(_, row)| PyBytes::new(python, row)).collect()
}

/// Return (key, row) for the zone with that id.
fn pairs<'py, 'r>(
    python: Python<'py>,
    rows: &'r Rows,
    values: &'r [Octets<'py>],
    zone_id: u32,
) -> impl Iterator<Item = (Octets<'py>, Octets<'py>)> + 'r
where
    'py: 'r,
{
    let mut room = zone_id.to_be_bytes().to_vec();
    rows.iter().zip(values).map(move |((key, _), value)| {
        room.truncate(4);
        room.extend_from_slice(key);
        (PyBytes::new(python, &room), value.clone())
    })
}

fn parts_of<'py>(python: Python<'py>, tally: &Tally) -> TallyParts<'py> {
    let digest = PyBytes::new(python, &tally.digest.octets());
    (tally.names, tally.records, tally.cuts, tally.dnames, tally.wildcards, digest)
}
