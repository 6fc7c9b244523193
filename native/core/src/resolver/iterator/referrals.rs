//! Follows referrals from the closest known zone to the zone that answers (RFC 1034 section 5.3.3).

use std::rc::Rc;

use crate::resolver::fallback::{Fallback, Result};
use crate::resolver::iterator::lookup_result::ServerAnswer;
use crate::resolver::iterator::progress::Descent;
use crate::resolver::iterator::qname_minimisation::next_name;
use crate::resolver::iterator::resolution_state::ResolutionState;
use crate::resolver::question::{parent, Claim, Credibility, Question, Security, NOERROR, ROOT};
use crate::resolver::upstreams::delegation::{Delegation, Glue};
use crate::resolver::upstreams::response_classifier::{Answer, AnswerKind, Classified, Referral};
use crate::rrtypes::{DS, NS, SOA};

impl ResolutionState {
    /// Follow referrals until a server answers *question*. *depth* counts the lookups of name
    /// server addresses that this question is nested in.
    pub(super) async fn follow_referrals(
        &self,
        question: &Question,
        depth: usize,
    ) -> Result<ServerAnswer> {
        let mut descent = self.begin_descent(question).await?;
        loop {
            if let Some(found) = self.descend(&mut descent, question, depth).await? {
                return Ok(found);
            }
        }
    }

    pub(super) async fn begin_descent(&self, question: &Question) -> Result<Descent> {
        // The DS is in the parent zone (RFC 4035 section 3.1.4.1).
        let start = if question.qtype == DS { parent(&question.qname) } else { &question.qname };
        let deepest = self.resolver.delegations.deepest(start, self.now());
        if deepest.as_ref().is_none_or(|known| *known.apex == *ROOT && !known.is_forwarder) {
            self.require_external(ROOT).await; // Python reads our copy of the root zone.
        }
        let delegation = match deepest {
            Some(delegation) => delegation,
            None => self.prime(self.resolver.delegations.table_for(question)).await?,
        };
        let minimises = self.resolver.settings.minimises_qname && question.qtype != DS;
        Ok(Descent { delegation, name_octets: 0, minimises, is_referred: false })
    }

    /// Ask the servers of one zone. Return their answer, or None after following their referral.
    pub(super) async fn descend(
        &self,
        descent: &mut Descent,
        question: &Question,
        depth: usize,
    ) -> Result<Option<ServerAnswer>> {
        let delegation = descent.delegation.clone();
        descent.name_octets = delegation.apex.len();
        loop {
            let asked = self.next_question(descent, question)?;
            descent.name_octets = asked.qname.len();
            let is_partial = asked.qname != question.qname;
            if is_partial
                && self.resolver.cache.borrow_mut().has_no_data(&asked.qname, NS, self.now())
            {
                continue;
            }
            let start = self.checkpoint();
            self.progress.borrow_mut().descents.push((question.clone(), descent.clone()));
            let classified = self.ask_zone(&delegation, &asked, depth, is_partial).await?;
            if question.qtype == DS && is_doubtful_ds(&classified, &delegation, &question.qname) {
                return Err(Fallback::Response);
            }
            let answer = match classified {
                Classified::Answer(answer) => answer,
                Classified::Referral(referral) => {
                    self.budget.referrals.charge(1)?;
                    descent.delegation = self.store_referral(question, &delegation, referral);
                    descent.is_referred = true;
                    self.finish_step(start);
                    return Ok(None);
                }
            };
            // There are no names below a top-level domain that does not exist (RFC 8020).
            let is_absent = answer.kind == AnswerKind::NxDomain && answer.aliases.is_empty();
            if !is_partial || is_absent && *delegation.apex == *ROOT {
                return Ok(Some(ServerAnswer { answer, delegation, asked }));
            }
            descent.minimises = shows_existence(&answer);
            if descent.minimises || is_absent {
                self.note_no_cut(&asked.qname, &answer);
            }
            self.finish_step(start);
        }
    }

