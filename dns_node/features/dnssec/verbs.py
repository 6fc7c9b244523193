"""The DNSSEC console command: signs a zone, or shows its signing status."""

import sys
from collections.abc import Sequence
from typing import Annotated, Final, Literal

import msgspec
from msgspec import structs

from dns_node.config.durations import parse_duration
from dns_node.diagnostics.messages import warning_line
from dns_node.dns.dnssec.signing import ALGORITHMS, KSK, ZSK
from dns_node.features.dnssec import actions
from dns_node.features.dnssec.signing_state import SigningState
from dns_node.service.actions.arguments import Zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, Remainder, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.replies import REFUSED, VerbReply, parse_error, reply_to
from dns_node.service.actions.results import options_of
from dns_node.service.actions.verb import Invocation, Topic, Verb, as_parse_error
from dns_node.service.keys.zone_keys import ENDING, LIFETIME_S_MIN, time_text
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.requests.request import FORCE
from dns_node.service.signing.zone_signing import find_keys
from dns_node.service.slices import Slices
from dns_node.wire.names import name_text

DNSSEC: Final = Verb(
    "DNSSEC",
    "sign a zone, or show its DS record",
    "After on, every change is signed as it is made. Give the DS record that it prints to the "
    "registrar, but not before the time that it names: until then, resolvers may have cached "
    "answers without signatures.\n\n"
    "With on, or alone, ZONE may be a pattern in which * stands for any characters. DNSSEC * on "
    "signs all zones, except secondary zones, and DNSSEC * lists their DS records.\n\n"
    "A CHOICE is an algorithm, combined (one key, the default) or separate (a KSK and a ZSK). "
    "For roll, it may also be ksk or zsk, to replace only that key. The algorithms are "
    f"{', '.join(ALGORITHMS)}; the first is the default.\n\n"
    "To take over a zone that was signed elsewhere, load it, then use dns-node import-keys. With "
    "on force, signatures that were made elsewhere are replaced instead, whenever they arrive.\n\n"
    "resign repairs a zone that does not validate: it replaces all signatures and key records, "
    "using the keys that the cluster has stored. A rollover goes on.\n\n"
    "During a rollover, DNSSEC ZONE says what it waits for. You have to replace the DS record in "
    "the parent zone once, unless only the ZSK is replaced. The algorithm stays unless you name "
    "another, or it uses SHA-1. step force does not wait for servers that are behind, and also "
    "says that the parent zone has the new DS record, if this node can't find out.\n\n"
    "With a lifetime, such as 90d, 26w or 1y, the cluster begins each rollover itself. An alarm "
    "tells you when the DS record has to be replaced. The default is unlimited.\n\n"
    "nsec3 hashes the names of the zone, against zone walking; nsec makes smaller answers. opt-out "
    "is nsec3 without records for delegations that have no DS.\n\n"
    "After off, CDS records ask the parent zone to remove its DS record, and the signatures stay "
    "until no cache has it; on cancels that. If the record is gone already, they stay for two "
    "days. off force removes them at once: validating resolvers that have the DS record can't "
    "resolve the zone then.",
    rank=370,
    topic=Topic.ZONES,
)
_OPTIONS: Final = (*NAMES, FORCE)
_CHOICES: Final = (*ALGORITHMS, "separate", "combined")
_EFFECTS: Final = {
    "on": "sign", "resign": "replace all signatures of",
    "roll": "begin a key rollover of", "step": "take the next rollover step of",
    "manual": "wait for your order before each rollover step of",
    "automatic": "take rollover steps automatically for",
    "lifetime": "change the key lifetimes of",
    "nsec": "use NSEC in", "nsec3": "use NSEC3 in", "opt-out": "use NSEC3 with opt-out in",
    "zonemd": "add a ZONEMD record to", "no-zonemd": "remove the ZONEMD record of",
    "add-key": "publish the key in", "remove-key": "withdraw the key from", "off": "stop signing",
}  # fmt: skip
"""Describes each order in the reply to a dry run."""


