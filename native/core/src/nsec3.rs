//! The chains of NSEC3 records, found by the lists that the store keeps of their hashes
//! (`dns_node.dns.dnssec.nsec3`).

use sha1_smol::Sha1;

use crate::data_file::Damage;
use crate::name::{Owner, KEY_ROOM};
use crate::overlay::{Overlay, LIST_BIT};
use crate::rows::Node;
use crate::rrtypes::{NSEC3, NSEC3PARAM};
use crate::sections::{Sections, AUTHORITY};
use crate::snapshot::Zone;

const SHA1: u8 = 1;

/// The letters of a hash.
pub type Label = [u8; 32];

/// The chain that a zone is served with.
pub struct Chain<'a> {
    iterations: u16,
    salt: &'a [u8],
}

impl<'a> Chain<'a> {
    /// Return the chain that the first usable NSEC3PARAM record of an apex speaks of.
    pub fn of(apex: &Node<'a>) -> Result<Option<Chain<'a>>, Damage> {
        let Some(rrset) = apex.get(NSEC3PARAM)? else { return Ok(None) };
        for rdata in rrset.each().take(rrset.rdatas as usize) {
            if let [SHA1, 0, high, low, size, rest @ ..] = rdata? {
                if let Some(salt) = rest.get(..*size as usize) {
                    let iterations = u16::from_be_bytes([*high, *low]);
                    return Ok(Some(Chain { iterations, salt }));
                }
            }
        }
        Ok(None)
    }

    /// Put the NSEC3 record of the name *prefix* in front of the name at *depth*; return whether
    /// there is one.
    pub fn put_at(
        &self,
        view: &Overlay<'_, 'a>,
        zone: &Zone,
        owner: &mut Owner,
        prefix: &[u8],
        depth: usize,
        sections: &mut Sections<'a, '_>,
    ) -> Result<bool, Damage> {
        let label = self.hash(prefix, owner.name_at(depth));
        put(view, zone, owner, &label, sections)
    }

    /// Put the NSEC3 record that covers the name *prefix* in front of the name at *depth*; return
    /// whether it is the name's own.
    pub fn put_covering(
        &self,
        view: &Overlay<'_, 'a>,
        zone: &Zone,
        owner: &mut Owner,
        prefix: &[u8],
        depth: usize,
        sections: &mut Sections<'a, '_>,
    ) -> Result<bool, Damage> {
        let label = self.hash(prefix, owner.name_at(depth));
        let list = self.list(owner.name_at(zone.depth));
        let mut key = [0; 4 + 33 + 35];
        key[..4].copy_from_slice(&(zone.header.zone_id | LIST_BIT).to_be_bytes());
        key[4..36].copy_from_slice(&list);
        key[37..69].copy_from_slice(&label);
        // The last hash up to this one; where there is none, the last of the zone goes around.
        key[69..].copy_from_slice(&[1, 1, 0]);
        let apex_key = owner.name_key(zone.header.zone_id, zone.depth);
        let mut found = listed(view.preceding_hash(zone, apex_key, &key)?, &list);
        if found.is_none() {
            key[37..39].copy_from_slice(b"w\0");
            found = listed(view.preceding_hash(zone, apex_key, &key[..39])?, &list);
        }
        let Some(found) = found else { return Ok(false) };
        put(view, zone, owner, &found, sections)?;
        Ok(found == label)
    }

    fn hash(&self, prefix: &[u8], name: &[u8]) -> Label {
        hash_label(&[prefix, name], self.salt, self.iterations)
    }

    /// Return the label below which the hashes of this chain of the zone at *apex* are listed.
    fn list(&self, apex: &[u8]) -> Label {
        let mut sha1 = Sha1::new();
        sha1.update(&self.iterations.to_be_bytes());
        sha1.update(&[self.salt.len() as u8]);
        sha1.update(self.salt);
        sha1.update(apex);
        spell(&sha1.digest().bytes())
    }
}

/// Return the hash that a row with the owner key *key* lists, if it is in *list*.
fn listed(key: Option<&[u8]>, list: &Label) -> Option<Label> {
    let label = key?.strip_prefix(list)?.strip_prefix(b"\0")?.strip_suffix(b"\0")?;
    label.try_into().ok()
}

fn put<'a>(
    view: &Overlay<'_, 'a>,
    zone: &Zone,
    owner: &mut Owner,
    label: &Label,
    sections: &mut Sections<'a, '_>,
) -> Result<bool, Damage> {
    let size = owner.name_at(zone.depth).len() + 33;
    if size > 255 {
        return Ok(false);
    }
    let apex_key = owner.name_key(zone.header.zone_id, zone.depth);
    let mut key = [0; KEY_ROOM];
    let end = apex_key.len() + 33;
    key[..end - 33].copy_from_slice(apex_key);
    key[end - 33..end - 1].copy_from_slice(label);
    let Some(node) = view.node_at(zone, &key[..end])? else { return Ok(false) };
    let Some(rrset) = node.get(NSEC3)? else { return Ok(false) };
    let place = sections.names.put_with(|octets| {
        octets.push(32);
        octets.extend_from_slice(label);
        octets.extend_from_slice(owner.name_at(zone.depth));
        Some(size)
    });
    sections.put(AUTHORITY, place.ok_or(Damage("an owner key"))?, rrset, true);
    Ok(true)
}

/// Return the first label of the NSEC3 record for the name that *parts* make together.
pub fn hash_label(parts: &[&[u8]], salt: &[u8], iterations: u16) -> Label {
    let mut sha1 = Sha1::new();
    parts.iter().for_each(|part| sha1.update(part));
    sha1.update(salt);
    let mut digest = sha1.digest().bytes();
    for _ in 0..iterations {
        sha1.reset();
        sha1.update(&digest);
        sha1.update(salt);
        digest = sha1.digest().bytes();
    }
    spell(&digest)
}

/// Return *digest* in base32hex (RFC 4648 section 7), in lower case.
pub(crate) fn spell(digest: &[u8; 20]) -> Label {
    let mut label = [0; 32];
    for (letters, octets) in label.chunks_exact_mut(8).zip(digest.chunks_exact(5)) {
        let bits = octets.iter().fold(0u64, |bits, octet| bits << 8 | u64::from(*octet));
        for (index, letter) in letters.iter_mut().enumerate() {
            let value = (bits >> (35 - 5 * index)) as u8 & 31;
            *letter = if value < 10 { b'0' + value } else { b'a' + value - 10 };
        }
    }
    label
}
