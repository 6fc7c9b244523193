//! Recognizes the names that `dns_node.resolver.policy.local_names` answers.

use std::collections::HashSet;

use serde::Deserialize;

use crate::resolver::question::{ancestors, Name};

/// The local names of one view, without their records.
#[derive(Default, Deserialize)]
pub struct LocalNames {
    names: HashSet<Name>,
    /// The names directly above wildcards.
    domains: HashSet<Name>,
}

impl LocalNames {
    /// Return whether local names may affect an answer about *name*.
    pub fn covers(&self, name: &[u8]) -> bool {
        self.names.contains(name)
            || (!self.domains.is_empty() && ancestors(name).any(|each| self.domains.contains(each)))
    }
}