def _read_lifetime_s(text: str) -> int:
    if text.lower() in ("unlimited", "off"):
        return 0
    lifetime_s = parse_duration(text)
    if not lifetime_s:
        raise bad_line(f'"{text[:40]}" is not a lifetime.', "Examples: 90d, 26w, 1y, unlimited.")
    if lifetime_s < LIFETIME_S_MIN and text.lower().endswith("m"):
        raise bad_line("m stands for minutes, not months.", "Write days, such as 180d.")
    return lifetime_s


KeyLifetime = Annotated[int, Kind("TIME", _read_lifetime_s, lambda _: ("90d", "1y", "unlimited"))]
KeyChoice = Annotated[str, Kind("CHOICE", complete=lambda _: _CHOICES)]
RollChoice = Annotated[str, Kind("CHOICE", complete=lambda _: (*_CHOICES, KSK, ZSK))]
Dnskey = Annotated[str, Remainder(lambda words: " ".join(each.text for each in words))]
_EXAMPLE_KEY: Final = "256 3 15 l02Woi0iS8Aa25FQkUd9RMzZHJpBoRQwAQEX1SxZJA4="


@form(
    DNSSEC,
    "ZONE",
    "show whether a zone is signed, and its DS record",
    example="DNSSEC example.com",
    also=("ZONE status|show",),
)
def show_signing(zone: Zone) -> Invocation:
    path = {"zone": name_text(zone)}
    if actions.is_pattern(zone):
        query = actions.SignedZonesQuery(path["zone"], limit=sys.maxsize)
        return Invocation(actions.SigningActions.list_signing, query=query, render=_render_list)
    return Invocation(
        actions.SigningActions.show_signing, path, render=_render_status, explain=_explain_missing
    )


async def _render_list(found: actions.SignedZones, call: Call) -> VerbReply:
    lines, slices = [], Slices(call.api.reactor)
    for name, zone in found.zones.items():
        await slices.rest()
        if zone.ds and zone.ds_early:
            when = f", not before {time_text(zone.ds_from_ms + 59_999)}" if zone.ds_from_ms else ""
            lines.append(f"; too early{when}: {zone.ds}")
        else:
            lines.append(zone.ds or f"; {name} needs no DS record from this cluster")
    return VerbReply(tuple(lines) or ("; no zone matches",))


def _explain_missing(error: Exception, call: Call) -> VerbReply | None:
    reply = as_parse_error(error, call)
    if reply and call.path["zone"].count(".") == 1:  # A word such as "status" is hardly a zone.
        hint = "For example: DNSSEC example.com. ZONE list shows the zones."
        return parse_error(bad_line("DNSSEC needs the name of a zone on this server.", hint))
    return reply


@form(
    DNSSEC,
    "ZONE on [CHOICE...]",
    "sign a zone with a new key",
    example=("DNSSEC example.com on", "DNSSEC example.com on ED25519 separate"),
    writes=_OPTIONS,
)
def sign(zone: Zone, choice: Sequence[KeyChoice] = ()) -> Invocation:
    return _order(zone, "on", choice)


@form(
    DNSSEC,
    "ZONE resign",
    "sign a zone afresh with its stored keys, from any state",
    example="DNSSEC example.com resign",
    writes=_OPTIONS,
)
def resign(zone: Zone) -> Invocation:
    return _order(zone, "resign")


@form(
    DNSSEC,
    "ZONE off",
    "remove the signatures as soon as that is safe",
    example="DNSSEC example.com off",
    writes=_OPTIONS,
)
def unsign(zone: Zone) -> Invocation:
    return _order(zone, "off")


@form(
    DNSSEC,
    "ZONE roll [CHOICE...]",
    "replace keys step by step, so that no resolver notices",
    example="DNSSEC example.com roll",
    writes=_OPTIONS,
)
def roll(zone: Zone, choice: Sequence[RollChoice] = ()) -> Invocation:
    return _order(zone, "roll", choice)


