"""The fields `dnssec`, `nsec3param` and `nsec3narrow` of a zone in the PowerDNS API."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.signed import is_signed
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions
from dns_node.integrations.powerdns.changes import REASON, answered, options_of
from dns_node.integrations.powerdns.lookup import refuse_signing
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.keys.zone_keys import ENDING
from dns_node.service.requests.request import Options
from dns_node.service.signing.zone_signing import find_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import NSEC3PARAM

_OPT_OUT: Final = "1 1 0 -"
_DENIALS: Final = {"": "nsec", "1 0 0 -": "nsec3", _OPT_OUT: "opt-out"}

Order = tuple[str, KeyOptions]
"""The arguments of `change_signing`."""


def _apex_node(snapshot: LmdbReader, apex: WireName) -> Node:
    header = snapshot.zone(apex)
    return (header and snapshot.node(header.zone_id, apex)) or {}


def nsec3param_of(call: Call, snapshot: LmdbReader, apex: WireName) -> str:
    """Return the field `nsec3param` of the zone at *apex*. Only voters know of opt-out."""
    node = _apex_node(snapshot, apex)
    if NSEC3PARAM not in node or not is_signed(node):
        return ""
    keys = find_keys(snapshot, apex, call.api.store.keys())
    if keys is not None and keys.has_opt_out:
        return _OPT_OUT
    return rdata_text(NSEC3PARAM, node[NSEC3PARAM].rdatas[0])


def read_signing_orders(
    call: Call, snapshot: LmdbReader, apex: WireName, fields: Mapping[str, Any], view_name: str = ""
) -> list[Order]:
    """Return the orders that give the zone at *apex*, which need not exist yet, the *fields* of a
    request. Raises ActionError if they are invalid or the account may not give them."""
    if fields.get("nsec3narrow"):
        raise ActionError.of(Code.INVALID, "nsec3narrow is not possible: zones are signed ahead.")
    wanted, was_signed = fields.get("dnssec"), is_signed(_apex_node(snapshot, apex))
    if wanted not in (None, True, False):
        raise ActionError.of(Code.INVALID, "Key 'dnssec' is not a Bool")
    will_be_signed = was_signed if wanted is None else wanted
    denial = _read_denial(fields.get("nsec3param"), nsec3param_of(call, snapshot, apex))
    if denial not in ("", "nsec") and not will_be_signed:
        raise ActionError.of(Code.INVALID, "NSEC3PARAMs provided, but zone is not DNSSEC secured.")
    if not will_be_signed:
        orders = [("off", ANY_KEYS)] if was_signed else []
    elif not was_signed:
        is_given = fields.get("nsec3param") is not None
        orders = [("on", KeyOptions(denial=denial or ("nsec" if is_given else "")))]
    else:
        keys = find_keys(snapshot, apex, call.api.store.keys())
        is_resumed = wanted and keys is not None and keys.delegation == ENDING
        orders = [(order, ANY_KEYS) for order in ("on" if is_resumed else "", denial) if order]
    if orders and view_name:
        refuse_signing(apex)
    if orders:
        call.require(Need("apex", plain(apex)))
    return orders


def _read_denial(given: object, current: str) -> str:
    """Return the order for the `nsec3param` that is *given*, or '' if nothing has to change."""
    text = current if given is None else " ".join(str(given).split())
    if text == current:
        return ""
    if text not in _DENIALS:
        what = "NSEC3 is used without a salt and without additional iterations (RFC 9276)."
        hint = f'Set nsec3param to "1 0 0 -", or to "{_OPT_OUT}" for opt-out.'
        raise ActionError.of(Code.INVALID, what, hint)
    return _DENIALS[text]


async def apply_signing_orders(call: Call, apex: WireName, orders: Sequence[Order]) -> None:
    """Carry out the result of `read_signing_orders`. Raises ActionError if that is refused."""
    for order, wish in orders:
        options = Options(wait="all", is_forced=options_of(call).is_forced, reason=REASON)
        answered(await change_signing(call.api, call.actor, apex, order, wish, options))
