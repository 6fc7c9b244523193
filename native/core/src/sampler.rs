//! A bounded, even sample of queries for the top lists; the twin of
//! `dns_node.transports.top_sample`.

use std::net::IpAddr;

use crate::client::Client;
use crate::device_id::DeviceId;
use crate::query::Query;
use crate::refused_clients::RefusedClients;
use crate::router_options::{Forwarded, Mac};
use crate::settings::Settings;

/// Queries that a sample holds at most.
pub const SAMPLE_SIZE: usize = 512;

const HEADER_OCTETS: usize = 12;
const NAME_OCTETS_MAX: usize = 255;

/// A query in a sample.
#[derive(Clone)]
pub struct Sampled {
    /// Who sent it.
    pub address: IpAddr,
    /// The MAC address that a listed router has added.
    pub mac: Option<Mac>,
    /// The id that the client has sent, if it counts.
    pub device_id: Option<DeviceId>,
    size: u8,
    octets: [u8; NAME_OCTETS_MAX],
}

impl Sampled {
    /// What follows its header: the name first, unless it is malformed.
    pub fn question(&self) -> &[u8] {
        &self.octets[..usize::from(self.size)]
    }
}

/// Keeps every query until it is full; then it drops half, and keeps half as many from there on.
pub struct Sampler {
    /// Queries until the next one that is kept.
    countdown: u64,
    /// The number of queries that each kept one stands for.
    weight: u64,
    chance: u64,
    kept: Vec<Sampled>,
}

impl Default for Sampler {
    fn default() -> Self {
        let kept = Vec::with_capacity(SAMPLE_SIZE);
        Sampler { countdown: 1, weight: 1, chance: 0x9E37_79B9_7F4A_7C15, kept }
    }
}

impl Sampler {
    /// Keep queries from here on, or forget them and keep none.
    pub fn switch(&mut self, is_on: bool) {
        if is_on != (self.weight != 0) {
            self.kept.clear();
            (self.countdown, self.weight) = if is_on { (1, 1) } else { (u64::MAX, 0) };
        }
    }

    /// Perhaps keep *query*.
    #[inline]
    pub fn note(&mut self, query: &[u8], client: &Client, settings: &Settings) {
        self.countdown -= 1;
        if self.countdown == 0 {
            self.keep(query, client, settings);
        }
    }

    #[cold]
    fn keep(&mut self, query: &[u8], client: &Client, settings: &Settings) {
        let forwarded = identify(query, client, settings);
        let named = settings.neighbours.identify(forwarded.unwrap_or_default(), client.address);
        let device_id = forwarded.and_then(|_| settings.identify(client, named).device_id.copied());
        let address = named.address.unwrap_or(client.address);
        let question = query.get(HEADER_OCTETS..).unwrap_or_default();
        let size = question.len().min(NAME_OCTETS_MAX);
        let mut octets = [0; NAME_OCTETS_MAX];
        octets[..size].copy_from_slice(&question[..size]);
        self.kept.push(Sampled { address, mac: named.mac, device_id, size: size as u8, octets });
        if self.kept.len() == SAMPLE_SIZE {
            for pair in 0..SAMPLE_SIZE / 2 {
                let chosen = 2 * pair + self.below(2) as usize;
                self.kept.swap(pair, chosen);
            }
            self.kept.truncate(SAMPLE_SIZE / 2);
            self.weight *= 2;
        }
        // At a fixed distance, a client that asks in turn with another might never be seen.
        self.countdown = 1 + self.below(2 * self.weight - 1);
    }

    /// A number below *bound* (xorshift).
    fn below(&mut self, bound: u64) -> u64 {
        self.chance ^= self.chance << 13;
        self.chance ^= self.chance >> 7;
        self.chance ^= self.chance << 17;
        (self.chance >> 11) % bound
    }

    /// The number of queries that each stands for, and the sample; a new one begins.
    pub fn take(&mut self) -> (u64, impl Iterator<Item = Sampled> + '_) {
        let weight = self.weight;
        if weight != 0 {
            (self.countdown, self.weight) = (1, 1);
        }
        (weight, self.kept.drain(..))
    }
}

/// Return the client that a listed router has named, if *octets* are a readable request.
fn identify(octets: &[u8], client: &Client, settings: &Settings) -> Option<Forwarded> {
    let routers = &settings.config.access.routers;
    let may_be_named = !routers.is_empty() || client.claimed_id.is_some();
    if !may_be_named || octets.len() < HEADER_OCTETS || octets[2] & 0x80 != 0 {
        return None;
    }
    let query = Query::parse(octets, client.transport).ok()?;
    let is_readable = !query.question.is_empty() || !settings.cookie_secrets.is_empty();
    (is_readable && client.port != 0).then(|| Forwarded::of(&query, client.address, routers))
}

/// The samples of a worker.
#[derive(Default)]
pub struct Samples {
    /// Of all queries.
    pub asked: Sampler,
    /// Of those that were blocked.
    pub blocked: Sampler,
    /// Of the clients that were refused.
    pub refused: RefusedClients,
}
