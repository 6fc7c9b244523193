//! The class `Core`: the data path of one worker.

mod tcp;

use std::os::fd::RawFd;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;

use dns_node_core::cached_reply::Prefetch;
use dns_node_core::client_set::ClientSet;
use dns_node_core::clock::Now;
use dns_node_core::cookies::CookieSecrets;
use dns_node_core::counters::Places;
use dns_node_core::device_id::DeviceId;
use dns_node_core::geo::Geo;
use dns_node_core::mapping::map_numbers;
use dns_node_core::message_cache::MessageCache;
use dns_node_core::neighbours::Neighbours;
use dns_node_core::query_lines::{LineSettings, QueryLines};
use dns_node_core::serve::{Server, StreamLimits};
use dns_node_core::shared_block::SharedBlock;
use dns_node_core::tcp::Connection;
use dns_node_core::{Decision, Snapshot, Store, Transport};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList, PyTuple};

use crate::cache::Cache;
use crate::domain_sets::SetIndex;
use crate::parts::{client, damaged, end_name, found, networks, transport, Found, StoreError};
use crate::told::Told;

/// Room for the largest reply.
const REPLY_OCTETS: usize = 65535;

/// The data path of one worker.
#[pyclass(unsendable)]
pub struct Core {
    pub(crate) server: Server,
    pub(crate) out: Box<[u8]>,
    pub(crate) lines: Option<QueryLines>,
}

#[pymethods]
impl Core {
    /// *counters* and *limits* are descriptors of the shared blocks; without them nothing is seen
    /// by others, nor limited.
    #[new]
    #[pyo3(signature = (counters=None, names=Vec::new(), first_bucket="", limits=None, worker=0))]
    fn new(
        counters: Option<RawFd>,
        names: Vec<String>,
        first_bucket: &str,
        limits: Option<RawFd>,
        worker: usize,
    ) -> PyResult<Self> {
        let (places, numbers) = match counters {
            Some(descriptor) => {
                let numbers = map_numbers(descriptor)?;
                let places = Places::find(&names, first_bucket)
                    .map_err(|name| PyValueError::new_err(format!("no counter {name}")))?;
                if numbers.len() < names.len() {
                    return Err(PyValueError::new_err("the block is too small for the names"));
                }
                (places, numbers)
            }
            None => {
                let numbers = (0..Places::PRIVATE_SIZE).map(|_| AtomicU64::new(0)).collect();
                (Places::private(), &*Vec::leak(numbers))
            }
        };
        let block = match limits {
            Some(descriptor) => {
                let found = SharedBlock::new(map_numbers(descriptor)?, worker);
                Some(found.ok_or_else(|| PyValueError::new_err("the block has another format"))?)
            }
            None => None,
        };
        let out = vec![0; REPLY_OCTETS].into_boxed_slice();
        Ok(Core { server: Server::new(places, numbers, block), out, lines: None })
    }

    /// Read the store generation in the directory *path* from here on.
    fn open(&mut self, path: PathBuf) -> PyResult<()> {
        let mut fresh = Store::open(&path).map_err(|error| StoreError::new_err(error.0))?;
        fresh.reset();
        self.server.use_store(Some(fresh));
        Ok(())
    }

    fn close(&mut self) {
        self.server.use_store(None);
    }

    fn renew(&mut self) -> PyResult<()> {
        self.server.renew().map_err(|error| StoreError::new_err(error.0))
    }

    fn reset(&mut self) {
        self.server.reset();
    }

    /// The settings of the worker, as JSON; *secrets* are those of cookies where the block tells
    /// none: the one that makes them first.
    #[pyo3(signature = (config, secrets=Vec::new()))]
    fn configure(&mut self, config: &[u8], secrets: Vec<[u8; 16]>) -> PyResult<()> {
        let config = serde_json::from_slice(config)
            .map_err(|error| PyValueError::new_err(error.to_string()))?;
        self.server.configure(config);
        self.server.settings.cookie_secrets = match secrets.split_first() {
            Some((making, others)) => CookieSecrets::new(*making, others),
            None => CookieSecrets::default(),
        };
        Ok(())
    }

    /// Whether transfers, updates, notices and signed queries are handed up, for another process.
    fn configure_relay(&mut self, has_relay: bool) {
        self.server.settings.has_relay = has_relay;
    }

    /// The apexes of expired and internal zones: lookups that reach them are handed up.
    fn configure_expired(&mut self, mut apexes: Vec<Vec<u8>>) {
        apexes.sort_unstable();
        self.server.settings.expired = apexes;
    }

    /// The suffixes whose names other servers answer for clients of the resolver.
    fn configure_routes(&mut self, mut suffixes: Vec<Vec<u8>>, sets: SetIndex) {
        self.server.settings.domain_sets = sets.into();
        suffixes.sort_unstable();
        self.server.settings.routes = suffixes;
    }

