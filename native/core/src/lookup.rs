//! The sections that answer a question from the zones of a view (`dns_node.dns.answer.lookup`).

use crate::additional::{put_additional, put_glue};
use crate::closest_zone::closest_zone_for;
use crate::data_file::Damage;
use crate::denial::Prover;
use crate::domain_sets::RoutedDomains;
use crate::find::{find, Found};
use crate::name::{Owner, KEY_ROOM};
use crate::overlay::Overlay;
use crate::pool_answer::{choose, draw_view_member, Asker};
use crate::rows::{Node, RRset};
use crate::rrtypes::{target_at, A, AAAA, ANY, CNAME, DS, NS, SOA};
use crate::sections::{Data, Entry, Place, Sections, ANSWER, AUTHORITY};
use crate::snapshot::Zone;

/// CNAMEs of one answer, synthesised ones included; the client asks on from the last.
const ALIASES_MAX: usize = 8;

const NXDOMAIN: u16 = 3;
/// None of our zones encloses the name.
pub const REFUSED: u16 = 5;
const YXDOMAIN: u16 = 6;

/// Room for the owners of one lookup.
#[derive(Default)]
pub struct Owners {
    name: Box<Owner>,
    target: Box<Owner>,
}

impl Owners {
    /// Room for an owner that is looked for by itself.
    pub fn name(&mut self) -> &mut Owner {
        &mut self.name
    }
}

/// What is to be put into sections beside what answers.
#[derive(Clone, Copy)]
pub struct Wishes<'r> {
    /// Proofs.
    pub is_do: bool,
    /// No referral: the name that is left to be resolved instead.
    pub leads_onward: bool,
    /// The suffixes that others answer for, sorted; none unless it leads onward.
    pub routes: RoutedDomains<'r>,
    /// What pools choose by.
    pub asker: &'r Asker<'r>,
}

/// Put into *sections* what answers *qname*, which is there already, and *qtype*.
pub fn look_up<'a>(
    view: &Overlay<'_, 'a>,
    qname: Place,
    qtype: u16,
    wishes: Wishes<'_>,
    owners: &mut Owners,
    sections: &mut Sections<'a, '_>,
) -> Result<(), Damage> {
    let mut visited = [qname; ALIASES_MAX + 2];
    let mut count = 1;
    let mut name = qname;
    loop {
        if !owners.name.set(sections.names.get(name)) {
            return Err(Damage("a name in an rdata"));
        }
        let Wishes { is_do, leads_onward, routes, asker } = wishes;
        let zone = closest_zone_for(view, &mut owners.name, qtype, routes, leads_onward)?;
        let Some(zone) = zone else {
            if leads_onward {
                sections.onward = Some(name);
            }
            if count == 1 {
                (sections.rcode, sections.is_authoritative) = (REFUSED, false);
            }
            return Ok(());
        };
        sections.depends_on_view |= zone.header.has_views;
        let mut step = Step { view, zone, is_do, leads_onward, routes, asker, owners, sections };
        let Some(target) = step.take(name, qtype)? else { return Ok(()) };
        // A loop ends with the first name that comes again.
        let octets = sections.names.get(target);
        if visited[..count].iter().any(|seen| sections.names.get(*seen) == octets) {
            return Ok(());
        }
        visited[count] = target;
        count += 1;
        name = target;
    }
}

/// One name of the aliases that are followed, within one zone.
struct Step<'x, 'a, 's> {
    view: &'x Overlay<'x, 'a>,
    zone: Zone,
    is_do: bool,
    leads_onward: bool,
    routes: RoutedDomains<'x>,
    asker: &'x Asker<'x>,
    owners: &'x mut Owners,
    sections: &'x mut Sections<'a, 's>,
}