@form(
    DNSSEC,
    "ZONE lifetime TIME [ROLE]",
    "replace keys on a schedule; unlimited ends that",
    example="DNSSEC example.com lifetime 1y",
    writes=_OPTIONS,
)
def set_lifetime(
    zone: Zone, time: KeyLifetime, role: Literal["ksk", "zsk"] | None = None
) -> Invocation:
    body = actions.SigningOrder("lifetime", only=role, lifetime_s=time)
    path = {"zone": name_text(zone)}
    return Invocation(actions.SigningActions.order_signing, path, body=body, render=_render_order)


@form(
    DNSSEC,
    "ZONE step",
    "take the next step of a rollover",
    example="DNSSEC example.com step",
    writes=_OPTIONS,
)
def step(zone: Zone) -> Invocation:
    return _order(zone, "step")


@form(
    DNSSEC,
    "ZONE manual",
    "make each step of a rollover wait for you",
    example="DNSSEC example.com manual",
    writes=_OPTIONS,
)
@form(
    DNSSEC,
    "ZONE automatic",
    "let rollovers proceed by themselves (the default)",
    example="DNSSEC example.com automatic",
    writes=_OPTIONS,
)
def set_mode(zone: Zone, manual: bool = False) -> Invocation:
    return _order(zone, "manual" if manual else "automatic")


@form(
    DNSSEC,
    "ZONE opt-out",
    "use NSEC3 with opt-out",
    example="DNSSEC example.com opt-out",
    writes=_OPTIONS,
)
@form(
    DNSSEC,
    "ZONE nsec",
    "use NSEC (the default)",
    example="DNSSEC example.com nsec",
    writes=_OPTIONS,
)
@form(DNSSEC, "ZONE nsec3", "use NSEC3", example="DNSSEC example.com nsec3", writes=_OPTIONS)
def set_denial(zone: Zone, nsec3: bool = False, opt_out: bool = False) -> Invocation:
    return _order(zone, "opt-out" if opt_out else "nsec3" if nsec3 else "nsec")


@form(
    DNSSEC,
    "ZONE zonemd",
    "add a digest with which other servers check their copies (RFC 8976)",
    example="DNSSEC example.com zonemd",
    also=("ZONE zonemd on",),
    writes=_OPTIONS,
)
def add_digest(zone: Zone) -> Invocation:
    return _order(zone, "zonemd")


@form(
    DNSSEC,
    "ZONE zonemd off",
    "remove the digest",
    example="DNSSEC example.com zonemd off",
    writes=_OPTIONS,
)
def remove_digest(zone: Zone) -> Invocation:
    return _order(zone, "no-zonemd")


@form(
    DNSSEC,
    "ZONE remove-key DNSKEY",
    "withdraw another signer's key",
    example=f"DNSSEC example.com remove-key {_EXAMPLE_KEY}",
    writes=_OPTIONS,
)
@form(
    DNSSEC,
    "ZONE add-key DNSKEY",
    "publish another signer's key",
    example=f"DNSSEC example.com add-key {_EXAMPLE_KEY}",
    writes=_OPTIONS,
)
def change_other_key(zone: Zone, dnskey: Dnskey, add_key: bool = False) -> Invocation:
    return _order(zone, "add-key" if add_key else "remove-key", dnskey=dnskey)


def _order(
    zone: Zone, order: str, choices: Sequence[str] = (), dnskey: str | None = None
) -> Invocation:
    wish = actions.read_key_options(order, choices)
    fields = {
        "order": order,
        "dnskey": dnskey,
        "algorithm": {number: name for name, number in ALGORITHMS.items()}.get(wish.algorithm or 0),
        "keys": {True: "separate", False: "combined", None: None}[wish.is_separate],
        "only": wish.only or None,
        "private_keys": [each for each in choices if ":" in each],
    }
    path, body = {"zone": name_text(zone)}, msgspec.convert(fields, actions.SigningOrder)
    run = actions.SigningActions.order_signing
    if actions.is_pattern(zone):
        return Invocation(run, path, body=body, explain=_explain_stop)
    return Invocation(run, path, body=body, render=_render_order)


