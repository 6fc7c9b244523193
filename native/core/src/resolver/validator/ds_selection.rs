//! Selects the DS records to use, and the keys that they vouch for.

use crate::resolver::validator::keys::{digest_algorithm, is_supported, ZoneKey, SHA1};
use crate::resolver::validator::records::DsRecord;

const UNSUPPORTED_DNSKEY_ALGORITHM: u16 = 1;
const UNSUPPORTED_DS_DIGEST_TYPE: u16 = 2;

/// Return the usable DS records, or the extended error code to report if there are none.
///
/// SHA-1 digests are ignored if a stronger digest is present (RFC 4509 section 3).
pub fn choose_ds(
    mut records: Vec<DsRecord>,
    accepts_sha1: bool,
    records_max: usize,
) -> Result<Vec<DsRecord>, u16> {
    records.retain(|record| is_supported(record.algorithm, accepts_sha1));
    if records.is_empty() {
        return Err(UNSUPPORTED_DNSKEY_ALGORITHM);
    }
    records.retain(|record| digest_algorithm(record.digest_type).is_some());
    if records.is_empty() {
        return Err(UNSUPPORTED_DS_DIGEST_TYPE);
    }
    if records.iter().any(|record| record.digest_type != SHA1) {
        records.retain(|record| record.digest_type != SHA1);
    }
    records.truncate(records_max);
    Ok(records)
}

/// Return the *keys* of *zone* that match the DS *records* and may sign.
pub fn matching_keys(
    zone: &[u8],
    keys: &[ZoneKey],
    records: &[DsRecord],
    of_one_tag_max: usize,
) -> Vec<ZoneKey> {
    let mut found = Vec::new();
    for record in records {
        let alike = keys.iter().filter(|key| key.has_id(record.algorithm, record.tag));
        for key in alike.take(of_one_tag_max) {
            if key.may_sign() && !found.contains(key) && key.matches(zone, record) {
                found.push(key.clone());
            }
        }
    }
    found
}
