//! `dns_node._native`: the data path for Python.  `dns_node/_native.pyi` says what there is.
#![forbid(unsafe_code)]

mod cache;
mod clock;
mod core;
mod doh;
mod domain_sets;
mod parts;
mod records;
mod resolver;
mod staged;
mod told;
mod transfer;

use std::panic;
use std::sync::Mutex;

use dns_node_core::allocator::ReportingAllocator;
use pyo3::prelude::*;

#[global_allocator]
static ALLOCATOR: ReportingAllocator = ReportingAllocator;

/// What the last panic said, until Python has asked for it.
static FAULT: Mutex<Option<String>> = Mutex::new(None);

/// Return and forget what the last panic said.
fn take_fault() -> Option<String> {
    FAULT.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).take()
}

/// The native data path of dns-node.
#[pymodule]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    // A panic is counted and answered by Python; what it says goes to the worker's log, by Python.
    panic::set_hook(Box::new(|fault| {
        let mut last = FAULT.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        *last = Some(fault.to_string());
    }));
    module.add("SOURCES", env!("DNS_NODE_SOURCES"))?;
    module.add_class::<cache::Cache>()?;
    module.add_class::<records::ZoneRecords>()?;
    module.add_class::<transfer::ZoneTransfer>()?;
    module.add_function(wrap_pyfunction!(clock::replace_clock, module)?)?;
    module.add_function(wrap_pyfunction!(doh::read_doh_requests, module)?)?;
    module.add_function(wrap_pyfunction!(doh::compose_doh_responses, module)?)?;
    module.add_function(wrap_pyfunction!(staged::are_sound, module)?)?;
    module.add_function(wrap_pyfunction!(staged::compose_rows, module)?)?;
    resolver::register(module)?;
    module.add_class::<core::Core>()
}
