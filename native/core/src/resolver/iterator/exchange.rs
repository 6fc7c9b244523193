//! One query of a resolution, and what becomes of its reply.

use std::cell::Cell;
use std::rc::Rc;

use crate::resolver::upstreams::datagrams::Ask;
use crate::transport::Transport;

/// The reply to a query.
pub struct Reply {
    /// The message.
    pub octets: Vec<u8>,
    /// The round-trip time.
    pub rtt_s: f64,
    /// Whether the reply has passed the cookie check, and is in the budget and server statistics.
    pub is_counted: Cell<bool>,
}

/// The use of a reply (`dns_node.resolver.iterator.background_queries`).
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The current step waits for it, or has used it.
    Awaited,
    /// A later step will use it.
    Early,
    /// It only serves to measure the server.
    Measuring,
}

/// A query and its reply. After a fallback, Python replays it instead of asking again.
pub struct Exchange {
    /// The query.
    pub ask: Rc<Ask>,
    /// The reply; None if the query is outstanding or cancelled, or its step is finished.
    pub reply: Option<Rc<Reply>>,
    /// Whether the reply may still arrive.
    pub is_outstanding: bool,
    /// The use of the reply.
    pub role: Role,
    /// The time at which another server is asked too; infinite for never.
    pub hedge_s: f64,
}

impl Exchange {
    /// Count *ask* as sent, and wait for its reply.
    pub(super) fn new(ask: Rc<Ask>) -> Self {
        ask.server.asked.set(ask.server.asked.get() + 1);
        ask.server.in_flight.set(ask.server.in_flight.get() + 1);
        Exchange {
            ask,
            reply: None,
            is_outstanding: true,
            role: Role::Awaited,
            hedge_s: f64::INFINITY,
        }
    }

    /// Return the time at which the query times out.
    pub fn until_s(&self) -> f64 {
        self.ask.sent_s + self.ask.timeout_s
    }

    /// Whether the query is outstanding, or has a reply that is still of use.
    pub fn is_live(&self) -> bool {
        self.is_outstanding || self.reply.is_some()
    }

    /// Stop waiting for the reply; return whether it was outstanding.
    pub(super) fn close(&mut self) -> bool {
        let in_flight = &self.ask.server.in_flight;
        in_flight.set(in_flight.get() - i64::from(self.is_outstanding));
        std::mem::take(&mut self.is_outstanding)
    }

    /// Use the reply, now or when it arrives, only to measure the server.
    pub(super) fn measure(&mut self, now_s: f64) {
        self.role = Role::Measuring;
        if let Some(reply) = self.reply.take() {
            self.ask.server.read_shared();
            self.ask.server.demote(); // Another server was quicker, so a slow reply counts in full.
            note_reply(&self.ask, &reply, now_s);
            self.ask.server.write_shared();
        }
    }

    /// End a query that no step waits for. *is_fault*: the failure counts against the server.
    pub(super) fn fail(&mut self, is_fault: bool, now_s: f64) {
        let is_counted = self.close() && is_fault;
        let Ask { server, sent_s, kind, .. } = &*self.ask;
        server.read_shared();
        // A server that has replied in the meantime has merely lost a packet.
        if is_counted && server.replied_s.get() <= *sent_s {
            server.note_failure(now_s, *sent_s, *kind);
            server.write_shared();
        }
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        self.close();
    }
}

/// Add the *reply* to *ask* to the statistics of its server.
pub(super) fn note_reply(ask: &Ask, reply: &Reply, now_s: f64) {
    let is_udp = ask.transport == Transport::Udp;
    ask.server.note_reply(if is_udp { reply.rtt_s } else { reply.rtt_s / 2.0 }, ask.kind);
    ask.server.replied_s.set(now_s);
}
