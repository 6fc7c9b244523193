"""The PowerDNS API endpoints for DNSSEC keys (cryptokeys).

Adding a key turns signing on for the zone; deleting a key turns signing off.
"""

from collections.abc import Iterator
from typing import Any, Final

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.keys import digest_of
from dns_node.dns.dnssec.records import key_tag
from dns_node.dns.dnssec.signing import ALGORITHMS, CSK, FLAGS, KSK, ZSK
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import KeyOptions
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.changes import REASON, answered
from dns_node.integrations.powerdns.lookup import AnyQuery, find_variant, find_zone, refuse_signing
from dns_node.interfaces.http.router import HttpReply
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.changes.request import Options
from dns_node.service.changes.zone_signing import is_ours
from dns_node.store.reader import LmdbReader
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CDNSKEY, DNSKEY

_BITS: Final = {
    "ECDSAP256SHA256": 256,
    "ED25519": 256,
    "RSASHA256": 2048,
    "ECDSAP384SHA384": 384,
    "ED448": 456,
    "RSASHA512": 2048,
}


def _search_keys(
    call: Call, snapshot: LmdbReader, apex: WireName, header: ZoneHeader
) -> Iterator[dict[str, Any]]:
    """Yield the keys of a zone that this cluster signs; `cds` marks the one whose DS record the
    parent should have now."""
    node = snapshot.node(header.zone_id, apex) or {}
    if DNSKEY not in node or not is_ours(snapshot, apex, header, call.api.store.keys()):
        return
    names = {number: name for name, number in ALGORITHMS.items()}
    is_separate = any(rdata[1] == FLAGS[ZSK] & 0xFF for rdata in node[DNSKEY].rdatas)
    for rdata in node[DNSKEY].rdatas:
        algorithm, digest = names.get(rdata[3], str(rdata[3])), digest_of(apex, rdata)
        text = f"{digest.tag} {digest.algorithm} {digest.digest_type} {digest.digest.hex()}"
        role = (KSK if rdata[1] & 1 else ZSK) if is_separate else CSK
        is_offered = CDNSKEY in node and rdata in node[CDNSKEY].rdatas
        yield {
            **({"cds": [text]} if is_offered else {}),
            "active": True, "algorithm": algorithm, "bits": _BITS.get(algorithm, 0),
            "dnskey": rdata_text(DNSKEY, rdata), "ds": [text],
            "flags": int.from_bytes(rdata[:2]), "id": key_tag(rdata), "keytype": role,
            "published": True, "type": "Cryptokey",
        }  # fmt: skip


async def list_keys(call: Call) -> HttpReply:
    """List the keys of a zone, with the DS records for its parent."""
    with call.api.store.snapshot() as snapshot:
        return replies.reply(list(_search_keys(call, snapshot, *find_zone(call, snapshot))))


async def show_key(call: Call) -> HttpReply:
    """Return one key of a zone."""
    return replies.reply(_find_key(call))


def _find_key(call: Call) -> dict[str, Any]:
    with call.api.store.snapshot() as snapshot:
        for key in _search_keys(call, snapshot, *find_zone(call, snapshot)):
            if str(key["id"]) == call.path["key"]:
                return key
    raise ActionError.of(Code.NOT_FOUND, "Not Found")


async def add_key(call: Call) -> HttpReply:
    """Turn on DNSSEC signing for a zone, and return its first key."""
    given = call.body.get("algorithm") if isinstance(call.body, dict) else None
    name = next((name for name, number in ALGORITHMS.items() if given == number), given or "")
    if not isinstance(name, str) or name.upper() not in ("", *ALGORITHMS):
        raise ActionError.of(Code.INVALID, f"The algorithm can be {', '.join(ALGORITHMS)}")
    await order_signing(call, "on", name.upper())
    with call.api.store.snapshot() as snapshot:
        (key, *_) = _search_keys(call, snapshot, *find_zone(call, snapshot))
    return replies.reply(key, 201)


async def order_signing(
    call: Call, order: str, algorithm: str = "", apex: WireName | None = None
) -> None:
    """Turn signing on or off (*order* is `on` or `off`) for the zone at *apex*, by default the zone
    in the request path. Raises ActionError if that is refused."""
    if apex is None:
        with call.api.store.snapshot() as snapshot:
            apex, _, view_name = find_variant(call, snapshot)
        if view_name:
            refuse_signing(apex)
    call.require(Need("apex", plain(apex)))
    options = Options(wait="all", reason=REASON)
    wish = KeyOptions(ALGORITHMS.get(algorithm, 0))
    answered(await change_signing(call.api, call.actor, apex, order, wish, options))


async def change_key(call: Call) -> HttpReply:
    """Accept a request to change a key without acting on it, because keys are always active and
    published."""
    _find_key(call)
    return replies.NO_CONTENT


async def delete_key(call: Call) -> HttpReply:
    """Stop signing a zone as soon as its parent has no DS record for it."""
    _find_key(call)
    await order_signing(call, "off")
    return replies.NO_CONTENT


_KEYS: Final = f"{replies.ZONES}/{{zone}}/cryptokeys"
ENDPOINTS: Final = (
    Endpoint("GET", _KEYS, list_keys, None, AnyQuery),
    Endpoint("POST", _KEYS, add_key, None, AnyQuery, Any),
    Endpoint("GET", f"{_KEYS}/{{key}}", show_key, None, AnyQuery),
    Endpoint("PUT", f"{_KEYS}/{{key}}", change_key, None, AnyQuery),
    Endpoint("DELETE", f"{_KEYS}/{{key}}", delete_key, None, AnyQuery),
)
