"""The PowerDNS API endpoints for DNSSEC keys (cryptokeys).

The id of a key is its key tag. Private keys can be uploaded, but are never returned.
"""

from collections.abc import Iterator
from functools import partial
from random import Random
from typing import Any, Final

import msgspec
from cryptography.exceptions import UnsupportedAlgorithm

from dns_node.cluster.operations.needs import plain
from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.keys import RSA_BITS_MAX, RSA_HASHES, digest_of
from dns_node.dns.dnssec.signing import ALGORITHMS, CSK, FLAGS, KSK, RSA_BITS, ZSK, SigningKey
from dns_node.features.dnssec.key_edits import KeyEdit, edit_key
from dns_node.features.dnssec.key_files import parse_key_files
from dns_node.features.dnssec.key_options import ANY_KEYS, make_keys
from dns_node.features.dnssec.signing_plans import find_inactive_keys
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.changes import REASON, answered, options_of
from dns_node.integrations.powerdns.lookup import AnyQuery, find_variant, find_zone, refuse_signing
from dns_node.integrations.powerdns.signing_fields import apply_signing_orders
from dns_node.interfaces.http.router import HttpReply
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.keys.zone_keys import ACTIVE, ENDING, STANDBY, ZoneSigningKey
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.signing.zone_signing import find_keys, is_ours
from dns_node.wire.dnssec_codes import ED448, ED25519, P256, P384, RSASHA1, RSASHA1_NSEC3
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import CDNSKEY, DNSKEY, SOA

RSA_BITS_MIN: Final = 1024
PRIVATE_KEY_CHARACTERS_MAX: Final = 4096
"""Enough for the largest RSA key that can sign. Longer keys take very long to validate."""
_CURVE_BITS: Final = {P256: 256, P384: 384, ED25519: 256, ED448: 456}
_NUMBERS: Final = {
    **ALGORITHMS, "ECDSA256": P256, "ECDSA384": P384,
    **{str(number): number for number in ALGORITHMS.values()},
}  # fmt: skip
_NAMES: Final = {
    **{number: name for name, number in ALGORITHMS.items()},
    RSASHA1: "RSASHA1", RSASHA1_NSEC3: "RSASHA1-NSEC3-SHA1",
}  # fmt: skip

_invalid: Final = partial(ActionError.of, Code.INVALID)


class KeyQuery(msgspec.Struct):
    """With *force*, a key is changed whatever DS records the parent zone has."""

    force: bool = False


class _Fields(msgspec.Struct):
    """The fields of a request for a key. *content* is the former name of *privatekey*."""

    keytype: str | None = None
    active: bool | None = None
    published: bool | None = None
    algorithm: str | int | None = None
    bits: int | None = None
    flags: int | None = None
    privatekey: str | None = None
    content: str | None = None


def _read_fields(call: Call) -> _Fields:
    try:
        return msgspec.convert(call.body or {}, _Fields, strict=False)
    except msgspec.ValidationError as error:
        raise _invalid(describe_decoding_error(error, "the request")) from None


def _find_keys(call: Call) -> dict[bytes, dict[str, Any]]:
    """Return the documents of the keys of the zone in the request path, by DNSKEY rdata."""
    secrets = call.api.store.keys()
    with call.api.store.snapshot() as snapshot:
        apex, header = find_zone(call, snapshot)
        is_signed_here = is_ours(snapshot, apex, header, secrets)
        node = snapshot.node(header.zone_id, apex) or {} if is_signed_here else {}
        own = find_keys(snapshot, apex, secrets) or find_inactive_keys(snapshot, apex, secrets)
    found: dict[bytes, dict[str, Any]] = {}
    for key in (*own.keys, *_published_keys(node)):
        found.setdefault(key.pair.dnskey, _describe(apex, node, key))
    return found


