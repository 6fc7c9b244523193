//! Reads, answers and writes on a client's TCP connection (`dns_node.transports.tcp_fast_path`).
//!
//! No state is kept between calls: Python owns the connection, and gets whatever is left over.
#![allow(unsafe_code)]

use std::os::fd::RawFd;

use crate::client::Client;
use crate::clock::Now;
use crate::serve::{Server, StreamEnd, StreamLimits, Streamed};
use crate::witness::OnAnswer;

/// A connection that is readable, and has no buffered octets in either direction.
pub struct Connection {
    /// The descriptor of its socket.
    pub socket: RawFd,
    /// The sender of its queries.
    pub client: Client,
}

/// The result of one read from a connection.
pub struct Progress<'a> {
    /// The number of queries that were answered, and the reason for stopping.
    pub streamed: Streamed,
    /// The octets that were read, but not answered.
    pub unanswered: &'a [u8],
    /// The octets of replies that the kernel has not accepted.
    pub unsent: &'a [u8],
}

impl Progress<'_> {
    /// Return whether all that was read has been answered, and all replies have been sent.
    pub fn is_complete(&self) -> bool {
        self.streamed.end == StreamEnd::Empty
            && self.streamed.tickets.is_empty()
            && self.unanswered.is_empty()
            && self.unsent.is_empty()
    }
}

impl Connection {
    /// Read once into *buffer*, answer as `Server::serve_stream` does, and send the replies.
    /// Return None if nothing was read, as at the end of the connection or after an error.
    pub fn serve<'a>(
        &self,
        server: &'a mut Server,
        buffer: &'a mut [u8],
        now: Now,
        limits: StreamLimits,
        answered: &mut OnAnswer<'_>,
    ) -> Option<Progress<'a>> {
        let octets = self.receive(buffer)?;
        let streamed = server.serve_stream(octets, &self.client, now, limits, answered);
        let replies = server.stream(streamed.replies_octets);
        let unsent = &replies[self.send(replies)..];
        Some(Progress { unanswered: &octets[streamed.consumed..], streamed, unsent })
    }

    fn receive<'a>(&self, buffer: &'a mut [u8]) -> Option<&'a [u8]> {
        // SAFETY: the kernel writes at most `buffer.len()` octets, and only during the call.
        let size = unsafe {
            libc::recv(self.socket, buffer.as_mut_ptr().cast(), buffer.len(), libc::MSG_DONTWAIT)
        };
        (size > 0).then(|| &buffer[..size.unsigned_abs()])
    }

    /// Return the number of *octets* that the kernel has accepted; 0 after an error.
    fn send(&self, octets: &[u8]) -> usize {
        if octets.is_empty() {
            return 0;
        }
        let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
        // SAFETY: the kernel reads at most `octets.len()` octets, and only during the call.
        let size = unsafe { libc::send(self.socket, octets.as_ptr().cast(), octets.len(), flags) };
        usize::try_from(size).unwrap_or(0)
    }
}
