//! The function that reads small zone files.

use std::os::unix::ffi::OsStrExt;
use std::panic::{catch_unwind, AssertUnwindSafe};
use std::path::Path;

use dns_node_core::zone_file::encoding::{append_array, append_pairs};
use dns_node_core::zone_file::node::Node;
use dns_node_core::zone_file::sieve::Limits;
use dns_node_core::zone_file::whole::{read_plain, read_whole, FileLimits, Wanted, Whole};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::records::ZoneRecords;

/// Path, configured origin, zone by the file's name, beginning of the hash.
type File = (Vec<u8>, Option<Vec<u8>>, Option<Vec<u8>>, Vec<u8>);
/// Hash of the text, apex, digest, (owner, RRset) pairs, and the records.
type Found<'py> = (
    Bound<'py, PyBytes>,
    Bound<'py, PyBytes>,
    Bound<'py, PyBytes>,
    Bound<'py, PyBytes>,
    ZoneRecords,
);

/// Return the zone in each of *files*; None for those that only the definition can read.
#[pyfunction]
pub fn read_small_files<'py>(
    python: Python<'py>,
    files: Vec<File>,
    octets_max: u64,
    records_max: usize,
    records_per_type: usize,
    types_per_name: usize,
) -> Vec<Option<Found<'py>>> {
    let names = Limits { records_per_type, types_per_name };
    let limits = FileLimits { octets: octets_max, records: records_max, names };
    let read = |file: &File| {
        let (path, origin, by_name, salt) = file;
        let wanted = Wanted { origin: origin.as_deref(), by_name: by_name.as_deref(), salt };
        let text = read_plain(Path::new(std::ffi::OsStr::from_bytes(path)), limits.octets)?;
        let whole = read_whole(&text, &wanted, limits)?;
        let pairs = compose_pairs(&whole);
        Some((whole, pairs))
    };
    let read_safely = |file| catch_unwind(AssertUnwindSafe(|| read(file))).ok().flatten();
    let found: Vec<_> = python.detach(|| files.iter().map(read_safely).collect());
    let octets = |octets: &[u8]| PyBytes::new(python, octets);
    let all = found.into_iter().map(|found| {
        let (whole, pairs) = found?;
        let (cause, apex) = (octets(&whole.cause), octets(&whole.apex));
        let digest = octets(&whole.digest.octets());
        Some((cause, apex, digest, octets(&pairs), ZoneRecords::of(whole.contents, whole.order)))
    });
    all.collect()
}

fn compose_pairs(whole: &Whole) -> Vec<u8> {
    let (mut node, mut pairs, mut count) = (Node::default(), Vec::new(), 0);
    for (owner, _) in whole.order.iter() {
        whole.contents.fill(owner, &mut node);
        append_pairs(whole.contents.name(owner), &node, &mut pairs);
        count += node.rrsets.len();
    }
    let mut encoded = Vec::with_capacity(pairs.len() + 5);
    append_array(count, &mut encoded);
    encoded.extend_from_slice(&pairs);
    encoded
}
