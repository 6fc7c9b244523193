//! The identifiers of named devices (`dns_node.config.devices_section`).

use std::collections::{BTreeMap, HashMap};

use serde::Deserialize;

use crate::device_id::DeviceId;

/// One of `devices`, as far as the core reads it. Python has put all values into canonical form.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Section {
    name: String,
    addresses: Vec<String>,
    macs: Vec<String>,
    ids: Vec<String>,
    roaming: bool,
}

/// The identifiers of each device, by its name in lower case and by each of its identifiers.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "Vec<Section>")]
pub struct Devices {
    identifiers: Vec<Vec<String>>,
    numbers: HashMap<String, usize>,
    is_roaming: BTreeMap<DeviceId, bool>,
}

impl Devices {
    /// Return no devices; the generated defaults call this.
    pub fn of(_none: &[()]) -> Self {
        Devices::default()
    }

    /// Return the ids of all devices, each with whether its device is roaming.
    pub fn ids(&self) -> impl Iterator<Item = (DeviceId, bool)> + '_ {
        self.is_roaming.iter().map(|(&id, &is_roaming)| (id, is_roaming))
    }

    /// Return the identifiers of the numbered *references* that *parse* accepts, sorted, each with
    /// the lowest of its numbers.
    pub fn index<'r, T: Copy + Ord>(
        &self,
        references: impl Iterator<Item = (&'r String, usize)>,
        parse: fn(&str) -> Option<T>,
    ) -> Vec<(T, usize)> {
        let mut index = Vec::new();
        for (reference, number) in references {
            let identifiers = self.identifiers_of(reference);
            index.extend(identifiers.iter().filter_map(|text| Some((parse(text)?, number))));
        }
        index.sort_unstable();
        index.dedup_by_key(|each| each.0);
        index
    }

    /// Return the identifiers that *reference*, an item of `views[].devices`, stands for.
    pub fn identifiers_of(&self, reference: &str) -> Vec<String> {
        match self.numbers.get(&reference.to_lowercase()) {
            Some(&number) => self.identifiers[number].clone(),
            None => vec![reference.to_owned()],
        }
    }
}

impl From<Vec<Section>> for Devices {
    fn from(sections: Vec<Section>) -> Self {
        let mut devices = Devices::default();
        // A name takes precedence over the identifiers of all devices.
        for (number, section) in sections.iter().enumerate() {
            devices.numbers.entry(section.name.to_lowercase()).or_insert(number);
            for id in section.ids.iter().filter_map(|text| DeviceId::parse(text)) {
                devices.is_roaming.entry(id).or_insert(section.roaming);
            }
        }
        for (number, Section { addresses, macs, ids, .. }) in sections.into_iter().enumerate() {
            let identifiers = [addresses, macs, ids].concat();
            for identifier in &identifiers {
                devices.numbers.entry(identifier.clone()).or_insert(number);
            }
            devices.identifiers.push(identifiers);
        }
        devices
    }
}
