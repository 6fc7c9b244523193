//! Usual changes of a signed zone, which Python reads and whose keys it holds.

use std::cell::Cell;
use std::panic::{catch_unwind, AssertUnwindSafe};

use dns_node_core::signing::signer::{Key, Signer};
use dns_node_core::signing::zone::{Name, Neighbour, Stored};
use dns_node_core::signing::{ecdsa, sign_usual, Denial, Node, Policy, RRset};
use dns_node_core::zone_file::sieve::Limits;
use pyo3::exceptions::{PyOSError, PyValueError};
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyTuple};

type Object<'py> = Bound<'py, PyAny>;
type Octets<'py> = Bound<'py, PyBytes>;

/// Set in the zone id under which the hashes of NSEC3 records are listed.
const LIST_BIT: u32 = 1 << 31;

/// A private key on the curve P-256.
#[pyclass(frozen)]
pub struct EcdsaKey(ecdsa::EcdsaKey);

#[pymethods]
impl EcdsaKey {
    #[new]
    fn new(private: &[u8], public: &[u8]) -> PyResult<Self> {
        let key = ecdsa::EcdsaKey::new(private, public).map(EcdsaKey);
        key.ok_or_else(|| PyValueError::new_err("the two halves of the key don't fit"))
    }

    /// Return the signature of *data*, as an RRSIG record has it.
    fn sign<'py>(&self, python: Python<'py>, data: &[u8]) -> PyResult<Octets<'py>> {
        let made = self.0.sign(data).ok_or_else(|| PyOSError::new_err("no random numbers"))?;
        Ok(PyBytes::new(python, made.as_ref()))
    }
}

/// Signs usual changes of one zone.
#[pyclass(frozen)]
pub struct UsualSigner {
    policy: Policy,
    keys: Vec<Key>,
    /// For each key, the function that signs with it.
    makers: Vec<Py<PyAny>>,
}

#[pymethods]
impl UsualSigner {
    #[new]
    fn new(
        apex: Name,
        keys: Vec<([u8; 3], bool, bool, Py<PyAny>)>,
        own: Object<'_>,
        is_hashed: bool,
        has_opt_out: bool,
    ) -> PyResult<Self> {
        let own = read_node(&own)?.ok_or_else(|| PyValueError::new_err("capitals in keys"))?;
        let denial = if is_hashed { Denial::Hashed { has_opt_out } } else { Denial::Plain };
        let split = |(name, signs_keys, signs_records, make)| {
            (Key { name, signs_keys, signs_records }, make)
        };
        let (keys, makers) = keys.into_iter().map(split).unzip();
        Ok(UsualSigner { policy: Policy { apex, own, denial }, keys, makers })
    }

    /// Return the encoded `PutSigned` for the encoded *command*; None if that may not be usual.
    fn sign<'py>(
        &self,
        command: &[u8],
        view: Object<'py>,
        zone_id: u32,
        times_s: (i64, u32, u32),
        limits: (usize, usize),
    ) -> PyResult<Option<Octets<'py>>> {
        let ((now_s, valid_s, renew_s), (records_per_type, types_per_name)) = (times_s, limits);
        let Ok(now_s) = now_s.try_into() else { return Ok(None) };
        let (python, error) = (view.py(), Raised::default());
        let make = &mut |at: usize, data: &[u8]| {
            let made = self.makers[at].bind(python).call1((PyBytes::new(python, data),));
            error.keep(made.and_then(|made| read_octets(&made)))
        };
        let signer = &mut Signer { keys: &self.keys, make, now_s, valid_s, renew_s };
        let stored = &mut Asked { view, zone_id, error: &error };
        let limits = Limits { records_per_type, types_per_name };
        let sign = || sign_usual(command, &self.policy, stored, signer, limits);
        // After a panic, Python signs the change.
        let signed = catch_unwind(AssertUnwindSafe(sign)).ok().flatten();
        error.0.take().map_or(Ok(signed.map(|signed| PyBytes::new(python, &signed))), Err)
    }
}

/// What a call of Python has raised.
#[derive(Default)]
struct Raised(Cell<Option<PyErr>>);

impl Raised {
    fn keep<T>(&self, result: PyResult<T>) -> Option<T> {
        result.map_err(|error| self.0.set(Some(error))).ok()
    }
}

/// The zone as a view of Python has it.
struct Asked<'a, 'py> {
    view: Object<'py>,
    zone_id: u32,
    error: &'a Raised,
}

impl Stored for Asked<'_, '_> {
    fn node(&mut self, owner: &[u8]) -> Option<Node> {
        let python = self.view.py();
        let asked = (self.zone_id, PyBytes::new(python, owner));
        let node = self.view.call_method1(intern!(python, "node"), asked);
        self.error.keep(node.and_then(|node| read_node(&node)))?
    }

    fn neighbour(&mut self, neighbour: Neighbour, name: &[u8]) -> Option<Option<Name>> {
        let python = self.view.py();
        let (method, zone_id) = match neighbour {
            Neighbour::Next => (intern!(python, "successor"), self.zone_id),
            Neighbour::Previous => (intern!(python, "predecessor"), self.zone_id),
            Neighbour::PreviousListed => (intern!(python, "predecessor"), self.zone_id | LIST_BIT),
        };
        let found = self.view.call_method1(method, (zone_id, PyBytes::new(python, name)));
        let read = |found: Object<'_>| (!found.is_none()).then(|| read_octets(&found)).transpose();
        self.error.keep(found.and_then(read))
    }
}

/// Return the RRsets in a dictionary, or in Python's None; None if they have capitals.
fn read_node(node: &Object<'_>) -> PyResult<Option<Node>> {
    let (python, mut found) = (node.py(), Node::new());
    if node.is_none() {
        return Ok(Some(found));
    }
    for (rrtype, rrset) in node.cast::<PyDict>()? {
        if rrset.getattr(intern!(python, "spelled_owner"))?.is_truthy()?
            || rrset.getattr(intern!(python, "spelled_rdatas"))?.is_truthy()?
        {
            return Ok(None);
        }
        let (rrtype, ttl_s) = (rrtype.extract()?, rrset.getattr(intern!(python, "ttl_s"))?);
        let rdatas = read_data(&rrset.getattr(intern!(python, "rdatas"))?)?;
        let signatures = read_data(&rrset.getattr(intern!(python, "signatures"))?)?;
        found.insert(rrtype, RRset { rrtype, ttl_s: ttl_s.extract()?, rdatas, signatures });
    }
    Ok(Some(found))
}

fn read_data(data: &Object<'_>) -> PyResult<Vec<Vec<u8>>> {
    data.cast::<PyTuple>()?.iter().map(|octets| read_octets(&octets)).collect()
}

fn read_octets(octets: &Object<'_>) -> PyResult<Vec<u8>> {
    Ok(octets.extract::<&[u8]>()?.to_vec())
}
