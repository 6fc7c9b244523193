//! The class `Cache`: the message cache of a core.

use dns_node_core::cached_reply::CachedReply;
use dns_node_core::turn::Replies;
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use crate::core::Core;
use crate::parts::{native_key, KeyParts};
use crate::resolver::invalidations::{invalidations_of, Invalidations};

/// The message cache of one core.
#[pyclass(unsendable)]
pub struct Cache {
    pub(crate) core: Py<Core>,
}

#[pymethods]
impl Cache {
    #[pyo3(signature = (key, message, ttl_s, now_s, error=None, tag=0, has_fixed_ttls=false))]
    #[allow(clippy::too_many_arguments)]
    fn put(
        &self,
        python: Python<'_>,
        key: KeyParts<'_>,
        message: &[u8],
        ttl_s: u32,
        now_s: f64,
        error: Option<u16>,
        tag: u32,
        has_fixed_ttls: bool,
    ) -> bool {
        let key = native_key(&key);
        let reply = CachedReply::new(&key, message, ttl_s, now_s, error, has_fixed_ttls);
        self.with(python, |replies| replies.cache.put_tagged(&key, reply, tag))
    }

    /// How often the replies with each tag were used since the last call; the index is the tag.
    fn take_uses(&self, python: Python<'_>) -> Vec<u64> {
        self.with(python, |replies| replies.cache.tag_uses.iter_mut().map(std::mem::take).collect())
    }

    fn flush_name(&self, python: Python<'_>, qname: &[u8]) -> usize {
        self.with(python, |replies| replies.cache.flush_name(qname))
    }

    fn set_invalidations(&self, python: Python<'_>, invalidations: Option<&Invalidations>) {
        self.with(python, |replies| replies.cache.invalidations = invalidations_of(invalidations));
    }

    fn flush_all(&self, python: Python<'_>) -> usize {
        self.with(python, |replies| replies.cache.flush_all())
    }

    fn sweep(&self, python: Python<'_>, now_s: f64, slots_max: usize) -> usize {
        self.with(python, |replies| replies.cache.sweep(now_s, slots_max))
    }

    /// The keys that are due for a refresh (`Replies::due`).
    fn take_due<'py>(&self, python: Python<'py>) -> Vec<Bound<'py, PyBytes>> {
        self.with(python, |replies| {
            replies.due.drain(..).map(|due| PyBytes::new(python, &due)).collect()
        })
    }

    /// (entries, octets)
    fn size(&self, python: Python<'_>) -> (usize, usize) {
        self.with(python, |replies| (replies.cache.len(), replies.cache.size_octets()))
    }
}

impl Cache {
    fn with<T>(&self, python: Python<'_>, work: impl FnOnce(&mut Replies) -> T) -> T {
        work(&mut self.core.borrow_mut(python).server.replies)
    }
}
