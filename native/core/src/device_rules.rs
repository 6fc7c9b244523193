//! Finds the blocking rules of a client's device (`dns_node.config.device_rules`).

use std::net::IpAddr;

use serde::Deserialize;

use crate::device_id::DeviceId;
use crate::devices::Devices;
use crate::router_options::Mac;

/// One of `device_rules`. The rules themselves reach the core as the policy of a scope.
#[derive(Deserialize)]
struct Section {
    device: String,
}

/// Identifiers in ascending order, each with the number of its item in `device_rules`.
type Index<T> = Vec<(T, usize)>;

/// The devices that have rules of their own.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "Vec<Section>")]
pub struct DeviceRules {
    references: Vec<String>,
    by_id: Index<DeviceId>,
    by_mac: Index<Mac>,
    by_address: Index<IpAddr>,
    /// For each item, the numbers of the views in which the device has asked, with their scopes.
    scopes: Vec<Vec<(usize, u16)>>,
}

impl DeviceRules {
    /// Return no rules; the generated defaults call this.
    pub fn of(_none: &[()]) -> Self {
        DeviceRules::default()
    }

    /// Give each identifier of *devices* to the first item that refers to its device.
    pub fn assign(&mut self, devices: &Devices) {
        self.by_id = self.index(devices, DeviceId::parse);
        self.by_mac = self.index(devices, Mac::parse);
        self.by_address = self.index(devices, |text| text.parse().ok());
    }

    fn index<T: Copy + Ord>(&self, devices: &Devices, parse: fn(&str) -> Option<T>) -> Index<T> {
        let references = self.references.iter().zip(0..);
        devices.index(references, parse)
    }

    /// Return whether no device has rules.
    pub fn is_empty(&self) -> bool {
        self.references.is_empty()
    }

    /// Return the ids that have rules.
    pub fn ids(&self) -> impl Iterator<Item = DeviceId> + '_ {
        self.by_id.iter().map(|each| each.0)
    }

    /// Return the number of the item for a client: by its id, its MAC address, or its address.
    #[inline]
    pub fn find(&self, id: Option<&DeviceId>, mac: Option<Mac>, address: IpAddr) -> Option<usize> {
        if self.is_empty() {
            return None;
        }
        id.and_then(|id| look_up(&self.by_id, id))
            .or_else(|| look_up(&self.by_mac, &mac?))
            .or_else(|| look_up(&self.by_address, &address.to_canonical()))
    }

    /// Return the scope of the item *number* in a view; None until Python has built its policy.
    pub fn scope(&self, number: usize, view_number: usize) -> Option<u16> {
        self.scopes[number].iter().find(|each| each.0 == view_number).map(|each| each.1)
    }

    /// Record the *scope* of the item *number* in a view.
    pub fn set_scope(&mut self, number: usize, view_number: usize, scope: u16) {
        if let Some(scopes) = self.scopes.get_mut(number) {
            scopes.retain(|each| each.0 != view_number);
            scopes.push((view_number, scope));
        }
    }

    /// Forget all scopes.
    pub fn clear_scopes(&mut self) {
        self.scopes.iter_mut().for_each(Vec::clear);
    }
}

fn look_up<T: Ord>(index: &Index<T>, key: &T) -> Option<usize> {
    index.binary_search_by(|each| each.0.cmp(key)).ok().map(|at| index[at].1)
}

impl From<Vec<Section>> for DeviceRules {
    fn from(sections: Vec<Section>) -> Self {
        DeviceRules {
            scopes: vec![Vec::new(); sections.len()],
            references: sections.into_iter().map(|each| each.device).collect(),
            ..DeviceRules::default()
        }
    }
}
