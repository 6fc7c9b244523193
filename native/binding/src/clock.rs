//! Lets Python replace the clock of the resolver's time-outs.

use std::os::fd::RawFd;
use std::time::{Duration, Instant};

use dns_node_core::clock::{Clock, REPLACEMENT};
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;

struct PythonClock {
    origin: Instant,
    monotonic: Py<PyAny>,
    tick_after: Py<PyAny>,
}

impl Clock for PythonClock {
    fn now(&self) -> Instant {
        let now_s = Python::attach(|python| self.monotonic.call0(python)?.extract(python));
        self.origin + Duration::from_secs_f64(now_s.expect("the clock returns seconds"))
    }

    fn tick_after(&self, delay: Duration, descriptor: RawFd) {
        Python::attach(|python| self.tick_after.call1(python, (delay.as_secs_f64(), descriptor)))
            .expect("the clock sets its timer");
    }
}

/// Use these functions instead of the kernel's clock and timers.
#[pyfunction]
pub fn replace_clock(monotonic: Py<PyAny>, tick_after: Py<PyAny>) -> PyResult<()> {
    let clock = PythonClock { origin: Instant::now(), monotonic, tick_after };
    REPLACEMENT.set(Box::new(clock)).map_err(|_| PyRuntimeError::new_err("already replaced"))
}
