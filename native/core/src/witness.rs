//! Who is told of the datagrams of a worker.

use std::os::fd::RawFd;
use std::time::Duration;

use crate::return_address::Sender;

/// What is told of the datagrams of a wake-up.
pub trait Witness {
    /// Say whether `answered` is to be called (a query log, dnstap).
    fn wants_answers(&self) -> bool;
    /// *query* was answered with *reply*.
    fn answered(&mut self, query: &[u8], reply: &[u8], sender: &Sender);
    /// *query* has to be answered by the definition; the reply needs *source* (level, type, data)
    /// as ancillary data to leave from the address that was asked.
    fn handed_up(&mut self, query: &[u8], sender: &Sender, source: Option<(i32, i32, &[u8])>);
    /// The reply to a *query* that came to *socket* earlier has left; its client has *waited*.
    fn answered_pending(
        &mut self,
        socket: RawFd,
        waited: Duration,
        query: &[u8],
        reply: &[u8],
        sender: &Sender,
    );
}