impl<'a> Step<'_, 'a, '_> {
    /// Put what the zone holds for *name* into the sections; return the name to go on with.
    fn take(&mut self, name: Place, qtype: u16) -> Result<Option<Place>, Damage> {
        let found = find(self.view, &self.zone, &mut self.owners.name, qtype)?;
        if self.sections.subject.is_none() {
            self.sections.subject = Some(match found {
                // Only these can be had by this very name alone.
                Found::Match(_, None) | Found::Alias(_, None) | Found::NoData(_, None) => name,
                _ => self.name_at(self.zone.depth),
            });
        }
        match found {
            Found::Match(mut rrset, wildcard) => {
                if let (Some(pools_id), A | AAAA) = (self.zone.header.pools_id, rrset.rrtype) {
                    rrset = self.choose(pools_id.get(), rrset, wildcard)?;
                }
                self.put_answer(name, rrset, wildcard)?;
                if target_at(rrset.rrtype).is_some() {
                    let Owners { name, target } = &mut *self.owners;
                    let owner = name.name();
                    put_additional(self.view, owner, &rrset, self.routes, target, self.sections)?;
                }
            }
            Found::Alias(rrset, wildcard) => {
                if self.sections.aliases < ALIASES_MAX {
                    self.sections.aliases += 1;
                    self.put_answer(name, rrset, wildcard)?;
                    return Ok(Some(self.sections.names.put(rrset.first()?)));
                }
            }
            Found::DName(depth, rrset) => return self.follow_dname(name, qtype, depth, rrset),
            Found::Referral(..) if self.leads_onward => self.sections.onward = Some(name),
            Found::Referral(cut, node) => self.refer(cut, node)?,
            Found::NoData(node, wildcard) => self.deny_type(node, wildcard)?,
            Found::NxDomain(closest) => self.deny_name(qtype, closest)?,
        }
        Ok(None)
    }

