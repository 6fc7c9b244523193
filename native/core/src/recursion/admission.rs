//! Whose questions are asked when there are many (`dns_node.resolver.pipeline.admission`): Python and
//! the core count in the same places, one after the other.

use std::hash::Hasher;
use std::net::IpAddr;

use siphasher::sip::SipHasher24;

use crate::config::QuestionLimitsSection;
use crate::rate::{debit, hash_account, is_empty, Kind, Netblock};
use crate::shared_block::{Notice, SharedBlock, Table, QUESTION_SLOTS};

const IPV4_PREFIX: u32 = 32;
/// An IPv6 client may have any address of its network.
const IPV6_PREFIX: u32 = 64;

/// The limit that a question is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excess {
    /// The worker.
    Worker,
    /// The client.
    Client,
    /// The name.
    Name,
    /// The client, by its fruitless questions in one zone.
    Fruitless,
}

/// A client as the limits count it.
#[derive(Clone, Copy, Debug)]
pub struct Asker {
    netblock: Netblock,
    /// It receives what is sent to its address.
    is_known: bool,
}

impl Asker {
    /// The client at *address*.
    pub fn new(address: IpAddr, is_known: bool) -> Asker {
        Asker { netblock: Netblock::of(address, IPV4_PREFIX, IPV6_PREFIX), is_known }
    }

    /// The netblock that the limits count as one client.
    pub fn netblock(&self) -> &[u8] {
        self.netblock.octets()
    }

    fn account(&self, block: &SharedBlock<'_>, apex: &[u8]) -> (u64, Kind) {
        let kind = if self.is_known { Kind::FruitlessKnown } else { Kind::Fruitless };
        (hash_account(block.hash_key(), self.netblock.octets(), kind, apex), kind)
    }
}

/// One question that is counted: its places in the tables of clients and names, in the latter also
/// that of the client's questions about the name.
#[derive(Clone, Copy, Debug, Default)]
pub struct Admitted {
    client: usize,
    name: usize,
    own: usize,
}

/// Count a question of *asker*; or return what it is too much for.  *apex* is the zone in which it
/// is counted if it is fruitless.
pub fn admit(
    block: &SharedBlock<'_>,
    limits: &QuestionLimitsSection,
    asker: &Asker,
    (qname, qtype): (&[u8], u16),
    apex: Option<&[u8]>,
    now_us: u64,
) -> Result<Admitted, Excess> {
    let (questions, most) = (block.questions(), u64::from(limits.questions));
    // Forged addresses, of which there are many, can't take all places.
    let questions_max = if asker.is_known { most } else { (most * 3 / 4).max(1) };
    if questions >= questions_max {
        return Err(Excess::Worker);
    }
    let (key, client, qtype) = (block.hash_key(), asker.netblock.octets(), qtype.to_be_bytes());
    let admitted = Admitted {
        client: slot(key, &[&[0], client]),
        name: slot(key, &[&[1], &qtype, qname]),
        own: slot(key, &[&[2], client, &qtype, qname]),
    };
    let per_client = if asker.is_known {
        limits.questions_per_known_client
    } else {
        limits.questions_per_client
    };
    // Each client has at most as many places as it leaves free …
    if block.sum(Table::Clients, admitted.client) >= per_client.into()
        || block.own(Table::Clients, admitted.client) + questions >= questions_max
    {
        return Err(Excess::Client);
    }
    // … and one about a name however many others wait for it.
    if block.sum(Table::Names, admitted.name) >= limits.questions_per_name.into()
        && block.sum(Table::Names, admitted.own) > 0
    {
        return Err(Excess::Name);
    }
    if let Some(apex) = apex {
        let (account, _) = asker.account(block, apex);
        if is_empty(block.cells(), account, now_us, limits.negative_answers_per_s) {
            return Err(Excess::Fruitless);
        }
    }
    count(block, admitted, 1);
    Ok(admitted)
}

/// Count a question's end.
pub fn release(block: &SharedBlock<'_>, admitted: Admitted) {
    count(block, admitted, -1);
}

/// Count a fruitless question of *asker* in the zone at *apex*.
pub fn note_fruitless(
    block: &SharedBlock<'_>,
    limits: &QuestionLimitsSection,
    asker: &Asker,
    apex: &[u8],
    now_us: u64,
) {
    let (account, kind) = asker.account(block, apex);
    if debit(block.cells(), account, now_us, limits.negative_answers_per_s) {
        let netblock = asker.netblock.octets();
        block.put_notice(&Notice { kind: kind as u8, is_only_logged: false, netblock, name: apex });
    }
}

fn count(block: &SharedBlock<'_>, admitted: Admitted, number: i16) {
    block.add_questions(number.into());
    block.add(Table::Clients, admitted.client, number);
    block.add(Table::Names, admitted.name, number);
    block.add(Table::Names, admitted.own, number);
}

fn slot(key: &[u8; 16], parts: &[&[u8]]) -> usize {
    let mut hasher = SipHasher24::new_with_key(key);
    parts.iter().for_each(|part| hasher.write(part));
    // The digest's first two octets, it being little-endian.
    hasher.finish() as u16 as usize % QUESTION_SLOTS
}
