//! The part of a server's state that all workers share: its distance and its capabilities.

use std::cell::Cell;
use std::rc::Rc;

use super::NameServer;
use crate::resolver::cache::shared_store::SharedTable;

/// The table of all workers, and the server's key in it.
pub(super) type Place = (Rc<SharedTable>, Box<[u8]>);

impl NameServer {
    /// Take over what other workers have learnt about the server.
    pub fn read_shared(&self) {
        let Some(packed) = self.shared.as_ref().and_then(|(table, key)| table.get(key, b"")) else {
            return;
        };
        let mut numbers = packed.as_chunks().0.iter().copied().map(f64::from_le_bytes);
        self.shared_times()
            .into_iter()
            .zip(&mut numbers)
            .for_each(|(cell, time_s)| cell.set(time_s));
        self.capabilities.merge(std::array::from_fn(|_| numbers.next().unwrap_or(0.0)));
        if self.replied_s.get() > self.failed_s.get() {
            self.clear_timeouts();
        }
    }

    /// Let other workers know what has changed since `read_shared`.
    pub fn write_shared(&self) {
        let Some((table, key)) = &self.shared else { return };
        let numbers =
            self.shared_times().map(Cell::get).into_iter().chain(self.capabilities.export());
        table.put(key, b"", &numbers.flat_map(f64::to_le_bytes).collect::<Vec<_>>());
    }

    /// Record that the server is being probed, so that no worker does it again soon.
    pub fn note_probe(&self, now_s: f64) {
        self.probed_s.set(now_s);
        self.write_shared();
    }

    fn shared_times(&self) -> [&Cell<f64>; 5] {
        [&self.rtt_s, &self.rtt_variation_s, &self.expected_s, &self.probed_s, &self.replied_s]
    }
}
