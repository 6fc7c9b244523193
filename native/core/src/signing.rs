//! Usual changes of a zone that this cluster signs, signed without Python: a shortcut to
//! `dns_node.control.signing.zone_signing.sign_command`.
//!
//! A change is usual if it edits a few records, moves no zone cut, and there is nothing to say
//! about it.  The nodes that come of it equal those of the definition, octet for octet.
//! Throughout, None means that the change may not be usual: the definition gets it.

mod chain;
pub mod ecdsa;
mod nsec;
mod nsec3;
pub mod signer;
pub mod zone;

use crate::apply::command::Command;
use crate::apply::records::append_rrset;
pub use crate::apply::records::{Node, RRset};
use crate::apply::usual::require;
use crate::zone_file::encoding::{append_array, append_octets, append_text};
use crate::zone_file::sieve::Limits;
use signer::Signer;
use zone::{Name, Stored, Zone};

/// A change that removes so many records may have to be forced (`control.mass_removal`).
const RECORDS_MIN: usize = 100;
/// All other work waits while signatures are made or checked.
const SIGNATURES_MAX: usize = 128;

/// How a zone denies names.
#[derive(Clone, Copy)]
pub enum Denial {
    /// With NSEC records.
    Plain,
    /// With NSEC3 records.
    Hashed {
        /// Delegations without a DS record have none.
        has_opt_out: bool,
    },
}

/// What the keys of a zone determine.
pub struct Policy {
    /// The name of the zone.
    pub apex: Name,
    /// The RRsets at the apex that belong to the signer.
    pub own: Node,
    /// How it denies names.
    pub denial: Denial,
}

/// Return the encoded `PutSigned` for the record operations in the encoded *command*, which all
/// concern the zone in *stored*.  Its preconditions are not checked.
pub fn sign_usual(
    command: &[u8],
    policy: &Policy,
    stored: &mut dyn Stored,
    signer: &mut Signer<'_>,
    limits: Limits,
) -> Option<Vec<u8>> {
    let mut zone = Zone::open(stored, policy)?;
    zone.edit(&Command::parse(command)?, limits)?;
    let mut nodes = match policy.denial {
        Denial::Plain => nsec::link(&mut zone)?,
        Denial::Hashed { has_opt_out } => nsec3::link(&mut zone, has_opt_out)?,
    };
    let (mut rrsets, mut removed) = (0, 0);
    for (owner, node) in &nodes {
        rrsets += node.len();
        removed += count_removed(&zone.look(owner)?.before, node);
    }
    require(rrsets * signer.keys.len() <= SIGNATURES_MAX && removed < RECORDS_MIN)?;
    for (owner, node) in &mut nodes {
        let (is_hidden, is_cut) = (zone.is_hidden(owner)?, zone.is_cut(owner)?);
        if !is_hidden {
            signer.sign_node(&policy.apex, owner, node, &zone.look(owner)?.before, is_cut)?;
        }
    }
    Some(compose_operation(&policy.apex, &nodes))
}

fn count_removed(before: &Node, after: &Node) -> usize {
    let count = |old: &RRset| {
        let kept = after.get(&old.rrtype).map_or(&[][..], |new| &new.rdatas);
        old.rdatas.iter().filter(|rdata| kept.binary_search(rdata).is_err()).count()
    };
    before.values().map(count).sum()
}

fn compose_operation(apex: &[u8], nodes: &[(Name, Node)]) -> Vec<u8> {
    let mut out = Vec::with_capacity(4096);
    append_array(3, &mut out);
    append_text(b"signed", &mut out);
    append_octets(apex, &mut out);
    append_array(nodes.len(), &mut out);
    for (owner, node) in nodes {
        append_array(2, &mut out);
        append_octets(owner, &mut out);
        append_array(node.len(), &mut out);
        node.values().for_each(|rrset| append_rrset(Some(rrset), &mut out));
    }
    out
}
