//! The input and output types of a policy check (`dns_node.resolver.policy.decision`).

use crate::resolver::policy::rpz_rules::ActionKind;
use crate::resolver::question::{Name, Outcome, Question};

/// The policy zone and the action of a rule that matched.
pub type Match = (Name, ActionKind);

/// The input of a policy check.
#[derive(Clone, Debug)]
pub struct PolicyRequest {
    /// The question, which must not be for the type ANY.
    pub question: Question,
    /// The query's DO flag.
    pub is_do: bool,
    /// The query's CD flag.
    pub is_cd: bool,
}

/// The decision to answer the client.
#[derive(Clone, Debug)]
pub struct Answered {
    /// The answer.
    pub outcome: Outcome,
    /// The number that `PolicyCounts` has for the rules that matched; 0 for none.
    pub tag: u32,
    /// Whether a rule applied, even if it only let the answer pass.
    pub has_rule: bool,
    /// Whether that rule replaced the answer.
    pub is_rewritten: bool,
    /// Whether the reply may go into the message cache.
    pub may_cache: bool,
}

impl Answered {
    /// Return the decision for an *outcome* to which no rule applies.
    pub fn new(outcome: Outcome) -> Self {
        Answered { outcome, tag: 0, has_rule: false, is_rewritten: false, may_cache: true }
    }
}
