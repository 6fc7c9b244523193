//! The state that all resolutions of one resolver share.

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet, VecDeque};
use std::net::SocketAddr;
use std::rc::Rc;

use crate::access::Networks;
use crate::resolver::cache::rrset_cache::RRsetCache;
use crate::resolver::fallback::Fallback;
use crate::resolver::question::{Name, Question};
use crate::resolver::settings::ResolverSettings;
use crate::resolver::upstreams::address_table::AddressTable;
use crate::resolver::upstreams::delegation::{Delegations, Glue};
use crate::resolver::upstreams::name_servers::NameServers;
use crate::resolver::upstreams::random_numbers::Rng;
use crate::resolver::upstreams::shared_queries::SharedQueries;
use crate::resolver::validator::validation::Validator;

/// Maximum number of answered questions kept for Python's health statistics.
const ANSWERED_MAX: usize = 32;
/// Time to cache whether this node listens at an address.
const OWN_ADDRESSES_S: f64 = 60.0;
const INCOMPLETE_ZONES_MAX: usize = 8;
const OWN_ADDRESSES_MAX: usize = 16_384;

/// One resolver: its settings, and the caches that it shares with Python.
pub struct Resolver {
    /// The settings.
    pub settings: ResolverSettings,
    /// The RRset cache.
    pub cache: Rc<RefCell<RRsetCache>>,
    /// The round-trip times, failures and capabilities of servers.
    pub name_servers: Rc<NameServers>,
    /// The configured and the cached delegations.
    pub delegations: Rc<Delegations>,
    /// The addresses of name servers.
    pub addresses: Rc<RefCell<AddressTable>>,
    /// The validator; None if validation is off.
    pub validator: Option<Rc<Validator>>,
    /// The root hints: the name of each root server, with its addresses.
    pub hints: Glue,
    /// The networks of this host that delegations may point to.
    pub local_name_servers: Networks,
    /// The addresses at which this node listens.
    pub own_addresses: OwnAddresses,
    /// The time allowed for a question before it fails, or is retried without the forwarders.
    pub strategy_s: f64,
    /// The outstanding queries of the other workers, if there are any.
    pub shared_queries: Option<Rc<SharedQueries>>,
    /// The source of random numbers.
    pub rng: Rng,
    /// Maximum number of questions waiting for the servers of one zone.
    pub outstanding_max: Cell<usize>,
    /// The reason why only Python may ask servers at the moment, if there is one.
    pub paused_for: Cell<Option<Fallback>>,
    /// The questions that Python is asking servers about, each with the number of its resolutions.
    pub asked_by_python: RefCell<HashMap<Question, usize>>,
    /// The zones of which Python should look up another name server in the background.
    pub incomplete_zones: RefCell<HashSet<Name>>,
    /// The latest questions that servers have answered, with the time of each answer.
    pub answered: RefCell<VecDeque<(Question, f64)>>,
}

impl Resolver {
    /// Return the apex of the zone whose servers would be asked first for *qname*; None if it is
    /// unknown or the servers are resolvers.
    pub fn zone_asked<'q>(&self, qname: &'q [u8], now_s: f64) -> Option<&'q [u8]> {
        let delegation = self.delegations.deepest(qname, now_s)?;
        (!delegation.is_forwarder).then(|| &qname[qname.len() - delegation.apex.len()..])
    }

    pub(super) fn note_incomplete_zone(&self, apex: &[u8]) {
        let mut zones = self.incomplete_zones.borrow_mut();
        if zones.len() < INCOMPLETE_ZONES_MAX {
            zones.insert(apex.to_vec());
        }
    }

    pub(super) fn note_answer(&self, question: &Question, now_s: f64) {
        let mut answered = self.answered.borrow_mut();
        if answered.len() == ANSWERED_MAX {
            answered.pop_front();
        }
        answered.push_back((question.clone(), now_s));
    }
}

/// Recognizes this node's own DNS addresses, so that no delegation leads the resolver to itself.
pub struct OwnAddresses {
    is_own: Box<dyn Fn(SocketAddr) -> bool>,
    known: RefCell<HashMap<SocketAddr, bool>>,
    until_s: Cell<f64>,
}

impl OwnAddresses {
    /// Return a cache in front of the slow function *is_own*.
    pub fn new(is_own: impl Fn(SocketAddr) -> bool + 'static) -> Self {
        OwnAddresses { is_own: Box::new(is_own), known: RefCell::default(), until_s: 0.0.into() }
    }

    pub(super) fn contains(&self, address: SocketAddr, now_s: f64) -> bool {
        let mut known = self.known.borrow_mut();
        if now_s >= self.until_s.get() || known.len() >= OWN_ADDRESSES_MAX {
            known.clear();
            self.until_s.set(now_s + OWN_ADDRESSES_S);
        }
        *known.entry(address).or_insert_with(|| (self.is_own)(address))
    }
}
