"""Usual changes of zones that this cluster signs, signed in the native module: they edit a few
records of one zone, and there is nothing to say about them.

`zone_signing.sign_command` defines the command that comes of them, and gets every change of which
the module is not sure.
"""

from collections.abc import Mapping
from functools import lru_cache, partial
from typing import Any, Final

import msgspec

from dns_node.cluster.operations.command import Command, compose_command, made_at
from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.needs import ZoneFound, secret_name
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import zone_limits
from dns_node.cluster.operations.usual_commands import USUAL_SCHEMA
from dns_node.cluster.operations.zones import PutSigned
from dns_node.control.mass_removal import NO_LOSS
from dns_node.control.request import Edits, Options
from dns_node.control.signing.signature_life import lifetime_for
from dns_node.control.signing.zone_keys import own_rrsets
from dns_node.control.signing.zone_signing import unseal_keys, without_rrsets
from dns_node.dns.dnssec.signing import load_key
from dns_node.dns.wire.rrset import WireName
from dns_node.dns.wire.rrtypes import ANY, DNSKEY, SOA
from dns_node.dns.zone.copied import is_copied
from dns_node.dns.zone.view import ZoneHeader
from dns_node.store.reader import LmdbReader

EDITS_MAX: Final = 12
CONDITIONS_MAX: Final = 24

_OF_RECORDS: Final = (Add, Remove, Replace)
_decode = msgspec.msgpack.Decoder(PutSigned).decode


class UsualZone(msgspec.Struct, frozen=True, gc=False):
    """The zone at *apex* with *header*, whose usual changes the native *signer* signs."""

    apex: WireName
    header: ZoneHeader
    signer: Any


def find_usual_zone(
    native: Any, view: LmdbReader, edits: Edits, options: Options, keys: Mapping[str, bytes]
) -> UsualZone | None:
    """Return the zone of *edits* if they may be usual.  *keys* are those of the cluster."""
    if options.is_dry_run or edits.large or edits.loss not in (None, NO_LOSS):
        return None
    if (found := _find_only_zone(view, edits)) is None:
        return None
    apex, header = found
    if (sealed := view.secret(secret_name(apex))) is None:
        return None
    if header.layers or header.dnames or is_copied(header.origin):
        return None
    if view.meta().schema != USUAL_SCHEMA:
        return None
    signer = _make_signer(native, apex, sealed, tuple(keys.items()))
    return signer and UsualZone(apex, header, signer)


def sign_usual(view: LmdbReader, zone: UsualZone, command: Command) -> Command | None:
    """Return what `sign_command` would for *command*, which changes *zone*, if its preconditions
    hold; None if it may not be usual.  Raises BadSignatureError."""
    apex, zone_id, now_s = zone.apex, zone.header.zone_id, command.proposed_at_ms // 1000
    if made_at(command.operation_id) < view.meta().operations_horizon:
        return None
    lifetime, limits = lifetime_for((view.node(zone_id, apex) or {})[SOA]), zone_limits(view)
    signed = zone.signer.sign(
        compose_command(command), view, zone_id, (now_s, lifetime.valid_s, lifetime.renew_s),
        (limits.records_per_type, limits.types_per_name),
    )  # fmt: skip
    if signed is None:
        return None
    conditions = without_rrsets(command.preconditions, (apex,))
    return msgspec.structs.replace(
        command,
        operations=(_decode(signed),),
        preconditions=(*conditions, ZoneIs(apex, zone_id, zone.header.serial)),
    )


def _find_only_zone(view: LmdbReader, edits: Edits) -> ZoneFound:
    """Return the zone of *edits* if they are few, and all change RRsets of that zone."""
    if len(edits.operations) > EDITS_MAX or len(edits.preconditions) > CONDITIONS_MAX:
        return None
    zone = None
    for each in edits.operations:
        if not isinstance(each, _OF_RECORDS) or each.rrtype == ANY:
            return None
        found = each.find_edited_zone(view, set())
        if found is None or (zone is not None and found[0] != zone[0]):
            return None
        zone = found
    return zone


@lru_cache(maxsize=256)
def _make_signer(
    native: Any, apex: WireName, sealed: str, cluster_keys: tuple[tuple[str, bytes], ...]
) -> Any:
    """Return the native signer with the *sealed* keys, which finds out itself whether they sign the
    zone at *apex*.  None if they can't be read here, or if the zone has signals to keep, or
    signatures that have to be checked (`Signer`)."""
    if (keys := unseal_keys(sealed, secret_name(apex), dict(cluster_keys))) is None:
        return None
    pairs = keys.signing
    if keys.signal_domains or keys.is_adopted or len({each.name for each in pairs}) < len(pairs):
        return None
    described = [
        (each.name, each.signs(DNSKEY), each.signs(SOA), partial(load_key(each).sign, apex))
        for each in pairs
    ]
    own = {each.rrtype: each for each in own_rrsets(apex, keys)}
    return native.UsualSigner(apex, described, own, keys.is_hashed, keys.has_opt_out)