    /// The setting `views` in the store, and the zones that it lists.  All queries are handed up
    /// while the store has another one; `configure` forgets both.
    fn configure_private(
        &mut self,
        stored: [Option<String>; 2],
        apexes: Vec<Vec<u8>>,
        shown: Vec<Vec<Vec<u8>>>,
    ) {
        self.server.configure_private(stored.map(|each| each.map(Vec::from)), apexes, shown);
    }

    /// Start an empty neighbour table for the hosts in the networks *connected*.
    fn configure_neighbours(&mut self, connected: Vec<String>) -> PyResult<()> {
        self.server.settings.neighbours = Neighbours::new(networks(&connected)?);
        if let Some(lines) = &mut self.lines {
            lines.settings.neighbours = self.server.settings.neighbours.clone();
        }
        Ok(())
    }

    /// Apply *changes* to the neighbour table: IP addresses, each with its MAC address or None.
    fn update_neighbours(&mut self, changes: Vec<(String, Option<String>)>) -> PyResult<()> {
        for (address, mac) in changes {
            let address = address.parse()?;
            self.server.settings.neighbours.update(address, mac.as_deref());
            if let Some(lines) = &mut self.lines {
                lines.settings.neighbours.update(address, mac.as_deref());
            }
        }
        Ok(())
    }

    /// The node's copy of the geo database; None: there is none.
    fn configure_geo(&mut self, path: Option<PathBuf>) -> PyResult<()> {
        let geo = path.map_or_else(|| Ok(Geo::default()), |path| Geo::open(&path));
        self.server.settings.geo = geo.map_err(PyValueError::new_err)?;
        if let Some(lines) = &mut self.lines {
            lines.settings.geo = self.server.settings.geo.clone();
        }
        Ok(())
    }

    /// Write lines of the query log from now on, with the views of the last `configure`.
    /// `LineSettings` describes the arguments.
    fn configure_log(
        &mut self,
        source: String,
        types: Vec<String>,
        ignored_clients: Vec<String>,
        ignored_names: Vec<Vec<u8>>,
        ignored_macs: Vec<String>,
        ignored_ids: Vec<String>,
    ) -> PyResult<()> {
        let ignored_networks = networks(&ignored_clients)?;
        self.lines = Some(QueryLines::new(LineSettings {
            source,
            types,
            ignored_clients: ClientSet::new(ignored_networks, &ignored_macs, &ignored_ids),
            ignored_names,
            recursion: self.server.settings.config.access.recursion.clone(),
            forwarders: self.server.settings.config.access.client_subnet.clone(),
            routers: self.server.settings.config.access.routers.clone(),
            neighbours: self.server.settings.neighbours.clone(),
            views: self.server.settings.config.views.clone(),
            geo: self.server.settings.geo.clone(),
        }));
        Ok(())
    }

    /// Leave the clients with the *addresses* (or networks), *macs* or *ids* out of the statistics.
    fn configure_uncounted(
        &mut self,
        addresses: Vec<String>,
        macs: Vec<String>,
        ids: Vec<String>,
    ) -> PyResult<()> {
        self.server.settings.uncounted = ClientSet::new(networks(&addresses)?, &macs, &ids);
        Ok(())
    }

    /// Write no more lines of the query log.
    fn end_log(&mut self) {
        self.lines = None;
    }

