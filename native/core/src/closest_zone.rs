//! Who answers for a name: the closest of our zones, routes and delegations
//! (`dns_node.dns.answer.closest_zone`).

use crate::data_file::Damage;
use crate::domain_sets::RoutedDomains;
use crate::find::find_cut;
use crate::name::Owner;
use crate::overlay::Overlay;
use crate::rrtypes::{DNSKEY, DS};
use crate::snapshot::Zone;

/// The top-level domains that are not in the root zone (`dns_node.wire.private_domains`).
const UNDELEGATED: &str = "consul corp domain example home internal intranet invalid lab lan \
                           local localdomain localhost private test";

/// Return our zone that answers for the name at *depth* of *owner*; None when there is none, or one
/// of *routes* is closer.
#[inline]
pub fn closest_zone(
    view: &Overlay<'_, '_>,
    owner: &mut Owner,
    depth: usize,
    routes: RoutedDomains<'_>,
) -> Result<Option<Zone>, Damage> {
    let found = view.enclosing_zone(owner, depth)?;
    if let (Some(zone), false) = (&found, routes.is_empty()) {
        if has_closer_route(view, zone, owner, depth, routes)? {
            return Ok(None);
        }
    }
    Ok(found)
}

/// Return the same for a question for *qtype*: the parent side of a cut knows about DS (RFC 4035
/// section 3.1.4.1).  Unless it *leads_onward*, our zone answers if its parent is elsewhere.
#[inline]
pub fn closest_zone_for(
    view: &Overlay<'_, '_>,
    owner: &mut Owner,
    qtype: u16,
    routes: RoutedDomains<'_>,
    leads_onward: bool,
) -> Result<Option<Zone>, Damage> {
    let depth = owner.depth();
    let is_of_parent = qtype == DS && depth > 0;
    match closest_zone(view, owner, depth - usize::from(is_of_parent), routes)? {
        None if is_of_parent && !leads_onward => view.enclosing_zone(owner, depth),
        Some(zone) if leads_onward && is_public_copy(view, &zone, owner)? => Ok(None),
        zone => Ok(zone),
    }
}

/// Whether *zone*, which encloses *owner*, is a copy of a signed top-level domain.
#[inline]
fn is_public_copy(view: &Overlay<'_, '_>, zone: &Zone, owner: &mut Owner) -> Result<bool, Damage> {
    if zone.depth != 1 || !zone.header.is_secondary {
        return Ok(false);
    }
    if !view.apex(zone, owner)?.map_or(Ok(false), |node| node.has(DNSKEY))? {
        return Ok(false);
    }
    let apex = owner.name_at(1);
    Ok(!UNDELEGATED.split(' ').any(|label| label.as_bytes() == &apex[1..apex.len() - 1]))
}

/// Whether a route is closer to the name at *depth* than *zone*, which encloses it, and than the
/// delegations there.
fn has_closer_route(
    view: &Overlay<'_, '_>,
    zone: &Zone,
    owner: &mut Owner,
    depth: usize,
    routes: RoutedDomains<'_>,
) -> Result<bool, Damage> {
    let is_route = |at: &usize| routes.contains(owner.name_at(*at));
    let Some(suffix) = (zone.depth + 1..=depth).rev().find(is_route) else { return Ok(false) };
    Ok(find_cut(view, zone, owner, depth)?.is_none_or(|cut| cut <= suffix))
}
