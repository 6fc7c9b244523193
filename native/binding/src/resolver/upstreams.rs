//! The core's name servers and delegations, with the interfaces of the classes of the same names in
//! `dns_node.resolver.upstreams`.
//!
//! Each Python object is a handle that is made on demand. Two handles of one entry are equal but not
//! identical, and collections are returned as copies.

/// Define the Python methods of *class*, and properties for `Cell` fields of what its method `state`
/// returns. PyO3 allows only one block of methods per class.
macro_rules! methods_with_cells {
    ($class:ident { $($field:ident: $type:ty $(=> $setter:ident)?,)* } $($methods:tt)*) => {
        #[pymethods]
        impl $class {
            $(
                #[getter]
                fn $field(&self) -> $type {
                    self.state().$field.get()
                }
                $(
                    #[setter]
                    fn $setter(&self, value: $type) {
                        self.state().$field.set(value);
                    }
                )?
            )*
            $($methods)*
        }
    };
}

mod address_table;
mod delegation;
mod name_servers;

use dns_node_core::transport::Transport;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;

use crate::resolver::values::{field, Object, Value};
pub use address_table::AddressTable;
pub use delegation::delegations_of;
pub use name_servers::name_servers_of;

/// Return every transport with its Python object.
fn transports(py: Python<'_>) -> PyResult<&'static Vec<(Transport, Py<PyAny>)>> {
    static ALL: PyOnceLock<Vec<(Transport, Py<PyAny>)>> = PyOnceLock::new();
    ALL.get_or_try_init(py, || {
        let by_name = py.import("dns_node.wire.transport")?.getattr("TRANSPORTS")?;
        let pair = |object: Object<'_>| Ok((Transport::from_python(&object)?, object.unbind()));
        by_name.call_method0("values")?.try_iter()?.map(|object| pair(object?)).collect()
    })
}

fn unknown_transport() -> PyErr {
    PyValueError::new_err("unknown transport")
}

impl Value for Transport {
    fn from_python(object: &Object<'_>) -> PyResult<Self> {
        let name: String = field!(object, "name");
        Transport::find(&name).ok_or_else(unknown_transport)
    }

    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Object<'py>> {
        let found = transports(py)?.iter().find(|(transport, _)| transport == self);
        found.map(|(_, object)| object.bind(py).clone()).ok_or_else(unknown_transport)
    }
}

/// Add the classes and functions of this file to *module*.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_function(wrap_pyfunction!(name_servers::choose_server, module)?)?;
    module.add_class::<AddressTable>()?;
    module.add_class::<name_servers::NameServers>()?;
    module.add_class::<delegation::Delegations>()
}
