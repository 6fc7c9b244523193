//! What becomes of a request.

use crate::rate::Kind;

/// Facts about a reply that its octets do not show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Facts {
    /// The kind as which rate limits count it.
    pub kind: Kind,
    /// There is a COOKIE option in it.
    pub has_cookie: bool,
    /// The COOKIE of the query was good: the client receives what is sent to its address.
    pub has_good_cookie: bool,
}

/// An error to a client without cookies.
pub const ERROR: Facts = Facts { kind: Kind::Error, has_cookie: false, has_good_cookie: false };

/// The ways to answer a request (`dns_node.dns.answer.respond.Decision`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The reply is this many octets of the output.
    Reply(usize),
    /// Nothing is sent: the octets are no request, or nobody could get the reply.
    Drop,
    /// The Python definition answers.
    Punt,
    /// The reply is sent later (`resolver`), or Python is handed the query then.
    Wait,
}