    /// Cache what the *answer* for a minimised *name* shows: that it has no delegation (RFC 9156
    /// section 3). The entry is not validated, and its credibility is too low for any client.
    fn note_no_cut(&self, name: &[u8], answer: &Answer) {
        let first = answer.aliases.iter().chain(&answer.answer).next();
        let ttl_s = first.map_or(answer.negative_ttl_s, |owned| owned.ttl_s);
        let (security, credibility) = (Security::Indeterminate, Credibility::Additional);
        let mut cache = self.resolver.cache.borrow_mut();
        cache.put_negative(name, NS, &[], security, ttl_s, credibility, self.now());
    }

    /// Return *question*, or a minimised question below the name that *descent* has reached.
    fn next_question(&self, descent: &Descent, question: &Question) -> Result<Question> {
        let minimised = &mut self.progress.borrow_mut().minimised;
        let name = next_name(&question.qname, descent.name_octets, *minimised);
        if !descent.minimises || descent.delegation.is_forwarder || name == question.qname {
            return Ok(question.clone());
        }
        *minimised += 1;
        let qtype = self.resolver.settings.minimised_types.first();
        let asked = qtype.map(|&qtype| Question::new(name, qtype));
        asked.filter(Self::is_supported).ok_or(Fallback::Question)
    }

    /// Cache and return the delegation in *referral*. It expires no later than *above*, so that a
    /// removed domain can't live on through the names below it.
    fn store_referral(
        &self,
        question: &Question,
        above: &Delegation,
        referral: Referral,
    ) -> Rc<Delegation> {
        let (resolver, now_s, apex) = (&self.resolver, self.now(), referral.zone);
        let mut names = referral.name_servers.rdatas;
        names.truncate(self.budget.limits.name_servers_max);
        let mut glue = Glue::new();
        let mut ttl_s =
            f64::from(referral.name_servers.ttl_s.min(resolver.settings.cache.ttl_max_s));
        for owned in referral.glue {
            ttl_s = ttl_s.min(owned.ttl_s.into());
            let ips = self.usable_addresses(std::slice::from_ref(&owned));
            match glue.iter_mut().find(|(name, _)| *name == owned.owner) {
                Some((_, known)) => known.extend(ips),
                None if ips.is_empty() => (),
                None => glue.push((owned.owner, ips)),
            }
        }
        if *above.apex != *ROOT {
            ttl_s = ttl_s.min(above.expires_s - now_s).max(0.0);
        }
        let ds = (!referral.authority.is_empty()).then(|| {
            resolver.validator.iter().for_each(|validator| validator.forget_bogus(&apex, now_s));
            let (answer, authority) =
                referral.authority.into_iter().partition(|owned| owned.rrtype == DS);
            let (question, zone) = (Question::new(&apex, DS), Some(above.apex.to_vec()));
            let said_s = Some(now_s);
            Claim { question, rcode: NOERROR, answer, authority, zone, is_open: false, said_s }
        });
        let delegation = Rc::new(Delegation::new(apex, names, Vec::new(), now_s + ttl_s, ds, glue));
        resolver.delegations.table_for(question).put(delegation.clone());
        delegation
    }
}

/// Return whether the response to a DS query is a referral to the child zone, or may have come from
/// the child zone (RFC 4035 section 4.2).
fn is_doubtful_ds(classified: &Classified, delegation: &Delegation, qname: &[u8]) -> bool {
    match classified {
        Classified::Referral(referral) => referral.zone == qname,
        _ if delegation.is_forwarder || delegation.apex.len() >= parent(qname).len() => false,
        Classified::Answer(answer) => {
            let has_parent_soa =
                answer.authority.iter().any(|owned| owned.rrtype == SOA && owned.owner != qname);
            !answer.aliases.is_empty() || answer.kind == AnswerKind::NoData && !has_parent_soa
        }
    }
}

/// Return whether *answer* shows that the minimised name exists. An NXDOMAIN shows nothing: some
/// servers send it for empty non-terminals (RFC 9156 section 3).
fn shows_existence(answer: &Answer) -> bool {
    match answer.kind {
        AnswerKind::Positive | AnswerKind::Alias => true,
        AnswerKind::NoData => answer.aliases.is_empty(),
        AnswerKind::NxDomain => false,
    }
}
