//! One question that is being resolved, with the clients that wait for it.

use std::rc::Rc;
use std::time::Instant;

use crate::cached_reply::Key;
use crate::client::Client;
use crate::decision::Facts;
use crate::recursion::admission::Admitted;
use crate::resolver::fallback::Fallback;
use crate::resolver::iterator::resolution::Resolution;
use crate::resolver::iterator::resolution_state::{Purpose, ResolutionState};
use crate::resolver::iterator::resolver::Resolver;
use crate::resolver::policy::check::{Answered, Policy, PolicyRequest};
use crate::resolver::question::Question;
use crate::return_address::ReturnAddress;

/// The class of all questions that the core resolves.
pub const IN: u16 = 1;

/// The resolver and the policy of the views that share a partition of the message cache.
pub struct Scope {
    /// The resolver.
    pub resolver: Rc<Resolver>,
    /// The policy.
    pub policy: Rc<Policy>,
}

/// Everything that a reply depends on: the owned form of a key of the message cache.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct TaskKey {
    /// The question.
    pub question: Question,
    is_do: bool,
    is_cd: bool,
    scope: u16,
}

impl TaskKey {
    /// Return a copy of *key*.
    pub fn new(key: &Key<'_>) -> Self {
        let question = Question::new(key.qname, key.qtype);
        TaskKey { question, is_do: key.is_do, is_cd: key.is_cd, scope: key.scope }
    }

    /// Return the key in the message cache.
    pub fn message_key(&self) -> Key<'_> {
        let &TaskKey { ref question, is_do, is_cd, scope } = self;
        Key { qname: &question.qname, qtype: question.qtype, qclass: IN, is_do, is_cd, scope }
    }
}

/// The way of a reply to a waiting client.
#[derive(Clone, Copy)]
pub enum ReplyPath {
    /// The core sends the reply over UDP.
    Datagram(ReturnAddress),
    /// Python sends the reply on the connection that holds this ticket.
    Stream(u64),
}

/// A client that waits for a reply.
pub struct Waiter {
    /// Whether the query is left out of the statistics.
    pub is_uncounted: bool,
    /// The client.
    pub client: Client,
    /// The client's query.
    pub query: Vec<u8>,
    /// Where the reply goes.
    pub back: ReplyPath,
    /// The state of the client's cookie.
    pub facts: Facts,
    /// The slots of the limits in which the question is counted.
    pub admitted: Option<Admitted>,
    /// When the query arrived.
    pub since: Instant,
}

/// A question that is being resolved.
pub struct Task {
    /// The question and its flags.
    pub key: TaskKey,
    /// The resolver and the policy at the time of the first query.
    pub scope: Rc<Scope>,
    /// The resolution, within the policy check.
    pub resolution: Resolution<Answered>,
    /// The waiting clients; none for a prefetch.
    pub waiters: Vec<Waiter>,
}

impl Task {
    /// Return the task that resolves *key* for the netblock *client*, or prefetches it for nobody.
    pub fn new(key: TaskKey, scope: Rc<Scope>, client: Option<&[u8]>, now_s: f64) -> Self {
        let (resolver, policy) = (scope.resolver.clone(), scope.policy.clone());
        let netblock = client.unwrap_or_default();
        let purpose = client.map_or(Purpose::Prefetch, |_| Purpose::Client);
        let state = ResolutionState::new(resolver, now_s, netblock, key.is_cd, purpose);
        let request =
            PolicyRequest { question: key.question.clone(), is_do: key.is_do, is_cd: key.is_cd };
        let resolution = Resolution::new(state, async move |state| {
            if !ResolutionState::is_supported(&request.question) {
                return Err(Fallback::Question);
            }
            if purpose == Purpose::Prefetch {
                // Our zones come before special names. A client's query has been through them.
                state.require_external(&request.question.qname).await;
            }
            policy
                .check(&request, &state.now_s, async |question| state.resolve(question).await)
                .await
        });
        Task { key, scope, resolution, waiters: Vec::new() }
    }
}
