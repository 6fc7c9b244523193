//! Delegations: which servers serve a zone, according to its parent zone
//! (`dns_node.resolver.upstreams.delegation`).

mod packed;
mod zone_load;

use std::cell::{Cell, RefCell};
use std::collections::hash_map::RandomState;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;

use hashlink::LinkedHashMap;

use crate::domain_sets::DomainSets;
use crate::resolver::cache::invalidations::{Invalidations, Table};
use crate::resolver::cache::shared_store::SharedTable;
use crate::resolver::question::{
    ancestors, parent, Claim, Name, Question, ALLOCATION_OCTETS, ROOT,
};
use crate::resolver::upstreams::name_servers::NameServer;
use crate::rrtypes::{A, AAAA, DS, NS};
use crate::transport::Transport;
use packed::PackedDs;
pub use zone_load::ZoneLoad;

/// The memory of a delegation, besides its names, glue and DS records.
const ENTRY_OCTETS: usize = 512;
/// Maximum number of recently used delegations that one eviction skips.
const SKIPS_MAX: usize = 32;
const CUT_FAILURE_S: f64 = 5.0;
const CUT_FAILURE_MAX_S: f64 = 60.0;

/// Names of servers, each with the addresses that the parent zone supplied.
pub type Glue = Vec<(Name, Vec<IpAddr>)>;

/// A zone cut: the name servers of a zone, its glue and its backoff state.
#[derive(Debug)]
pub struct Delegation {
    /// The name of the zone.
    pub apex: Name,
    /// The expiry time.
    pub expires_s: f64,
    /// Whether the servers are resolvers, which are queried with RD.
    pub is_forwarder: bool,
    /// The configured transport.
    pub transport: Transport,
    /// The number of forwarders that are queried at once.
    pub in_parallel: Cell<usize>,
    /// The names of the servers. Only `Delegations::add_names` may change them.
    pub names: RefCell<Vec<Name>>,
    /// The configured servers; none for a delegation from a referral.
    pub servers: Vec<Rc<NameServer>>,
    /// The glue of the referral.
    pub glue: Glue,
    /// The number of consecutive questions that no server answered.
    pub failures: Cell<u32>,
    /// The end of the zone's backoff.
    pub failed_until_s: Cell<f64>,
    /// The load on the servers.
    pub load: ZoneLoad,
    /// The key of the route, if it is for a set.
    set: Option<Name>,
    ds: Option<PackedDs>,
    is_used: Cell<bool>,
    stamp: Cell<u32>,
}

/// Return *items* without spare capacity, for long-term storage.
fn compact<T>(mut items: Vec<T>) -> Vec<T> {
    items.shrink_to_fit();
    items
}

impl Delegation {
    /// Return a delegation to authoritative servers that are queried over UDP.
    pub fn new(
        apex: Name,
        names: Vec<Name>,
        servers: Vec<Rc<NameServer>>,
        expires_s: f64,
        ds: Option<Claim>,
        glue: Glue,
    ) -> Self {
        Delegation {
            apex,
            expires_s,
            is_forwarder: false,
            transport: Transport::Udp,
            in_parallel: Cell::new(1),
            names: RefCell::new(compact(names)),
            servers,
            glue: compact(glue.into_iter().map(|(name, ips)| (name, compact(ips))).collect()),
            failures: Cell::new(0),
            failed_until_s: Cell::new(0.0),
            load: ZoneLoad::new(false),
            set: None,
            ds: ds.map(PackedDs::new),
            is_used: Cell::new(false),
            stamp: Cell::new(0),
        }
    }

    /// Return this new delegation with the options of a configured route.
    pub fn with_options(self, is_forwarder: bool, transport: Transport) -> Self {
        Delegation { is_forwarder, transport, load: ZoneLoad::new(is_forwarder), ..self }
    }

    /// Return the delegation of this route for *apex*, one of its domains.
    pub fn for_domain(&self, apex: &[u8]) -> Self {
        let servers = self.servers.clone();
        let made = Self::new(apex.to_vec(), Vec::new(), servers, self.expires_s, None, Vec::new())
            .with_options(self.is_forwarder, self.transport);
        made.load.share(&self.load);
        Delegation { set: Some(self.apex.clone()), ..made }
    }

