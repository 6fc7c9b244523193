//! What answers depend on.

use crate::client::Client;
use crate::client_set::{ClientSet, Sender};
use crate::config::{Identity, WorkerSettings};
use crate::cookies::CookieSecrets;
use crate::domain_sets::DomainSets;
use crate::geo::Geo;
use crate::neighbours::Neighbours;
use crate::query::{Query, HEADER_SIZE_OCTETS};
use crate::router_options::Forwarded;
use crate::views::{Identified, View};

/// The settings that answers depend on (`AnswerSettings` of `dns_node.dns.answer.respond`).
#[derive(Clone, Debug)]
pub struct Settings {
    /// What was configured; without a version and a server id until it is told.
    pub config: WorkerSettings,
    /// Whether another process of the node takes transfers, updates, notices and signed queries.
    pub has_relay: bool,
    /// The apexes of copied zones that are too old to be served.
    pub expired: Vec<Vec<u8>>,
    /// The suffixes whose names other servers answer for clients of the resolver, sorted.
    pub routes: Vec<Vec<u8>>,
    /// The domains of the routes for sets.
    pub domain_sets: DomainSets,
    /// The scope of each view's cached replies, by its number; empty until Python has said it.
    pub scopes: Vec<u16>,
    /// The secrets of server cookies; without any, COOKIE options are ignored.
    pub cookie_secrets: CookieSecrets,
    /// Where addresses are.
    pub geo: Geo,
    /// The MAC addresses of the clients in the connected networks.
    pub neighbours: Neighbours,
    /// The clients that are left out of the statistics.
    pub uncounted: ClientSet,
}

impl Settings {
    /// Return the view and the rights of *client*; see `Views::identify`.
    #[inline]
    pub fn identify(&self, client: &Client, named: Forwarded) -> Identified<'_> {
        self.config.views.identify(client, named, &self.config.access.recursion, &self.geo)
    }

    /// Return whether the request *octets* of *client* is left out of the statistics.
    #[inline]
    pub fn is_uncounted(&self, octets: &[u8], client: &Client) -> bool {
        !self.uncounted.is_empty() && self.uncounted.has(&self.sender_of(octets, client))
    }

    /// Return the identifiers of the *client* that has sent the request *octets*.
    pub fn sender_of(&self, octets: &[u8], client: &Client) -> Sender {
        let forwarded = self.forwarded_client(octets, client);
        let named = self.neighbours.identify(forwarded.unwrap_or_default(), client.address);
        let device_id = forwarded.and_then(|_| self.identify(client, named).device_id.copied());
        Sender { address: named.address.unwrap_or(client.address), mac: named.mac, device_id }
    }

    /// Return the client that a listed router has named, if *octets* are a readable request.
    fn forwarded_client(&self, octets: &[u8], client: &Client) -> Option<Forwarded> {
        let routers = &self.config.access.routers;
        let may_be_named = routers.lists(client.address) || client.claimed_id.is_some();
        if !may_be_named || octets.len() < HEADER_SIZE_OCTETS || octets[2] & 0x80 != 0 {
            return None;
        }
        let query = Query::parse(octets, client.transport).ok()?;
        let is_readable = !query.question.is_empty() || !self.cookie_secrets.is_empty();
        (is_readable && client.port != 0).then(|| Forwarded::of(&query, client.address, routers))
    }

    /// The scope of the cached replies that the clients of *view* may have, if it is known.
    #[inline]
    pub fn scope_of(&self, view: &View, device_rules: Option<usize>) -> Option<u16> {
        if self.config.access.recursion.is_empty() && !self.config.views.has_recursion() {
            return None; // The resolver is off, even for roaming devices; Python refuses them.
        }
        if let Some(number) = device_rules {
            return self.config.device_rules.scope(number, view.number);
        }
        if self.config.views.is_empty() {
            return Some(0);
        }
        self.scopes.get(view.number).copied()
    }

    /// What NSID and id.server return; empty is not told.
    pub fn server_id(&self) -> &[u8] {
        self.config.identity.server_id.as_deref().unwrap_or_default().as_bytes()
    }

    /// What version.bind returns; empty is not told.
    pub fn version(&self) -> &[u8] {
        self.config.identity.version.as_deref().unwrap_or_default().as_bytes()
    }
}

impl Default for Settings {
    fn default() -> Self {
        let identity = Identity { version: None, server_id: None };
        let mut config = WorkerSettings { identity, ..WorkerSettings::default() };
        config.access.recursion = Default::default();
        Settings {
            config,
            has_relay: false,
            expired: Vec::new(),
            routes: Vec::new(),
            domain_sets: DomainSets::default(),
            scopes: Vec::new(),
            cookie_secrets: CookieSecrets::default(),
            geo: Geo::default(),
            neighbours: Neighbours::default(),
            uncounted: ClientSet::default(),
        }
    }
}
