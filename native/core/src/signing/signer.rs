//! The RRSIG records of a node (`dns_node.dns.dnssec.signing.Signer`).

use sha2::{Digest as _, Sha256};

use super::{Node, RRset};
use crate::name::label_starts;
use crate::rrtypes::{CDNSKEY, CDS, DNSKEY, DS, NSEC};

/// Signatures are valid from so long before they are made: other clocks may be late.
const BACKDATED_S: u32 = 3600;
const CLASS_IN: [u8; 2] = [0, 1];

/// What signatures say of a key, and what it signs.
pub struct Key {
    /// Its algorithm and its tag, which no other key of the zone has.
    pub name: [u8; 3],
    /// Whether it signs the keys at the apex.
    pub signs_keys: bool,
    /// Whether it signs all else.
    pub signs_records: bool,
}

/// Signs RRsets from an hour before *now_s* on.
pub struct Signer<'s> {
    /// The keys of the zone.
    pub keys: &'s [Key],
    /// Returns the signature of some data by the key at an index; None if it can't be made.
    pub make: &'s mut dyn FnMut(usize, &[u8]) -> Option<Vec<u8>>,
    /// Unix time.
    pub now_s: u32,
    /// How long a signature is valid, at most.
    pub valid_s: u32,
    /// It is replaced when only so much is left.
    pub renew_s: u32,
}

impl Signer<'_> {
    /// Sign the RRsets of *node* at *owner*; at a cut, most belong to the zone below.  Those that
    /// are the same as *before* keep their signatures until these are due.
    pub(super) fn sign_node(
        &mut self,
        apex: &[u8],
        owner: &[u8],
        node: &mut Node,
        before: &Node,
        is_cut: bool,
    ) -> Option<()> {
        for rrset in node.values_mut().filter(|each| !is_cut || matches!(each.rrtype, DS | NSEC)) {
            let is_same = |old: &&RRset| old.ttl_s == rrset.ttl_s && old.rdatas == rrset.rdatas;
            let known = before.get(&rrset.rrtype).filter(is_same).map(|old| &old.signatures);
            let is_of_keys = owner == apex && matches!(rrset.rrtype, DNSKEY | CDNSKEY | CDS);
            for (at, key) in self.keys.iter().enumerate() {
                if if is_of_keys { key.signs_keys } else { key.signs_records } {
                    let kept = known.into_iter().flatten().find(|rdata| self.stays(key, rdata));
                    let rdata = kept.cloned().or_else(|| self.sign(at, apex, owner, rrset))?;
                    rrset.signatures.push(rdata);
                }
            }
            rrset.signatures.sort_unstable();
        }
        Some(())
    }

    /// Return whether *key* made the RRSIG record with *rdata*, and that is not due.
    fn stays(&self, key: &Key, rdata: &[u8]) -> bool {
        let Some(head) = rdata.first_chunk::<18>() else { return false };
        let until_s = u32::from_be_bytes([head[8], head[9], head[10], head[11]]);
        [head[2], head[16], head[17]] == key.name
            && until_s.saturating_sub(self.now_s) > self.renew_s
    }

    /// Return the data of a new RRSIG record by the key *at* an index (RFC 4034 section 3.1).
    fn sign(&mut self, at: usize, apex: &[u8], owner: &[u8], rrset: &RRset) -> Option<Vec<u8>> {
        let [algorithm, tag @ ..] = self.keys[at].name;
        let labels = label_starts(owner, &mut [0; 128])? - usize::from(owner.starts_with(b"\x01*"));
        let spread = u32::from_be_bytes(*Sha256::digest(owner).first_chunk()?);
        let spread_s = spread.checked_rem(self.valid_s.checked_sub(self.renew_s)? / 5)?;
        let until_s = self.now_s.checked_add(self.valid_s - spread_s)?.to_be_bytes();
        let from_s = self.now_s.checked_sub(BACKDATED_S)?.to_be_bytes();
        let (rrtype, ttl_s) = (rrset.rrtype.to_be_bytes(), rrset.ttl_s.to_be_bytes());
        let head = [&rrtype, &[algorithm, labels as u8][..], &ttl_s, &until_s, &from_s, &tag, apex];
        let head = head.concat();
        let mut covered = head.clone();
        for rdata in &rrset.rdatas {
            let size = (rdata.len() as u16).to_be_bytes();
            for part in [owner, &rrtype, &CLASS_IN, &ttl_s, &size, rdata] {
                covered.extend_from_slice(part);
            }
        }
        Some([head, (self.make)(at, &covered)?].concat())
    }
}
