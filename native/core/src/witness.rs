//! Who is told of the datagrams of a worker.

use std::os::fd::RawFd;

use crate::client::Client;
use crate::query_lines::{Provenance, Source};
use crate::return_address::Sender;

/// Receives each query of a stream with its reply and the reply's source.
pub type OnAnswer<'a> = dyn FnMut(&[u8], &[u8], Source) + 'a;

/// What is told of the datagrams of a wake-up.
pub trait Witness {
    /// Say whether `answered` is to be called (a query log, dnstap).
    fn wants_answers(&self) -> bool;
    /// *query* was answered with *reply*.
    fn answered(&mut self, query: &[u8], reply: &[u8], sender: &Sender, source: Source);
    /// *query* has to be answered by the definition; the reply needs *source* (level, type, data)
    /// as ancillary data to leave from the address that was asked.
    fn handed_up(&mut self, query: &[u8], sender: &Sender, source: Option<(i32, i32, &[u8])>);
    /// The reply to a *query* that came to *socket* earlier has left.
    fn answered_pending(
        &mut self,
        socket: RawFd,
        provenance: Provenance<'_>,
        query: &[u8],
        reply: &[u8],
        sender: &Sender,
    );
    /// *reply* has to be sent on the connection that holds *ticket*.
    fn answered_ticket(
        &mut self,
        ticket: u64,
        provenance: Provenance<'_>,
        query: &[u8],
        reply: &[u8],
        client: &Client,
    );
}