    /// The lines of the query log since the last call, and their number; None if there are none.
    fn take_lines<'py>(&mut self, python: Python<'py>) -> Option<(Bound<'py, PyBytes>, usize)> {
        let lines = self.lines.as_mut()?;
        lines.take(|octets, count| (count > 0).then(|| (PyBytes::new(python, octets), count)))
    }

    /// The scope of the cached replies of each view, then of the clients in none.  Until this follows
    /// `configure`, a node with views hands up all that is to be resolved.
    fn configure_scopes(&mut self, scopes: Vec<u16>) {
        self.server.settings.scopes = scopes;
        self.server.settings.config.device_rules.clear_scopes();
    }

    /// Give the item *number* of `device_rules` its *scope* in a view, until `configure_scopes`.
    fn set_device_scope(&mut self, number: usize, view_number: usize, scope: u16) {
        self.server.settings.config.device_rules.set_scope(number, view_number, scope);
    }

    /// Who may have what is in the message cache, which holds at most *cache_octets_max*, and what
    /// is over for *stale_s*.  *prefetch*: the uses that make a reply due for a refresh, and the part
    /// of its lifetime that may be left then, in percent.
    #[pyo3(signature = (recursion, cache_octets_max, stale_s=0, prefetch=(1, 10)))]
    fn configure_recursion(
        &mut self,
        recursion: Vec<String>,
        cache_octets_max: usize,
        stale_s: u32,
        prefetch: (u32, u32),
    ) -> PyResult<()> {
        self.server.settings.config.access.recursion = networks(&recursion)?;
        if let Some(lines) = &mut self.lines {
            lines.settings.recursion = self.server.settings.config.access.recursion.clone();
        }
        let replies = &mut self.server.replies;
        if replies.cache.size_octets_max() != cache_octets_max {
            let tag_uses = std::mem::take(&mut replies.cache.tag_uses);
            replies.cache = MessageCache::new(cache_octets_max);
            replies.cache.tag_uses = tag_uses;
        }
        replies.cache.stale_s = stale_s;
        replies.cache.prefetch = Prefetch { uses: prefetch.0, percent: prefetch.1 };
        Ok(())
    }

    /// (kind, subject, has a cookie, has a good cookie) of the last reply.
    fn facts<'py>(&self, python: Python<'py>) -> (u8, Bound<'py, PyBytes>, bool, bool) {
        let (facts, subject) = self.server.last_facts();
        let subject = PyBytes::new(python, subject);
        (facts.kind as u8, subject, facts.has_cookie, facts.has_good_cookie)
    }

    /// Return the reply, None when there is none, False when the definition has to answer.
    #[pyo3(signature = (octets, address, port, transport_name, now_s, now_us=0))]
    #[allow(clippy::too_many_arguments)]
    fn respond<'py>(
        &mut self,
        python: Python<'py>,
        octets: &[u8],
        address: &str,
        port: u16,
        transport_name: &str,
        now_s: f64,
        now_us: u64,
    ) -> PyResult<Bound<'py, PyAny>> {
        let client = client(address, port, transport(transport_name)?)?;
        let now = Now { s: now_s, us: now_us };
        match self.server.respond(octets, &client, now, &mut self.out) {
            Decision::Reply(size) => Ok(PyBytes::new(python, &self.out[..size]).into_any()),
            Decision::Drop => Ok(python.None().into_bound(python)),
            Decision::Punt | Decision::Wait => {
                Ok(false.into_pyobject(python)?.to_owned().into_any())
            }
        }
    }

    /// The addresses of the clients that were refused since the last call.
    fn take_refused(&mut self) -> Vec<String> {
        self.server.samples.refused.take()
    }

    /// The sample of all queries, or of the blocked ones: (weight, [(client, question)]).
    /// A client is its address. If its MAC address or id is known too, *key_of* is called with all
    /// three, and returns the client, or None to leave the query out.
    #[pyo3(signature = (of_blocked, key_of=None))]
    fn take_sample<'py>(
        &mut self,
        python: Python<'py>,
        of_blocked: bool,
        key_of: Option<Bound<'py, PyAny>>,
    ) -> PyResult<Sample<'py>> {
        let samples = &mut self.server.samples;
        let sampler = if of_blocked { &mut samples.blocked } else { &mut samples.asked };
        let (weight, kept) = sampler.take();
        let mut queries = Vec::new();
        for one in kept {
            let address = one.address.to_string();
            let key = match &key_of {
                Some(key_of) if one.mac.is_some() || one.device_id.is_some() => {
                    let mac = one.mac.map(|mac| mac.to_string()).unwrap_or_default();
                    let id = one.device_id.as_ref().map_or("", DeviceId::as_str);
                    key_of.call1((address, mac, id))?.extract()?
                }
                _ => Some(address),
            };
            queries.extend(key.map(|key| (key, PyBytes::new(python, one.question()))));
        }
        Ok((weight, queries))
    }

    /// Return whether `Pipeline.resume` must be called after `serve`, to relay queries.
    fn needs_relay(&self) -> bool {
        self.server.questions.as_ref().is_some_and(|questions| questions.needs_relay())
    }

    fn take_fault(&self) -> Option<String> {
        crate::take_fault()
    }

    /// One wake-up of a UDP socket: (received, (punts, answers, resolved, replies), each or None).
    fn serve<'py>(
        &mut self,
        python: Python<'py>,
        socket: RawFd,
        is_wildcard: bool,
        now_s: f64,
        now_us: u64,
        wants_answers: bool,
    ) -> PyResult<(usize, Lists<'py>)> {
        let mut told = Told::new(python, wants_answers).logging_to(&mut self.lines, now_s);
        let served =
            self.server.serve(socket, is_wildcard, Now { s: now_s, us: now_us }, &mut told);
        let lists = (told.punts, told.answers, told.resolved, told.replies);
        told.error.map_or(Ok((served.received, lists)), Err)
    }

    /// One turn of a stream: (consumed, queries, replies, end, tickets, answers or None).
    #[allow(clippy::too_many_arguments)]
    fn serve_stream<'py>(
        &mut self,
        python: Python<'py>,
        octets: &[u8],
        address: &str,
        port: u16,
        transport_name: &str,
        claimed_id: &str,
        now_s: f64,
        now_us: u64,
        queries_max: usize,
        waiting_max: usize,
        wants_answers: bool,
    ) -> PyResult<Bound<'py, PyTuple>> {
        let mut client = client(address, port, transport(transport_name)?)?;
        client.claimed_id = DeviceId::parse(claimed_id);
        let now = Now { s: now_s, us: now_us };
        let limits = StreamLimits { queries: queries_max, waiting: waiting_max };
        let mut told = Told::new(python, wants_answers).logging_to(&mut self.lines, now_s);
        let mut answered =
            |query: &[u8], reply: &[u8], source| told.note(query, reply, &client, source);
        let done = self.server.serve_stream(octets, &client, now, limits, &mut answered);
        if let Some(error) = told.error {
            return Err(error);
        }
        let replies = PyBytes::new(python, self.server.stream(done.replies_octets));
        let end = end_name(done.end);
        (done.consumed, done.queries, replies, end, done.tickets, told.answers)
            .into_pyobject(python)
    }

    /// Serve each of the readable TCP *sockets* once. Return those that Python has to go on with,
    /// each with the result of `tcp::serve`.
    #[allow(clippy::too_many_arguments)]
    fn serve_connections<'py>(
        &mut self,
        python: Python<'py>,
        sockets: &Bound<'py, PyList>,
        now_s: f64,
        now_us: u64,
        queries_max: usize,
        waiting_max: usize,
        wants_answers: bool,
    ) -> PyResult<Bound<'py, PyList>> {
        let (unfinished, now) = (PyList::empty(python), Now { s: now_s, us: now_us });
        let limits = StreamLimits { queries: queries_max, waiting: waiting_max };
        for item in sockets {
            let (socket, address, port, _): (RawFd, &str, u16, Bound<'py, PyAny>) =
                item.extract()?;
            let connection = Connection { socket, client: client(address, port, Transport::Tcp)? };
            let told = Told::new(python, wants_answers).logging_to(&mut self.lines, now_s);
            let (server, buffer) = (&mut self.server, &mut self.out);
            let left = tcp::serve(python, &connection, server, buffer, told, now, limits)?;
            if let Some(left) = left {
                unfinished.append((&item, left))?;
            }
        }
        Ok(unfinished)
    }

    /// The value of one row of *table*.
    fn get<'py>(
        &self,
        python: Python<'py>,
        table: &[u8],
        key: &[u8],
    ) -> PyResult<Option<Bound<'py, PyBytes>>> {
        let snapshot = self.snapshot()?;
        let table = snapshot.table(table).map_err(damaged)?;
        let value = snapshot.get(&table, key).map_err(damaged)?;
        Ok(value.map(|value| PyBytes::new(python, value)))
    }

    /// (key, value) of the first row of *table* at or after *key*, or with *is_after* only after it.
    fn row_from<'py>(
        &self,
        python: Python<'py>,
        table: &[u8],
        key: &[u8],
        is_after: bool,
    ) -> PyResult<Found<'py>> {
        let snapshot = self.snapshot()?;
        let table = snapshot.table(table).map_err(damaged)?;
        let mut seat = snapshot.seek(&table, key).map_err(damaged)?;
        if is_after && seat.is_exact {
            seat.next().map_err(damaged)?;
        }
        found(python, seat.row())
    }

    /// (key, value) of the last row of *table* before *key*; None stands for the end.
    fn row_before<'py>(
        &self,
        python: Python<'py>,
        table: &[u8],
        key: Option<&[u8]>,
    ) -> PyResult<Found<'py>> {
        let snapshot = self.snapshot()?;
        let table = snapshot.table(table).map_err(damaged)?;
        let seat = match key {
            Some(key) => snapshot.seek(&table, key),
            None => snapshot.end(&table),
        };
        found(python, seat.map_err(damaged)?.previous())
    }

    /// The message cache.
    fn cache(core: Py<Self>) -> Cache {
        Cache { core }
    }
}

/// The result of `take_sample`.
type Sample<'py> = (u64, Vec<(String, Bound<'py, PyBytes>)>);

/// What the lists of a wake-up are.
type Lists<'py> = (List<'py>, List<'py>, List<'py>, List<'py>);
type List<'py> = Option<Bound<'py, PyList>>;

impl Core {
    fn snapshot(&self) -> PyResult<Snapshot<'_>> {
        let error = || StoreError::new_err("the store is not being read.");
        self.server.store().and_then(Store::snapshot).ok_or_else(error)
    }
}