    /// Return the DS part of the referral, or None if it is unknown.
    pub fn ds(&self) -> Option<Claim> {
        self.ds.as_ref()?.unpack(&self.apex)
    }

    /// Whether the referral had DS records.
    pub fn is_signed(&self) -> bool {
        self.ds.as_ref().is_some_and(|ds| ds.is_signed)
    }

    /// Return the glue addresses of *name*.
    pub fn glue_of(&self, name: &[u8]) -> &[IpAddr] {
        self.glue.iter().find(|(owner, _)| owner == name).map_or(&[], |(_, ips)| ips)
    }

    /// Return the key under which the servers' capabilities are tracked: the forwarded suffix, or
    /// an empty key for authoritative servers.
    pub fn scope(&self) -> &[u8] {
        if self.is_forwarder {
            self.set.as_ref().unwrap_or(&self.apex)
        } else {
            b""
        }
    }

    /// Return the latest expiry time for a cached RRset from this zone. NS records and the addresses
    /// of the zone's name servers expire with the delegation.
    pub fn limit_s(&self, owner: &[u8], rrtype: u16) -> f64 {
        let is_of_servers = rrtype == NS
            || matches!(rrtype, A | AAAA) && self.names.borrow().iter().any(|name| name == owner);
        if is_of_servers && self.apex != ROOT {
            self.expires_s
        } else {
            f64::INFINITY
        }
    }

    /// Record that no server answered, and back off exponentially (RFC 9520 section 3.2).
    pub fn note_failure(&self, now_s: f64) {
        let pause_s = CUT_FAILURE_S * f64::from(1 << self.failures.get().min(8));
        self.failures.set(self.failures.get().saturating_add(1));
        self.failed_until_s.set(now_s + pause_s.min(CUT_FAILURE_MAX_S));
    }

    /// Reset the failure count and the backoff.
    pub fn note_answer(&self) {
        self.failures.set(0);
        self.failed_until_s.set(0.0);
    }

    /// Whether a new question from *client* must be rejected to limit the load on the servers.
    /// *outstanding_max* limits the questions in flight, except to forwarders.
    pub fn is_overloaded(
        &self,
        servers: &[Rc<NameServer>],
        now_s: f64,
        outstanding_max: usize,
        client: &[u8],
    ) -> bool {
        let outstanding_max = if self.is_forwarder { usize::MAX } else { outstanding_max };
        self.load.is_overloaded(servers, now_s, outstanding_max, client)
    }

    fn size_octets(&self) -> usize {
        let names = self.names.borrow();
        let names = names.iter().chain(self.glue.iter().map(|(name, _)| name)).chain([&self.apex]);
        let names: usize = names.map(|name| ALLOCATION_OCTETS + name.len()).sum();
        let glue: usize = self.glue.iter().map(|(_, ips)| ALLOCATION_OCTETS * ips.len()).sum();
        ENTRY_OCTETS + names + glue + self.ds.as_ref().map_or(0, |ds| ds.size_octets)
    }

    /// Take over the load of the *old* delegation, and its failures unless there are new servers.
    fn inherit(&self, old: &Delegation) {
        self.load.share(&old.load);
        let has_same_glue = self.glue.len() == old.glue.len()
            && self.glue.iter().all(|each| old.glue.contains(each));
        if self.names == old.names && has_same_glue {
            self.failures.set(old.failures.get());
            self.failed_until_s.set(old.failed_until_s.get());
        }
    }
}

type ByApex = RefCell<LinkedHashMap<Name, Rc<Delegation>, RandomState>>;

/// The delegations learnt from referrals, and the configured ones, which never expire.
#[derive(Default)]
pub struct Delegations {
    /// The invalidations against which entries are checked.
    pub invalidations: Arc<Invalidations>,
    /// The domains of the routes for sets.
    pub sets: DomainSets,
    /// The delegations from the root down, for the routes without servers.
    pub recursive: Option<Rc<Delegations>>,
    learnt: ByApex,
    configured: ByApex,
    size_octets: Cell<usize>,
    size_octets_max: usize,
    shared: Option<SharedTable>,
}

