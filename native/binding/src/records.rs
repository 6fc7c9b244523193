//! The class `ZoneRecords`: the records of one zone file.

use std::panic::{catch_unwind, AssertUnwindSafe};

use dns_node_core::zone_file::compare::Comparison;
use dns_node_core::zone_file::contents::{Contents, Taken};
use dns_node_core::zone_file::digest::Digest;
use dns_node_core::zone_file::encoding::{append_array, append_row, append_rrsets};
use dns_node_core::zone_file::lines::Place;
use dns_node_core::zone_file::node::Node;
use dns_node_core::zone_file::order::Order;
use dns_node_core::zone_file::read::{read, Inherited, Stop};
use dns_node_core::zone_file::sieve::{find_suspects, Limits};
use pyo3::exceptions::PyOverflowError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyString};

/// Origin, owner, and the TTLs: default, last, minimum.
type State = (Option<Vec<u8>>, Option<Vec<u8>>, Option<u32>, Option<u32>, Option<u32>);
/// Octets and lines before the place where to go on; records taken; the line that is handed up and
/// its number (None: the text is over, or enough was read); the new state.  A broken line is empty.
type Reading<'py> = (usize, u64, usize, Option<(u64, Bound<'py, PyBytes>)>, NewState<'py>);
type NewState<'py> = (Name<'py>, Name<'py>, Option<u32>, Option<u32>, Option<u32>);
type Name<'py> = Option<Bound<'py, PyBytes>>;

/// The records of one zone file.
#[pyclass]
#[derive(Default)]
pub struct ZoneRecords {
    contents: Contents,
    order: Option<Order>,
    comparison: Comparison,
}

impl ZoneRecords {
    fn sorted(&mut self) -> PyResult<(&Contents, &Order)> {
        if self.order.is_none() {
            self.order = Order::of(&self.contents);
        }
        let order = self.order.as_ref();
        Ok((&self.contents, order.ok_or_else(|| PyOverflowError::new_err("too many names"))?))
    }
}

#[pymethods]
impl ZoneRecords {
    #[new]
    fn new() -> ZoneRecords {
        ZoneRecords::default()
    }

