//! Sends a question to a server and checks its reply. Retries after failures are left to Python.

use std::rc::Rc;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::exchange::{note_reply, Reply};
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{Question, NOERROR, NXDOMAIN, ROOT};
use crate::resolver::upstreams::datagrams::Ask;
use crate::resolver::upstreams::message::{compose_query, parse_response, QueryOptions, Response};
use crate::resolver::upstreams::name_servers::{
    NameServer, ADDRESS_QUERIES, CASE, COOKIE, EDNS, MINIMISED_NAMES,
};
use crate::transport::Transport;

/// Largest reply accepted over UDP.
const DATAGRAM_OCTETS_MAX: usize = 4096;
/// The additional timeout for the handshakes of TCP and TLS.
const STREAM_TIMEOUT_S: f64 = 2.0;
const CLIENT_COOKIE_OCTETS: usize = 8;

/// The parameters of a query that depend on the zone rather than on the server.
#[derive(Clone, Copy)]
pub(super) struct Attempt<'a> {
    /// The group in which timeouts are counted.
    pub kind: u8,
    pub transport: Transport,
    pub is_forwarder: bool,
    /// Whether there is no other server to ask.
    pub is_alone: bool,
    /// The lower bound for the timeout.
    pub timeout_min_s: f64,
    /// The key under which the capabilities of a server are tested; None for no test.
    pub scope: Option<&'a [u8]>,
}

impl Attempt<'_> {
    fn scope_for(&self, transport: Transport) -> Option<&[u8]> {
        self.scope.filter(|_| transport == Transport::Udp)
    }
}

impl ResolutionState {
    /// Ask all *servers* about *question*; return the first to reply, with its response.
    pub(super) async fn ask_servers(
        &self,
        servers: Vec<Rc<NameServer>>,
        question: &Question,
        attempt: &Attempt<'_>,
    ) -> Result<(Rc<NameServer>, Response)> {
        if servers.is_empty() {
            return Err(Fallback::Server);
        }
        let send = |server| self.send(self.make_ask(server, question, attempt, 0));
        let asks = servers.into_iter().map(send).collect::<Result<Vec<_>>>()?;
        let (ask, reply) = self.first_reply(&asks).await.ok_or(Fallback::Fault)?;
        self.accept(&ask, &reply, attempt).await
    }

    /// Fall back if only Python may send the first query of a step to *server*.
    pub(super) fn check_first(&self, server: &NameServer, attempt: &Attempt) -> Result<()> {
        if self.now() >= self.deadline_s() {
            return Err(Fallback::Timeout);
        }
        let is_tested = attempt.scope_for(self.transport_for(server, attempt)).is_some();
        if is_tested && server.capabilities.is_silent_trial_due(server.timeouts.get(), self.now()) {
            return Err(Fallback::Server);
        }
        Ok(())
    }

    /// Check the *reply* to *ask*; return its server and the response.
    pub(super) async fn accept(
        &self,
        ask: &Ask,
        reply: &Reply,
        attempt: &Attempt<'_>,
    ) -> Result<(Rc<NameServer>, Response)> {
        ask.server.read_shared();
        let response = self.parse_reply(ask, reply)?;
        let is_doubtful = self.check_capabilities(ask, &response, attempt);
        ask.server.write_shared();
        if is_doubtful? {
            self.confirm_denial(ask, &response, attempt).await?;
        }
        Ok((ask.server.clone(), response))
    }

    /// Repeat the query *first* in lower case, and fall back unless it gets the same *denial*.
    async fn confirm_denial(
        &self,
        first: &Ask,
        denial: &Response,
        attempt: &Attempt<'_>,
    ) -> Result<()> {
        let ask = self.send(self.make_ask(first.server.clone(), &first.question, attempt, CASE))?;
        let (ask, reply) = self.first_reply(&[ask]).await.ok_or(Fallback::Fault)?;
        let response = self.parse_reply(&ask, &reply)?;
        if response.rcode != denial.rcode || response.has_records() {
            return Err(Fallback::Response);
        }
        ask.server.capabilities.note_failed_trial(attempt.scope.unwrap_or_default(), self.now());
        ask.server.write_shared();
        Ok(())
    }

    fn transport_for(&self, server: &NameServer, attempt: &Attempt) -> Transport {
        match server.transport_for(attempt.transport) {
            Transport::Udp if server.is_over_tcp(self.now()) => Transport::Tcp,
            transport => transport,
        }
    }

    /// Return the query to *server*, *without* some optional features.
    pub(super) fn make_ask(
        &self,
        server: Rc<NameServer>,
        question: &Question,
        attempt: &Attempt,
        without: u8,
    ) -> Ask {
        let (resolver, sent_s, capabilities) = (&self.resolver, self.now(), &server.capabilities);
        let transport = self.transport_for(&server, attempt);
        let scope = attempt.scope_for(transport);
        let features = self.features_for(&server, transport) & !without;
        let mut qname = question.qname.clone();
        if features & CASE != 0 {
            let is_untested = scope.is_some_and(|scope| !capabilities.is_settled(scope, sent_s));
            self.mix_case(&mut qname, is_untested);
        }
        let options = QueryOptions {
            is_rd: attempt.is_forwarder,
            // Upstreams must not withhold data that they consider bogus (RFC 6840 section 5.9).
            is_cd: attempt.is_forwarder && (self.is_cd || self.validates()),
            has_edns: features & EDNS != 0,
            is_padded: transport.is_padded(),
            cookie: &if features & COOKIE != 0 { self.cookie_for(&server) } else { Vec::new() },
        };
        let query = compose_query(&qname, question.qtype, resolver.rng.bits() as u16, &options);
        let handshake_s = if transport == Transport::Udp { 0.0 } else { STREAM_TIMEOUT_S };
        let round_trips = if transport == Transport::Udp { 1.0 } else { 2.0 };
        let strategy_s = resolver.strategy_s + round_trips * server.line.delay_s.get();
        let left_s = self.began_s + strategy_s.min(self.budget.limits.time_max_s) - sent_s;
        let timeout_s = server.timeout_s(0, attempt.is_alone) + handshake_s;
        Ask {
            number: self.next_number(),
            server,
            transport,
            question: question.clone(),
            query,
            features,
            kind: attempt.kind,
            is_extra: false,
            is_repeat: false,
            generation: self.generation,
            client: self.client.clone(),
            sent_s,
            timeout_s: timeout_s.max(attempt.timeout_min_s).min(left_s),
        }
    }