def _published_keys(node: Node) -> Iterator[ZoneSigningKey]:
    """Yield the keys as the records at the apex show them. Nothing more is known about the keys of
    other signers, or on a node that can't read private keys."""
    if DNSKEY not in node:
        return
    of_keys, of_data = (
        {rdata[2:3] + rdata[16:18] for rdata in node[rrtype].signatures} for rrtype in (DNSKEY, SOA)
    )
    for dnskey in node[DNSKEY].rdatas:
        public = SigningKey(dnskey, b"")
        role = CSK if public.name in of_keys & of_data else KSK if public.is_sep else ZSK
        state = ACTIVE if public.name in of_keys | of_data else STANDBY
        yield ZoneSigningKey(SigningKey(dnskey, b"", role), state)


def _describe(apex: WireName, node: Node, key: ZoneSigningKey) -> dict[str, Any]:
    """Return the document of *key*. It has `cds` if the parent should have its DS record now."""
    pair, digest = key.pair, digest_of(apex, key.pair.dnskey)
    ds = [f"{digest.tag} {digest.algorithm} {digest.digest_type} {digest.digest.hex()}"]
    is_offered = CDNSKEY in node and pair.dnskey in node[CDNSKEY].rdatas
    return {
        **({"cds": ds} if is_offered else {}), **({} if pair.role == ZSK else {"ds": ds}),
        "active": key.is_active, "algorithm": _NAMES.get(pair.algorithm, str(pair.algorithm)),
        "bits": _bits_of(pair), "dnskey": _dnskey_text(pair.dnskey),
        "flags": int.from_bytes(pair.dnskey[:2]), "id": pair.tag, "keytype": pair.role,
        "published": key.is_published, "type": "Cryptokey",
    }  # fmt: skip


def _dnskey_text(dnskey: bytes) -> str:
    """Return the record data with the public key in one piece: clients take the fourth word."""
    words = rdata_text(DNSKEY, dnskey).split()
    return " ".join((*words[:3], "".join(words[3:])))


def _bits_of(pair: SigningKey) -> int:
    if pair.algorithm not in RSA_HASHES:
        return _CURVE_BITS.get(pair.algorithm, 0)
    exponent_octets = int.from_bytes(pair.dnskey[4:5])  # RFC 3110 section 2.
    return int.from_bytes(pair.dnskey[5 + exponent_octets :]).bit_length()


def _find_key(call: Call, key_id: str) -> dict[str, Any]:
    for key in _find_keys(call).values():
        if str(key["id"]) == key_id:
            return key
    raise ActionError.of(Code.NOT_FOUND, "Not Found")


async def list_keys(call: Call) -> HttpReply:
    """List the keys of a zone, oldest first, with the DS records for its parent."""
    return replies.reply(list(_find_keys(call).values()))


async def show_key(call: Call) -> HttpReply:
    """Return one key of a zone."""
    return replies.reply(_find_key(call, call.path["key"]))


def _authorize(call: Call) -> WireName:
    """Return the apex of the zone in the request path, if the account may change its keys."""
    with call.api.store.snapshot() as snapshot:
        apex, _, view_name = find_variant(call, snapshot)
    if view_name:
        refuse_signing(apex)
    call.require(Need("apex", plain(apex)))
    return apex


async def add_key(call: Call[KeyQuery]) -> HttpReply:
    """Generate or import a key. By default, only the first key of a zone is active."""
    apex, fields, others = _authorize(call), _read_fields(call), list(_find_keys(call))
    pair = await call.api.store.plan(
        call.actor.name, lambda _: _make_pair(fields, others, call.api.rng)
    )
    is_active = not others if fields.active is None else fields.active
    edit = KeyEdit(pair.tag, is_active, fields.published is not False, added=pair)
    answered(await _edit(call, apex, edit))
    return replies.reply(_find_key(call, str(pair.tag)), 201)