    /// Read *text* from *place* on, up to *most* octets and records; None: only the definition can
    /// read what follows.
    fn read<'py>(
        &mut self,
        python: Python<'py>,
        text: &Bound<'py, PyString>,
        place: (usize, u64),
        base: u64,
        state: State,
        most: (usize, usize),
    ) -> Option<Reading<'py>> {
        let text = text.to_str().ok()?.as_bytes();
        let (origin, owner, default_ttl_s, last_ttl_s, minimum_s) = state;
        let mut state = Inherited { origin, owner, default_ttl_s, last_ttl_s, minimum_s };
        let place = Place { at: place.0, line: place.1 };
        let contents = &mut self.contents;
        let inherited = &mut state;
        let reading =
            AssertUnwindSafe(|| read(text, place, base, inherited, contents, most.0, most.1));
        let found = python.detach(|| catch_unwind(reading)).ok()?;
        let handed_up = match found.stop {
            Stop::Broken => Some((found.line, PyBytes::new(python, b""))),
            Stop::HandedUp(line) => Some((found.line, PyBytes::new(python, &line))),
            Stop::End | Stop::Pause => None,
        };
        let name = |name: Option<Vec<u8>>| name.map(|name| PyBytes::new(python, &name));
        let names = (name(state.origin), name(state.owner));
        let ttls = (state.default_ttl_s, state.last_ttl_s, state.minimum_s);
        let state = (names.0, names.1, ttls.0, ttls.1, ttls.2);
        Some((found.place.at, found.place.line, found.records, handed_up, state))
    }

    /// The TTL that the RRset has, if that is another one: then the record is not taken.
    fn add(
        &mut self,
        owner: &[u8],
        rrtype: u16,
        ttl_s: u32,
        rdata: &[u8],
        place: u64,
    ) -> PyResult<Option<u32>> {
        self.order = None;
        match self.contents.add(owner, rrtype, ttl_s, rdata, place) {
            Taken::Whole => Ok(None),
            Taken::OtherTtl(ttl_s) => Ok(Some(ttl_s)),
            Taken::Full => Err(PyOverflowError::new_err("too many records")),
        }
    }

    fn set_ttl(&mut self, owner: &[u8], rrtype: u16, ttl_s: u32) {
        self.contents.set_ttl(owner, rrtype, ttl_s);
    }

    fn place(&self, owner: &[u8], rrtype: u16) -> Option<u64> {
        self.contents.place(owner, rrtype)
    }

    fn owners_of<'py>(&self, python: Python<'py>, rrtype: u16) -> Vec<Bound<'py, PyBytes>> {
        // This looks through all records.
        let found: Vec<_> = python.detach(|| self.contents.owners_of(rrtype).collect());
        names(python, &self.contents, found.into_iter())
    }

    fn stray_signatures<'py>(&self, python: Python<'py>) -> Vec<(Bound<'py, PyBytes>, u16, u64)> {
        let strays = python.detach(|| self.contents.stray_signatures()).into_iter();
        let name = |owner| PyBytes::new(python, self.contents.name(owner));
        strays.map(|(owner, rrtype, place)| (name(owner), rrtype, place)).collect()
    }

    fn suspects<'py>(
        &mut self,
        python: Python<'py>,
        apex: &[u8],
        records_per_type: usize,
        types_per_name: usize,
    ) -> PyResult<Vec<Bound<'py, PyBytes>>> {
        let limits = Limits { records_per_type, types_per_name };
        let found = python.detach(|| {
            let (contents, order) = self.sorted()?;
            PyResult::Ok(find_suspects(contents, order, apex, limits))
        })?;
        Ok(names(python, &self.contents, found.into_iter()))
    }

    /// Forget everything: returning much memory to the system takes a while.
    fn clear(&mut self, python: Python<'_>) {
        let all = std::mem::take(self);
        python.detach(|| drop(all));
    }

    fn has(&self, owner: &[u8]) -> bool {
        self.contents.find(owner).is_some()
    }

    fn remove(&mut self, owner: &[u8]) -> bool {
        self.order = None;
        self.contents.remove(owner)
    }

    fn __len__(&mut self) -> PyResult<usize> {
        Ok(self.sorted()?.1.len())
    }

    /// The RRsets at *owner*, encoded; None where there are none.
    fn node<'py>(&self, python: Python<'py>, owner: &[u8]) -> Option<Bound<'py, PyBytes>> {
        let (mut node, mut encoded) = (Node::default(), Vec::new());
        self.contents.fill(self.contents.find(owner)?, &mut node);
        append_rrsets(&node, &mut encoded);
        Some(PyBytes::new(python, &encoded))
    }

    /// Owners in canonical order, from number *first* on.
    fn owners<'py>(
        &mut self,
        python: Python<'py>,
        first: usize,
        count: usize,
    ) -> PyResult<Vec<Bound<'py, PyBytes>>> {
        let (contents, order) = self.sorted()?;
        let end = order.len().min(first.saturating_add(count));
        Ok(names(python, contents, (first..end).map(|at| order.get(at).0)))
    }

    /// Rows from number *first* on, encoded, of at least *octets_max*, and the number of the next.
    fn rows<'py>(
        &mut self,
        python: Python<'py>,
        first: usize,
        octets_max: usize,
    ) -> PyResult<(Bound<'py, PyBytes>, usize)> {
        let (contents, order) = self.sorted()?;
        let (mut node, mut rows, mut next) = (Node::default(), Vec::new(), first);
        while next < order.len() && rows.len() < octets_max {
            let (owner, _) = order.get(next);
            contents.fill(owner, &mut node);
            append_row(contents.name(owner), &node, &mut rows);
            next += 1;
        }
        let mut encoded = Vec::with_capacity(rows.len() + 5);
        append_array(next - first, &mut encoded);
        encoded.extend_from_slice(&rows);
        Ok((PyBytes::new(python, &encoded), next))
    }

    /// The digest of all rows.
    fn digest<'py>(&mut self, python: Python<'py>) -> PyResult<Bound<'py, PyBytes>> {
        let digest = python.detach(|| {
            let (contents, order) = self.sorted()?;
            PyResult::Ok(Digest::of(contents, order))
        })?;
        Ok(PyBytes::new(python, &digest.octets()))
    }

    /// Compare with the next stored rows of a zone: (key, row) in order.  Return the numbers of
    /// those that differ, and the owners that are new or differ.  Without rows, return the rest.
    fn compare<'py>(
        &mut self,
        python: Python<'py>,
        rows: Vec<(Bound<'py, PyBytes>, Bound<'py, PyBytes>)>,
    ) -> PyResult<(Vec<usize>, Vec<Bound<'py, PyBytes>>)> {
        self.sorted()?;
        let (contents, comparison) = (&self.contents, &mut self.comparison);
        let order = self.order.as_ref().expect("it is sorted");
        let mut fresh = Vec::new();
        let mut differing = Vec::new();
        for (at, (key, row)) in rows.iter().enumerate() {
            let key = key.as_bytes().get(4..).unwrap_or_default();
            if comparison.differs(contents, order, key, row.as_bytes(), &mut fresh) {
                differing.push(at);
            }
        }
        if rows.is_empty() {
            comparison.finish(order, &mut fresh);
            self.comparison = Comparison::default();
        }
        Ok((differing, names(python, &self.contents, fresh.into_iter())))
    }
}

fn names<'py>(
    python: Python<'py>,
    contents: &Contents,
    owners: impl Iterator<Item = u32>,
) -> Vec<Bound<'py, PyBytes>> {
    owners.map(|owner| PyBytes::new(python, contents.name(owner))).collect()
}