    /// Return the addresses among *found* that the client gets, if they are those of a pool.
    #[inline(never)]
    fn choose(
        &mut self,
        pools_id: u32,
        found: RRset<'a>,
        wildcard: Option<usize>,
    ) -> Result<RRset<'a>, Damage> {
        let (owner, mut room) = (&mut self.owners.name, [0; KEY_ROOM]);
        let key = match wildcard {
            Some(closest) => owner.wildcard_key(pools_id, closest, &mut room),
            None => owner.name_key(pools_id, owner.depth()),
        };
        let row = self.view.row_under(pools_id, key)?;
        if found.rdatas > 1 && !self.asker.view_name.is_empty() {
            // The pool itself is stored under the id before that of its published row.
            if let Some(pool) = self.view.row_under(pools_id - 1, key)? {
                if let Some(member) = draw_view_member(pool, row, found, self.asker)? {
                    self.sections.depends_on_view = true;
                    return Ok(member);
                }
            }
        }
        match row {
            Some(row) => choose(row, found, self.asker, self.sections),
            None => Ok(found),
        }
    }

    /// Keep the name at *depth* of the owner that is sought.
    fn name_at(&mut self, depth: usize) -> Place {
        let name = self.owners.name.name_at(depth);
        if self.sections.is_empty(ANSWER) {
            return self.sections.names.end_of_question(name.len());
        }
        self.sections.names.put(name)
    }

    fn put_answer(
        &mut self,
        name: Place,
        rrset: RRset<'a>,
        wildcard: Option<usize>,
    ) -> Result<(), Damage> {
        self.sections.put(ANSWER, name, rrset, true);
        match wildcard {
            Some(closest) if self.is_do => {
                Prover::new(self.view, &self.zone, &mut self.owners.name)?
                    .permit_wildcard(self.sections, closest)
            }
            _ => Ok(()),
        }
    }

    fn follow_dname(
        &mut self,
        name: Place,
        qtype: u16,
        depth: usize,
        rrset: RRset<'a>,
    ) -> Result<Option<Place>, Damage> {
        if self.sections.aliases >= ALIASES_MAX {
            return Ok(None);
        }
        self.sections.aliases += 1;
        let owner = self.name_at(depth);
        self.sections.put(ANSWER, owner, rrset, true);
        let target = rrset.first()?;
        let own = self.owners.name.name();
        let prefix = &own[..own.len() - owner.size()];
        if prefix.len() + target.len() > 255 {
            self.sections.rcode = YXDOMAIN; // RFC 6672 section 2.2
            return Ok(None);
        }
        let mut synthesize = |target: &[u8]| {
            let place = self.sections.names.put_with(|octets| {
                octets.extend_from_slice(prefix);
                octets.extend_from_slice(target);
                Some(prefix.len() + target.len())
            });
            place.ok_or(Damage("a name in an rdata"))
        };
        let synthesized = synthesize(target)?;
        let spelled = rrset.spelled().next().transpose()?.filter(|name| name.len() == target.len());
        let spelled = spelled.map_or(Ok(synthesized), synthesize)?;
        // The CNAME has the DNAME's TTL and no signature (RFC 6672 sections 3.1 and 5.3.1).
        self.sections.put_entry(Entry {
            section: ANSWER,
            owner: name,
            rrtype: CNAME,
            ttl_s: rrset.ttl_s,
            is_required: true,
            data: Data::Alias(spelled),
        });
        Ok((qtype != CNAME && qtype != ANY).then_some(synthesized))
    }

    fn refer(&mut self, cut: usize, node: Node<'a>) -> Result<(), Damage> {
        if self.sections.is_empty(ANSWER) {
            self.sections.is_authoritative = false;
        }
        let place = self.name_at(cut);
        let servers = node.get(NS)?.ok_or(Damage("a zone cut"))?;
        // The NS RRset of a cut is the child's: the parent never signs it (RFC 4035 section 2.2).
        self.sections.put(AUTHORITY, place, RRset { signatures: 0, ..servers }, true);
        if self.is_do {
            if let Some(rrset) = node.get(DS)? {
                // Only a signed zone sends it (RFC 4035 section 3.1.4).
                if rrset.signatures > 0 {
                    self.sections.put(AUTHORITY, place, rrset, true);
                }
            } else {
                let owner = &mut self.owners.name;
                let mut prover = Prover::new(self.view, &self.zone, owner)?;
                prover.deny_types(self.sections, cut, Some(node))?;
            }
        }
        let Owners { name, target } = &mut *self.owners;
        put_glue(self.view, &self.zone, name.name_at(cut), &node, target, self.sections)
    }

    fn deny_type(&mut self, node: Option<Node<'a>>, wildcard: Option<usize>) -> Result<(), Damage> {
        self.put_soa()?;
        if !self.is_do {
            return Ok(());
        }
        let depth = self.owners.name.depth();
        let mut prover = Prover::new(self.view, &self.zone, &mut self.owners.name)?;
        match wildcard {
            None => prover.deny_types(self.sections, depth, node),
            Some(closest) => prover.deny_wildcard_types(self.sections, closest, node),
        }
    }

    fn deny_name(&mut self, qtype: u16, closest: usize) -> Result<(), Damage> {
        self.put_soa()?;
        let owner = &mut self.owners.name;
        let depth = owner.depth();
        if qtype == DS && self.view.is_apex(owner, depth)? {
            // The name exists: it is one of our zones to which this one does not delegate.
            return Ok(());
        }
        self.sections.rcode = NXDOMAIN;
        if self.is_do {
            Prover::new(self.view, &self.zone, owner)?.deny_name(self.sections, closest)?;
        }
        Ok(())
    }

    fn put_soa(&mut self) -> Result<(), Damage> {
        let header = self.zone.header;
        let node = self.view.apex(&self.zone, &mut self.owners.name)?;
        let Some(node) = node else { return Ok(()) };
        if let Some(rrset) = node.get(SOA)? {
            let apex = self.name_at(self.zone.depth);
            // How long the absence may be remembered (RFC 2308 section 3).
            let ttl_s = header.negative_ttl_s;
            self.sections.put(AUTHORITY, apex, RRset { ttl_s, ..rrset }, true);
        }
        Ok(())
    }
}