def _explain_stop(error: Exception, call: Call) -> VerbReply | None:
    """Leave out the usual "nothing changed", because some zones may have been signed."""
    if not isinstance(error, ActionError):
        return None
    return VerbReply((f"REFUSED DNSSEC {call.path['zone']}: {error.summary}",), REFUSED)


def _render_order(answer: Answer, call: Call[object, actions.SigningOrder]) -> VerbReply:
    name, options = call.path["zone"], options_of(call)
    if isinstance(answer, Done) and options.is_dry_run:
        # The records of the trial have keys that will never be used, and must not be copied.
        effect = [f"would {_EFFECTS[call.body.order]} {name}"] if answer.has_changed else []
        if effect and call.api.store.shared_snapshot().zone(call.name("zone")) is None:
            effect.append(
                warning_line(f"there is no zone {name} yet; this applies once it arrives")
            )
        preview = reply_to(structs.replace(answer, extent=None), f"DNSSEC {name}", options)
        return VerbReply((*effect, *preview.lines))
    reply = reply_to(answer, f"DNSSEC {name}", options)
    if not isinstance(answer, Done) or (call.body.order == "off" and not _is_ending(call)):
        return reply
    return VerbReply((*_describe(actions.report_signing(call), call).lines, *reply.lines))


def _is_ending(call: Call) -> bool:
    store = call.api.store
    with store.snapshot() as snapshot:
        zone_keys = find_keys(snapshot, call.name("zone"), store.keys())
    return zone_keys is not None and zone_keys.delegation == ENDING


def _warn_of_missing_zone(report: actions.SigningReport, call: Call) -> list[str]:
    """Return a warning if the awaited zone may be a host or a mistyped name."""
    if report.has_zone:
        return []
    name = call.path["zone"]
    with call.api.store.snapshot() as snapshot:
        above = snapshot.enclosing_zone(call.name("zone"))
    if above and not call.read_filter().may_read_zone(above[0]):
        above = None
    what = f"is a name in the zone {name_text(above[0])}" if above else "is not a zone here."
    return [warning_line(f"{name} {what} If you expect no such zone, write: DNSSEC {name} off")]


def _render_status(report: actions.SigningReport, call: Call) -> VerbReply:
    reply = _describe(report, call)
    return VerbReply((*reply.lines, str(report.fault))) if report.fault else reply


def _describe(report: actions.SigningReport, call: Call) -> VerbReply:
    name, state, progress = call.path["zone"], report.state, report.progress
    if state.is_awaited:
        how = "is not there yet. It is signed as soon as it arrives."
        if report.has_zone:
            how = f"is not signed here yet: {progress or state.step}."
        if not state.ds:
            return VerbReply((f"{name} {how}",))
        when = f"DNSSEC {name} then says when the parent zone may have this DS record:"
        return VerbReply((f"{name} {how} {when}", state.ds, *_warn_of_missing_zone(report, call)))
    if state.is_elsewhere:
        lines = [f"{name} was signed elsewhere, and is served as it is"]
        if state.warning:
            lines.append(f"{state.warning} The command is: DNSSEC {name} resign")
        return VerbReply(tuple(lines))
    if not state.ds:
        return VerbReply((f"{name} is not signed; {progress or f'DNSSEC {name} on signs it'}",))
    offer = f"The parent zone is here too. To have its DS record maintained: DELEGATE {name}"
    shortcut = f"If the zone never had a DS record, you need not wait: DNSSEC {name} off force"
    return VerbReply((
        f"{name} is signed here. {_introduce_ds(state)}",
        state.ds,
        *filter(None, (state.step, progress, state.warning)),
        *map(str, state.schedule),
        *([offer] if state.may_delegate and not state.is_ending else []),
        *([shortcut] if state.is_ending and not (state.is_waiting or state.parent) else []),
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
