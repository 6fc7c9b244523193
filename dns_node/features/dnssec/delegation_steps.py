"""Plans the changes that get a signed zone's DS record added to its parent zone, or removed from
it. The state machine is in `service.keys.delegation`."""

from collections.abc import Mapping
from random import Random

from dns_node.cluster.operations.conditions import SecretIs
from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.features.dnssec.signing_plans import plan_keys, plan_unsigning, require_zone_keys
from dns_node.service.keys.delegation import begin_ending, follow_parent, may_end
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.keys.zone_keys import ENDING, own_rrsets
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import find_keys, put_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


def plan_off(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    parent: ParentDs,
    rng: Random,
) -> Edits:
    """Return the edits that unsign the zone at *apex* if neither its *parent* nor a cache has a DS
    record, or else wait for that record to go. Raises InputError if neither is possible."""
    zone_keys, name = find_keys(snapshot, apex, keys), name_text(apex)
    if zone_keys is not None and zone_keys.delegation == ENDING:
        # Caches may still have a DS record that the parent has just removed.
        reason = f"{name} still waits for its parent zone"
        return plan_keys(snapshot, apex, zone_keys, keys, now, reason, rng, is_whole=False)
    if parent.problem and (zone_keys is not None or snapshot.zone(apex) is not None):
        hint = "add force if you are sure that the parent zone has no DS record for it"
        raise InputError([Problem("", f"{parent.problem}; {hint}")])
    if not parent.records and not (zone_keys and parent.cached_s):
        return plan_unsigning(snapshot, apex, keys)
    if snapshot.zone(apex) is None:
        what = (
            "the parent zone or a cache may have a DS record for it. Remove that first, wait as "
            "long as its TTL, and then add force"
        )
        raise InputError([Problem("", what)])
    ending = begin_ending(require_zone_keys(snapshot, apex, keys), parent, now.ms)
    reason = f"{name} asks the parent zone to remove its DS record"
    return plan_keys(snapshot, apex, ending, keys, now, reason, rng, is_whole=False)


def plan_delegation(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    parent: ParentDs | None,
    rng: Random,
) -> Edits | None:
    """Return the edits for the next step in getting the zone's DS record added to or removed from
    its parent, or None if no step is due. *parent* is None if the DS records are unknown."""
    before, name = find_keys(snapshot, apex, keys), name_text(apex)
    if before is None:
        return None
    if may_end(before, now.ms, parent):
        return plan_unsigning(snapshot, apex, keys)
    after = follow_parent(before, now.ms, parent)
    if after == before:
        return None
    if own_rrsets(apex, after) == own_rrsets(apex, before):
        how, secret = "a" if parent and parent.records else "no", secret_name(apex)
        reason = f"the parent zone has {how} DS record for {name}"
        is_same = SecretIs(secret, snapshot.secret(secret))
        return Edits((put_keys(snapshot, apex, after, keys, rng),), (is_same,), reason)
    reason = f"{name} asks the parent zone for a DS record"
    return plan_keys(snapshot, apex, after, keys, now, reason, rng, is_whole=False)
