//! Asks for the records that validation will need, while the question itself is still outstanding
//! (`dns_node.resolver.iterator.ask_zone`).

use crate::resolver::fallback::Result;
use crate::resolver::iterator::ask_server::Attempt;
use crate::resolver::iterator::exchange::Role;
use crate::resolver::iterator::hedging::Race;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{ancestors, parent, Question, Security, ROOT};
use crate::resolver::upstreams::delegation::Delegation;
use crate::resolver::upstreams::name_servers::query_kind;
use crate::resolver::validator::validation::Validator;
use crate::rrtypes::{DNSKEY, DS};

impl ResolutionState {
    /// Send an early query to the first server of *race*, if validation is going to need one.
    pub(super) fn ask_for_keys(&self, delegation: &Delegation, race: &Race) -> Result<()> {
        let first = &race.sent[0].server;
        let may_ask = self.validates()
            && self.in_progress.borrow().is_empty()
            && first.timeouts.get() == 0
            && !matches!(race.question.qtype, DS | DNSKEY)
            && self.has_spare_queries();
        let Some(validator) = self.resolver.validator.as_ref().filter(|_| may_ask) else {
            return Ok(());
        };
        let needed =
            needed(validator, delegation, &race.question.qname, self.now()).filter(|each| {
                self.early_query(each).is_none()
                    && validator.is_validated_from(&each.qname, &self.sought.borrow(), self.now())
            });
        let Some(question) = &needed else { return Ok(()) };
        let kind = query_kind(question.qtype, false);
        let attempt = Attempt { kind, is_alone: race.servers.len() == 1, ..race.attempt };
        Race { question, attempt, sent: Vec::new(), ..*race }.begin_early(first)
    }

    /// Let no step take over the early queries any more.
    pub(super) fn drop_early_queries(&self) {
        for exchange in
            self.exchanges.borrow_mut().iter_mut().filter(|each| each.role == Role::Early)
        {
            exchange.role = Role::Measuring;
            exchange.reply = None;
        }
    }
}

/// Return the question for the keys of a signed zone, or for a forwarder the question for the DS of
/// the second-level domain, unless the status of that zone is known.
fn needed(
    validator: &Validator,
    delegation: &Delegation,
    qname: &[u8],
    now_s: f64,
) -> Option<Question> {
    let security = |zone| validator.zone_statuses().find(zone, now_s).map(|status| status.security);
    let apex = &delegation.apex[..];
    if !delegation.is_forwarder {
        let is_signed = apex == ROOT || delegation.is_signed();
        return (is_signed && security(apex).is_none()).then(|| Question::new(apex, DNSKEY));
    }
    let domain = ancestors(qname).nth(ancestors(qname).count().checked_sub(3)?)?;
    let is_needed = apex == ROOT
        && security(domain).is_none()
        && security(parent(domain)) == Some(Security::Secure);
    is_needed.then(|| Question::new(domain, DS))
}
