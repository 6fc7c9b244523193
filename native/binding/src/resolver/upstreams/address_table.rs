//! The binding of `resolver::upstreams::address_table`.

use std::cell::RefCell;
use std::net::IpAddr;
use std::rc::Rc;

use dns_node_core::resolver::upstreams::address_table::{self as native, parse_address};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyDict;

use crate::resolver::invalidations::{invalidations_of, Invalidations};
use crate::resolver::shared::{table_of, SharedTable};
use crate::resolver::values::{construct, field, Object, Value};

const MODULE: &str = "dns_node.resolver.upstreams.address_table";

/// In Python, an address is the rdata of its record.
impl Value for IpAddr {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        parse_address(object.extract()?).ok_or_else(|| PyValueError::new_err("malformed address"))
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        match self {
            IpAddr::V4(address) => address.octets().to_vec().to_python(py),
            IpAddr::V6(address) => address.octets().to_vec().to_python(py),
        }
    }
}

/// The addresses of name servers.
#[pyclass(unsendable, frozen)]
pub struct AddressTable(pub Rc<RefCell<native::AddressTable>>);

#[pymethods]
impl AddressTable {
    #[new]
    #[pyo3(signature = (size_octets_max, shared=None, invalidations=None))]
    fn new(
        size_octets_max: usize,
        shared: Option<&SharedTable>,
        invalidations: Option<&Invalidations>,
    ) -> Self {
        let mut table = native::AddressTable::new(size_octets_max, table_of(shared));
        table.invalidations = invalidations_of(invalidations);
        AddressTable(Rc::new(table.into()))
    }

    fn find<'py>(&self, py: Python<'py>, name: &[u8], now_s: f64) -> PyResult<Bound<'py, PyDict>> {
        let by_type = PyDict::new(py);
        for (rrtype, found) in self.0.borrow_mut().find(name, now_s) {
            let fields = (found.ips.to_python(py)?, found.expires_s, found.is_glue);
            by_type.set_item(rrtype, construct!(py, MODULE, "Addresses", fields)?)?;
        }
        Ok(by_type)
    }

    fn put(&self, name: &[u8], rrtype: u16, addresses: &Object<'_>) -> PyResult<()> {
        let addresses = native::Addresses {
            ips: field!(addresses, "rdatas"),
            expires_s: field!(addresses, "expires_s"),
            is_glue: field!(addresses, "is_glue"),
        };
        self.0.borrow_mut().put(name, rrtype, addresses);
        Ok(())
    }
}
