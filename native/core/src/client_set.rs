//! The clients that a setting lists (`dns_node.query_log.ignored_queries.ClientSet`).

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::access::Networks;
use crate::device_id::DeviceId;
use crate::router_options::Mac;

/// The identifiers of a query's sender.
#[derive(Clone, Copy, Debug)]
pub struct Sender {
    /// The source address, or the address that a listed router has added.
    pub address: IpAddr,
    /// The MAC address from a listed router or from the neighbour table.
    pub mac: Option<Mac>,
    /// The id that the client has sent, if it counts.
    pub device_id: Option<DeviceId>,
}

/// Clients that are listed by network, MAC address or id.
#[derive(Clone, Debug, Default)]
pub struct ClientSet {
    networks: Networks,
    macs: BTreeSet<Mac>,
    ids: BTreeSet<DeviceId>,
}

impl ClientSet {
    /// Return the clients in *networks*, and those with the *macs* or *ids* in canonical form.
    pub fn new(networks: Networks, macs: &[String], ids: &[String]) -> Self {
        ClientSet {
            networks,
            macs: macs.iter().filter_map(|text| Mac::parse(text)).collect(),
            ids: ids.iter().filter_map(|text| DeviceId::parse(text)).collect(),
        }
    }

    /// Return whether no client is listed.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.networks.is_empty() && self.macs.is_empty() && self.ids.is_empty()
    }

    /// Return whether any identifier of *sender* is listed.
    #[inline]
    pub fn has(&self, sender: &Sender) -> bool {
        self.networks.lists(sender.address)
            || sender.mac.is_some_and(|mac| self.macs.contains(&mac))
            || sender.device_id.as_ref().is_some_and(|id| self.ids.contains(id))
    }
}
