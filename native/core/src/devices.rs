//! The addresses of named devices (`dns_node.config.devices_section`).
//!
//! Queries that carry an id or come from a listed router fall back to Python, so only addresses
//! decide a view here.

use std::collections::HashMap;
use std::net::IpAddr;

use serde::Deserialize;

/// One of `devices`, as far as the core reads it. Python has put all values into canonical form.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Section {
    name: String,
    addresses: Vec<String>,
    macs: Vec<String>,
    ids: Vec<String>,
}

/// The addresses of each device, by its name in lower case and by each of its identifiers.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "Vec<Section>")]
pub struct Devices {
    addresses: Vec<Vec<IpAddr>>,
    numbers: HashMap<String, usize>,
}

impl Devices {
    /// Return no devices; the generated defaults call this.
    pub fn of(_none: &[()]) -> Self {
        Devices::default()
    }

    /// Return the addresses that *reference*, an item of `views[].devices`, stands for.
    pub fn addresses_of(&self, reference: &str) -> Vec<IpAddr> {
        match self.numbers.get(&reference.to_lowercase()) {
            Some(&number) => self.addresses[number].clone(),
            None => reference.parse().into_iter().collect(),
        }
    }
}

impl From<Vec<Section>> for Devices {
    fn from(sections: Vec<Section>) -> Self {
        let mut devices = Devices::default();
        // A name takes precedence over the identifiers of all devices.
        for (number, section) in sections.iter().enumerate() {
            devices.numbers.entry(section.name.to_lowercase()).or_insert(number);
        }
        for (number, Section { addresses, macs, ids, .. }) in sections.into_iter().enumerate() {
            devices.addresses.push(addresses.iter().filter_map(|text| text.parse().ok()).collect());
            for identifier in addresses.into_iter().chain(macs).chain(ids) {
                devices.numbers.entry(identifier).or_insert(number);
            }
        }
        devices
    }
}