impl Delegations {
    /// Return an empty table in front of *shared*, the table of all workers.
    pub fn new(size_octets_max: usize, shared: Option<SharedTable>) -> Self {
        Delegations { size_octets_max, shared, ..Self::default() }
    }

    /// Return the number of learnt delegations.
    pub fn count(&self) -> usize {
        self.learnt.borrow().len()
    }

    /// Return the configured delegations, then the learnt ones.
    pub fn all(&self) -> Vec<Rc<Delegation>> {
        self.configured.borrow().values().chain(self.learnt.borrow().values()).cloned().collect()
    }

    /// Add a configured *delegation*.
    pub fn configure(&self, delegation: Rc<Delegation>) {
        self.configured.borrow_mut().replace(delegation.apex.clone(), delegation);
    }

    /// Whether the servers of *apex* are configured.
    pub fn is_configured(&self, apex: &[u8]) -> bool {
        self.find_route(apex).is_some()
    }

    /// Return the configured delegations.
    pub fn configured(&self) -> Vec<Rc<Delegation>> {
        self.configured.borrow().values().cloned().collect()
    }

    /// Return the configured suffix whose servers handle *question*, or else the root. The DS of a
    /// suffix belongs to its parent zone (RFC 4035 section 3.1.4.1).
    pub fn route<'q>(&self, question: &'q Question) -> &'q [u8] {
        let start = if question.qtype == DS { parent(&question.qname) } else { &question.qname };
        ancestors(start).find(|suffix| self.is_configured(suffix)).unwrap_or(ROOT)
    }

    /// Return the table in which referrals for *question* are looked up and stored.
    pub fn table_for(&self, question: &Question) -> &Delegations {
        let is_recursive =
            || self.find_route(self.route(question)).is_some_and(|route| route.servers.is_empty());
        self.recursive.as_deref().filter(|_| is_recursive()).unwrap_or(self)
    }

    /// Whether *question* asks for the DS of a forwarded or stub zone.
    pub fn is_parent_side(&self, question: &Question) -> bool {
        question.qtype == DS && self.is_configured(&question.qname)
    }

    /// Return the configured or unexpired delegation at exactly *apex*.
    pub fn find(&self, apex: &[u8], now_s: f64) -> Option<Rc<Delegation>> {
        self.find_configured(apex).or_else(|| self.find_learnt(apex, now_s))
    }

    /// Whether *delegation* came from a referral and is still in the cache.
    pub fn is_learnt(&self, delegation: &Rc<Delegation>) -> bool {
        self.learnt.borrow().get(&delegation.apex).is_some_and(|kept| Rc::ptr_eq(kept, delegation))
            || self.recursive.as_ref().is_some_and(|table| table.is_learnt(delegation))
    }

    /// Return the closest delegation at or above *name*. One whose servers failed and whose backoff
    /// has ended is skipped, so that the parent zone is asked for a fresh referral.
    pub fn deepest(&self, name: &[u8], now_s: f64) -> Option<Rc<Delegation>> {
        let found = ancestors(name).find_map(|suffix| match self.find_learnt(suffix, now_s) {
            Some(found) if found.failures.get() == 0 || found.failed_until_s.get() > now_s => {
                found.is_used.set(true);
                Some(found)
            }
            _ => self.find_configured(suffix),
        })?;
        match &self.recursive {
            Some(table) if found.servers.is_empty() && self.is_configured(&found.apex) => {
                table.deepest(name, now_s)
            }
            _ => Some(found),
        }
    }

    /// Store the *delegation* from a referral, and evict others if room is needed.
    pub fn put(&self, delegation: Rc<Delegation>) {
        if self.is_configured(&delegation.apex) {
            return;
        }
        if let Some(shared) = self.shared.as_ref().filter(|_| delegation.servers.is_empty()) {
            shared.put(&delegation.apex, b"", &delegation.pack());
        }
        self.store(delegation);
    }

    fn store(&self, delegation: Rc<Delegation>) {
        delegation.stamp.set(self.invalidations.stamp());
        if let Some(old) = self.forget(&delegation.apex).filter(|old| self.is_valid(old)) {
            delegation.inherit(&old);
        }
        self.size_octets.set(self.size_octets.get() + delegation.size_octets());
        self.learnt.borrow_mut().insert(delegation.apex.clone(), delegation);
        self.evict();
    }

    /// Add new *names* of servers to *delegation*, up to *names_max* in total.
    pub fn add_names(&self, delegation: &Rc<Delegation>, names: &[Name], names_max: usize) {
        if let Some(table) = self.recursive.as_ref().filter(|table| table.is_learnt(delegation)) {
            return table.add_names(delegation, names, names_max);
        }
        let before_octets = delegation.size_octets();
        for name in names {
            let mut known = delegation.names.borrow_mut();
            if known.len() < names_max && !known.contains(name) {
                known.push(name.clone());
            }
        }
        let growth = delegation.size_octets() - before_octets;
        if growth > 0 && self.is_learnt(delegation) {
            self.size_octets.set(self.size_octets.get() + growth);
            self.evict();
        }
    }

    fn is_valid(&self, delegation: &Delegation) -> bool {
        self.invalidations.is_valid(
            delegation.stamp.get(),
            Table::DELEGATION,
            [&delegation.apex, b""],
        )
    }

    /// Remove the expired delegations among the *entries_max* oldest; return their number.
    pub fn sweep(&self, now_s: f64, entries_max: usize) -> usize {
        self.forget_oldest(entries_max, |delegation| {
            delegation.expires_s <= now_s || !self.is_valid(delegation)
        })
    }

    fn find_configured(&self, apex: &[u8]) -> Option<Rc<Delegation>> {
        let route = self.find_route(apex)?;
        Some(if route.apex == apex { route } else { Rc::new(route.for_domain(apex)) })
    }

    fn find_route(&self, apex: &[u8]) -> Option<Rc<Delegation>> {
        let configured = self.configured.borrow();
        if configured.is_empty() {
            return None; // Saves hashing the name.
        }
        configured.get(apex).or_else(|| configured.get(self.sets.set_of(apex)?)).cloned()
    }

    fn find_learnt(&self, apex: &[u8], now_s: f64) -> Option<Rc<Delegation>> {
        let own = self.learnt.borrow().get(apex).cloned();
        if let Some(own) = own {
            if own.expires_s > now_s && self.is_valid(&own) {
                return Some(own);
            }
            self.forget(apex);
        }
        let found = Delegation::unpack(apex, &self.shared.as_ref()?.get(apex, b"")?)?;
        (found.expires_s > now_s).then(|| Rc::new(found)).inspect(|found| self.store(found.clone()))
    }

    fn evict(&self) {
        let mut learnt = self.learnt.borrow_mut();
        let mut skips = 0;
        while self.size_octets.get() > self.size_octets_max {
            let Some((apex, oldest)) = learnt.pop_front() else { return };
            if skips < SKIPS_MAX && oldest.is_used.take() {
                skips += 1;
                learnt.insert(apex, oldest);
            } else {
                self.size_octets.set(self.size_octets.get() - oldest.size_octets());
            }
        }
    }

    fn forget_oldest(&self, entries_max: usize, matches: impl Fn(&Delegation) -> bool) -> usize {
        let learnt = self.learnt.borrow();
        let oldest = learnt.values().take(entries_max);
        let found: Vec<_> = oldest.filter(|delegation| matches(delegation)).cloned().collect();
        drop(learnt);
        for delegation in &found {
            self.forget(&delegation.apex);
        }
        found.len()
    }

    fn forget(&self, apex: &[u8]) -> Option<Rc<Delegation>> {
        let old = self.learnt.borrow_mut().remove(apex)?;
        self.size_octets.set(self.size_octets.get() - old.size_octets());
        Some(old)
    }
}