def _make_pair(fields: _Fields, others: list[bytes], rng: Random) -> SigningKey:
    """Return the key that *fields* ask for. This can take seconds, so call it in a thread."""
    role = (fields.keytype or CSK).lower()
    if role not in FLAGS:
        raise _invalid("Invalid keytype: it can be ksk, zsk or csk")
    algorithm = _NUMBERS.get(str(fields.algorithm or P256).upper())
    if algorithm is None:
        raise _invalid(f"The algorithm can be {', '.join(ALGORITHMS)}, ecdsa256 or ecdsa384")
    bits = fields.bits or RSA_BITS
    if text := fields.privatekey or fields.content:
        pair = _parse_private_key(text, role)
    elif algorithm in RSA_HASHES and not RSA_BITS_MIN <= bits <= RSA_BITS_MAX:
        raise _invalid(f"An RSA key can have {RSA_BITS_MIN} to {RSA_BITS_MAX} bits")
    else:
        (pair,) = make_keys(algorithm, (role,), others, bits, rng=rng)
    if fields.algorithm and algorithm != pair.algorithm:
        raise _invalid(f"The private key has the algorithm {_NAMES[pair.algorithm]}")
    if fields.bits and fields.bits != _bits_of(pair):
        raise _invalid(f"This {_NAMES[pair.algorithm]} key has {_bits_of(pair)} bits")
    if fields.flags and fields.flags != FLAGS[role]:
        raise _invalid(f"A key of the keytype {role} has the flags {FLAGS[role]}")
    return pair


def _parse_private_key(text: str, role: str) -> SigningKey:
    if len(text) > PRIVATE_KEY_CHARACTERS_MAX:
        raise _invalid(f"The private key is longer than {PRIVATE_KEY_CHARACTERS_MAX} characters")
    try:
        (found,) = parse_key_files(text)
    except ValueError, TypeError, UnsupportedAlgorithm:  # Their messages may quote the key.
        hint = f"Give one key as pdnsutil exports it, of the algorithms {', '.join(ALGORITHMS)}."
        raise _invalid("Key could not be parsed.", hint) from None
    if found.pair.algorithm in RSA_HASHES and _bits_of(found.pair) < RSA_BITS_MIN:
        raise _invalid(f"An RSA key needs at least {RSA_BITS_MIN} bits")
    return SigningKey(FLAGS[role].to_bytes(2) + found.pair.dnskey[2:], found.pair.private, role)


async def change_key(call: Call[KeyQuery]) -> HttpReply:
    """Set whether a key is active and published. As in PowerDNS, `published` is true by default."""
    apex, tag, fields = (
        _authorize(call),
        _find_key(call, call.path["key"])["id"],
        _read_fields(call),
    )
    if fields.active is None:
        raise _invalid("Key 'active' not present or not a Bool")
    if fields.privatekey or fields.content:
        raise _invalid("The private key can't be changed.", "Add it as a new key.")
    answered(await _edit(call, apex, KeyEdit(tag, fields.active, fields.published is not False)))
    return replies.NO_CONTENT


async def delete_key(call: Call[KeyQuery]) -> HttpReply:
    """Delete one key. A zone that has no active key left is no longer signed. If a DS record may
    still need the last key, signing ends as after `DNSSEC off`, and all keys stay until then."""
    apex, tag = _authorize(call), _find_key(call, call.path["key"])["id"]
    answer, store = await _edit(call, apex, KeyEdit(tag, is_deleted=True)), call.api.store
    keys = find_keys(store.shared_snapshot(), apex, store.keys())
    is_last = len(_find_keys(call)) == 1 or (keys is not None and keys.delegation == ENDING)
    code = answer.code if isinstance(answer, Refused) else None
    if code == Code.NEEDS_FORCE or (code == Code.CONFLICT and is_last):
        await apply_signing_orders(call, apex, [("off", ANY_KEYS)])
    else:
        answered(answer)
    return replies.NO_CONTENT


async def _edit(call: Call, apex: WireName, edit: KeyEdit) -> Answer:
    options = msgspec.structs.replace(options_of(call), reason=f"{REASON}: {edit}")
    return await edit_key(call.api, call.actor, apex, edit, options)


_KEYS: Final = f"{replies.ZONES}/{{zone}}/cryptokeys"
ENDPOINTS: Final = (
    Endpoint("GET", _KEYS, list_keys, None, AnyQuery),
    Endpoint("POST", _KEYS, add_key, None, KeyQuery, Any),
    Endpoint("GET", f"{_KEYS}/{{key}}", show_key, None, AnyQuery),
    Endpoint("PUT", f"{_KEYS}/{{key}}", change_key, None, KeyQuery, Any),
    Endpoint("DELETE", f"{_KEYS}/{{key}}", delete_key, None, KeyQuery),
)
