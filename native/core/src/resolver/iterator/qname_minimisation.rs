//! Query name minimisation: which name to ask a server about (RFC 9156).

use crate::resolver::question::ancestors;

const MINIMISE_COUNT_MAX: usize = 10;
const MINIMISE_ONE_LABEL: usize = 4;

/// Return the next name to query on the way down to *qname* from its ancestor of *known_octets*.
/// *step* counts the minimised queries so far, across all zones (section 2.3).
pub(super) fn next_name(qname: &[u8], known_octets: usize, step: usize) -> &[u8] {
    let missing = ancestors(qname).take_while(|name| name.len() > known_octets).count();
    if missing <= 1 || step >= MINIMISE_COUNT_MAX {
        return qname;
    }
    let labels =
        if step < MINIMISE_ONE_LABEL { 1 } else { missing.div_ceil(MINIMISE_COUNT_MAX - step) };
    ancestors(qname).nth(missing - labels).unwrap_or(qname)
}
