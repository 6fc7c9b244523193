//! A bounded, even sample of queries for the top lists; the twin of
//! `dns_node.query_log.top_sample`.

use std::net::IpAddr;

use crate::client::Client;
use crate::client_set::Sender;
use crate::device_id::DeviceId;
use crate::refused_clients::RefusedClients;
use crate::router_options::Mac;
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
        let Sender { address, mac, device_id } = settings.sender_of(query, client);
        let question = query.get(HEADER_OCTETS..).unwrap_or_default();
        let size = question.len().min(NAME_OCTETS_MAX);
        let mut octets = [0; NAME_OCTETS_MAX];
        octets[..size].copy_from_slice(&question[..size]);
        self.kept.push(Sampled { address, mac, device_id, size: size as u8, octets });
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
