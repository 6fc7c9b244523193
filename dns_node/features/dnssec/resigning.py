"""Plans the edits that sign a zone afresh, whatever state it is in."""

from collections.abc import Mapping
from dataclasses import replace
from random import Random

from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec.awaited_zones import delete_signing_request, is_awaited
from dns_node.features.dnssec.key_options import ANY_KEYS
from dns_node.features.dnssec.signing_plans import find_zone, plan_keys, plan_signing
from dns_node.service.keys.waits import restart_waits
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import is_signed_with, open_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName


def plan_resigning(
    snapshot: LmdbReader,
    apex: WireName,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
    *,
    is_forced: bool,
) -> Edits | None:
    """Return the edits that replace all signatures and key records of the zone at *apex*.

    The stored keys keep their states, so a rollover goes on. A zone that is unsigned or has no
    stored keys is signed as by ``on``. Raises InputError if the zone publishes only keys of another
    signer, unless *is_forced*.
    """
    name, header = name_text(apex), find_zone(snapshot, apex)
    node = snapshot.node(header.zone_id, apex) or {}
    stored = None
    if is_signed(node) and snapshot.secret(secret_name(apex)) is not None:
        stored = open_keys(snapshot, apex, keys)
    if stored is None or not stored.signing:
        return plan_signing(snapshot, apex, ANY_KEYS, keys, now, rng, is_forced=is_forced)
    if not is_forced and not is_signed_with(node, stored):
        what = "is signed with other keys than those that this cluster has stored for it."
        hint = "Add force if the DS record in the parent zone is for the stored keys."
        raise InputError([Problem(name, what, hint)])
    stored, reason = restart_waits(stored, now.ms, 0), f"{name} is signed afresh"
    edits = plan_keys(snapshot, apex, stored, keys, now, reason, rng, is_afresh=True)
    request = delete_signing_request(snapshot, apex) if is_awaited(snapshot, apex) else ()
    return replace(edits, operations=(*edits.operations, *request))
