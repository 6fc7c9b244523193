"""The DNSSEC console command: signs a zone, or shows its signing status."""

import msgspec

from dns_node.dns.dnssec.signing import ALGORITHMS, KSK, ZSK
from dns_node.features.dnssec import actions
from dns_node.features.dnssec.commands import KEY_ORDERS, ORDERS
from dns_node.features.dnssec.signing_state import SigningState
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.replies import VerbReply, reply_to
from dns_node.service.actions.verb import Invocation, Verb, as_parse_error, verb
from dns_node.service.changes.answer import Answer, Done
from dns_node.service.changes.request import FORCE
from dns_node.service.changes.zone_signing import find_keys
from dns_node.service.signing.zone_keys import ENDING, time_text
from dns_node.wire.names import ParseError, name_text, parse_name

_ORDERS = "|".join(order for order in ORDERS if order != "no-zonemd")
_KEYS = "|".join((*ALGORITHMS, "separate", "combined", KSK, ZSK))
PLACES = f"zone {_ORDERS} {_KEYS} {_KEYS}"
DETAILS = (
    "With only a zone, shows whether the zone is signed, and the DS record for its parent.\n"
    "on signs the zone with a new key; from then on, every change is signed as it is made. Give\n"
    "the DS record that it prints to the registrar, or add it to the parent zone, but not before\n"
    "the time that it names: until then, resolvers may have cached answers without signatures.\n"
    f"Algorithms: {', '.join(ALGORITHMS)}.\n"
    "The first one is used unless you name another.\n"
    "One key signs everything; with separate, a KSK signs the keys and a ZSK the records.\n"
    "To take over a zone that was signed elsewhere, load it, then use dns-node import-keys.\n"
    "With force, signatures that were made elsewhere are replaced instead, whenever they arrive.\n"
    "roll replaces the key, step by step, so that no resolver notices. DNSSEC zone says what it\n"
    "waits for; once, you have to replace the DS record in the parent zone. That is not needed if\n"
    "only the ZSK is replaced. The algorithm stays unless you name another, or it uses SHA-1.\n"
    "manual makes each step wait for DNSSEC zone step; automatic ends that. step force also says\n"
    "that the parent zone has the new DS record, if this node can't find out.\n"
    "nsec3 hashes the names of the zone, against zone walking; nsec shows them again, and\n"
    "makes smaller answers. opt-out is nsec3 without records for delegations that have no DS.\n"
    "zonemd adds a digest of the whole zone (RFC 8976): other servers check their copies with it.\n"
    "zonemd off removes it.\n"
    "add-key 256 3 13 BASE64 publishes another signer's DNSKEY record; remove-key withdraws it.\n"
    "off removes the signatures. If the parent zone has a DS record, CDS records ask for its\n"
    "removal, and the signatures stay until no cache has it; on cancels that. off force removes\n"
    "them at once: validating resolvers that have the DS record can't resolve the zone then."
)


@verb(Verb(
    actions.USAGE, "sign a zone, or show its DS record", DETAILS,
    rank=370, is_write=True, options=("reason", FORCE, "wait"), places=PLACES,
))  # fmt: skip
def read_dnssec(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of DNSSEC: ``zone [order [keys]]``."""
    name, word, *others = [*text.split(), "", ""][: max(2, len(text.split()))]
    word = "" if word.lower() == "status" else word.lower()
    if word == "zonemd" and [other.lower() for other in others] == ["off"]:
        word, others = "no-zonemd", []
    if not name or word not in ("", *ORDERS):
        raise actions.usage_error()
    dnskey = None
    if word in KEY_ORDERS:
        dnskey, others = " ".join(others), []
    wish = actions.read_key_options(word, others)
    try:
        apex = parse_name(name.removesuffix(".") + ".")
    except ParseError as error:
        raise bad_line(f"{error}.") from None
    path = {"zone": name_text(apex)}
    if not word:
        return Invocation(actions.show_signing, path, render=_describe, explain=as_parse_error)
    order = {
        "order": word,
        "dnskey": dnskey,
        "algorithm": {number: name for name, number in ALGORITHMS.items()}.get(wish.algorithm or 0),
        "keys": {True: "separate", False: "combined", None: None}[wish.is_separate],
        "only": wish.only or None,
        "private_keys": [other for other in others if ":" in other],
    }
    body = msgspec.convert(order, actions.SigningOrder)
    return Invocation(actions.order_signing, path, body=body, render=_render_order)


def _render_order(answer: Answer, call: Call) -> VerbReply:
    reply = reply_to(answer, f"DNSSEC {call.path['zone']}")
    if not isinstance(answer, Done) or (call.body.order == "off" and not _is_ending(call)):
        return reply
    return VerbReply((*_describe(actions.report_signing(call), call).lines, *reply.lines))


def _is_ending(call: Call) -> bool:
    store = call.api.store
    with store.snapshot() as snapshot:
        zone_keys = find_keys(snapshot, call.name("zone"), store.keys())
    return zone_keys is not None and zone_keys.delegation == ENDING


def _describe(report: actions.SigningReport, call: Call) -> VerbReply:
    name, state, progress = call.path["zone"], report.state, report.progress
    if state.is_awaited:
        how = "is not there yet. It is signed as soon as it arrives."
        if report.has_zone:
            how = f"is not signed here yet: {progress or state.step}."
        if not state.ds:
            return VerbReply((f"{name} {how}",))
        when = f"DNSSEC {name} then says when the parent zone may have this DS record:"
        return VerbReply((f"{name} {how} {when}", state.ds))
    if state.is_elsewhere:
        return VerbReply((f"{name} was signed elsewhere, and is served as it is",))
    if not state.ds:
        return VerbReply((f"{name} is not signed; {progress or f'DNSSEC {name} on signs it'}",))
    offer = f"The parent zone is here too. To have its DS record maintained: DELEGATE {name}"
    return VerbReply((
        f"{name} is signed here. {_introduce_ds(state)}",
        state.ds,
        *filter(None, (state.step, progress, state.warning)),
        *([offer] if state.may_delegate else []),
        *(f"Key of another signer: DNSKEY {key}" for key in state.other_keys),
        *(["Its names are hidden (NSEC3)"] if state.is_hashed else []),
        *(["It has a ZONEMD record"] if state.has_digest else []),
        *([f"Manual mode: DNSSEC {name} step takes a step."] if state.is_manual else []),
    ))  # fmt: skip


def _introduce_ds(state: SigningState) -> str:
    if state.is_ending:
        return (
            "The signatures are removed when neither the parent zone nor a cache has this DS "
            "record:"
        )
    if not state.is_early:
        kept = f"The cluster keeps this DS record in {state.parent}:"
        return kept if state.parent else "The parent zone needs this DS record:"
    # The next whole minute: the time must not be too early.
    until = (
        time_text(state.ds_from_ms + 59_999)
        if state.ds_from_ms
        else "the time that this command shows on a voter"
    )
    if state.parent:
        return f"The cluster adds this DS record to {state.parent} at {until}:"
    wait = f"Wait until {until}, when no cache has unsigned answers."
    return f"{wait} Then the parent zone needs this DS record:"