    /// Return the optional features to use in a query to *server*.
    fn features_for(&self, server: &NameServer, transport: Transport) -> u8 {
        let (settings, without) =
            (&self.resolver.settings, server.capabilities.without(self.now()));
        let mut features = EDNS;
        if settings.mixes_case && transport == Transport::Udp {
            features |= CASE;
        }
        let is_clear_text = matches!(transport, Transport::Udp | Transport::Tcp);
        if settings.has_cookies && is_clear_text && without & EDNS == 0 {
            features |= COOKIE;
        }
        features & !without
    }

    /// Capitalize random letters of *name*. *forces_upper_case* includes the first letter, so that
    /// the reply shows how the server handles capitals.
    fn mix_case(&self, name: &mut [u8], forces_upper_case: bool) {
        let mut bits = u64::from(forces_upper_case);
        for (at, letter) in name.iter_mut().filter(|octet| octet.is_ascii_lowercase()).enumerate() {
            if at % 64 == 0 {
                bits |= self.resolver.rng.bits();
            }
            *letter ^= (bits as u8 & 1) << 5;
            bits >>= 1;
        }
    }

    fn cookie_for(&self, server: &NameServer) -> Vec<u8> {
        let mut client_cookie = server.client_cookie.borrow_mut();
        if client_cookie.is_empty() {
            client_cookie.extend(self.resolver.rng.bits().to_be_bytes());
        }
        [&client_cookie[..], &server.server_cookie.borrow()].concat()
    }

    fn parse_reply(&self, ask: &Ask, reply: &Reply) -> Result<Response> {
        let is_udp = ask.transport == Transport::Udp;
        if is_udp && reply.octets.len() > DATAGRAM_OCTETS_MAX {
            return Err(Fallback::Response);
        }
        let response = parse_response(&reply.octets, &ask.question)?;
        if !matches!(response.rcode, NOERROR | NXDOMAIN) {
            return Err(Fallback::Server);
        }
        check_cookie(ask, &response)?;
        self.budget.octets.charge(reply.octets.len())?;
        note_reply(ask, reply, self.now());
        reply.is_counted.set(true);
        Ok(response)
    }

    /// Record what *response* shows about the server. Return whether a public server may have denied
    /// the name only because of its letter case, and fall back if a private one may have
    /// (`dns_node.resolver.iterator.trials`).
    fn check_capabilities(
        &self,
        ask: &Ask,
        response: &Response,
        attempt: &Attempt,
    ) -> Result<bool> {
        let (capabilities, now_s) = (&ask.server.capabilities, self.now());
        capabilities.is_heard.set(true);
        if ask.features & EDNS != 0 && response.has_edns {
            capabilities.has_edns.set(true);
        }
        let Some(scope) = attempt.scope_for(ask.transport) else { return Ok(false) };
        if response.has_records() {
            capabilities.settle(scope, now_s);
            return Ok(false);
        }
        if ask.features & capabilities.without(now_s) != 0 {
            return Err(Fallback::Response);
        }
        if ask.features & CASE == 0 {
            return Ok(false);
        }
        let is_settled = capabilities.is_settled(scope, now_s);
        if ask.server.is_private() {
            let is_doubtful = !is_settled || scope == ROOT && !response.has_soa();
            return (!is_doubtful).then_some(false).ok_or(Fallback::Response);
        }
        if is_settled
            || attempt.is_forwarder
            || attempt.kind == MINIMISED_NAMES
            || response.is_signed()
        {
            return Ok(false);
        }
        if response.rcode == NXDOMAIN {
            return Ok(true);
        }
        // A referral to the root gets another test.
        let is_referral = !response.has_soa() && !response.name_servers_of(ROOT).is_empty();
        Ok(attempt.kind == ADDRESS_QUERIES && !is_referral)
    }
}

/// Store the server's cookie. Fall back if it is wrong, or missing although the server has sent one
/// before (RFC 7873 section 5.3).
fn check_cookie(ask: &Ask, response: &Response) -> Result<()> {
    let (server, has_cookie) = (&ask.server, (16..=40).contains(&response.cookie.len()));
    if ask.features & COOKIE == 0 || !has_cookie && server.server_cookie.borrow().is_empty() {
        return Ok(());
    }
    if !has_cookie || response.cookie[..CLIENT_COOKIE_OCTETS] != **server.client_cookie.borrow() {
        return Err(Fallback::Response);
    }
    response.cookie[CLIENT_COOKIE_OCTETS..].clone_into(&mut server.server_cookie.borrow_mut());
    Ok(())
}
