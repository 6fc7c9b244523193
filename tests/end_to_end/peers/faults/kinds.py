"""The catalogue of faults. Most kinds combine a situation with a symptom, as in ``near-silent``."""

from collections.abc import Iterator
from dataclasses import replace
from fnmatch import fnmatchcase

from tests.end_to_end.peers.faults import behaviours
from tests.end_to_end.peers.faults.fault import LONG_S, Fault, Place, Probe, Setup
from tests.end_to_end.peers.kinds.odd_transport import lower_case
from tests.end_to_end.peers.kinds.rejections import REACTIONS
from tests.end_to_end.peers.servers import Behaviour, Exchange

SYMPTOMS: dict[str, tuple[str, Behaviour]] = {
    "silent": REACTIONS["dropped"],
    "servfail": REACTIONS["servfail"],
    "refused": REACTIONS["refused"],
    "lame": REACTIONS["root-referral"],
    "formerr": REACTIONS["old-formerr"],
    "malformed": REACTIONS["malformed"],
    "expired": ("expired signatures", behaviours.expire_signatures),
    "unsigned": ("no DNSSEC records", behaviours.remove_signatures),
    "wrong-keys": ("unknown keys", behaviours.use_wrong_keys),
    "bad-denials": ("denials without proofs", behaviours.remove_proofs),
    "bad-ds": ("damaged DS records", behaviours.damage_ds),
    "silent-tcp": ("truncation, and no reply over TCP", behaviours.truncate_and_ignore_tcp),
    "drops-edns": ("no reply to EDNS", behaviours.if_edns(Exchange.drop)),
    "rejects-edns": ("FORMERR for EDNS", behaviours.if_edns(REACTIONS["old-formerr"][1])),
    "ignores-edns": ("replies without EDNS", behaviours.ignore_edns),
    "lower-case": ("questions repeated in lower case", lower_case),
    "closes": ("connections closed without a reply", behaviours.close_connection),
    "down": ("all queries and connections lost", behaviours.cut_line),
    "unrouted": ("no route to any server", Exchange.drop),
    "lossy": ("a fifth of the datagrams lost", behaviours.lose_some),
    "slow": ("a round trip of 650 ms", behaviours.go_by_satellite),
    "congested": ("a round trip of 1.2 s, and a queue", behaviours.congestion()),
}
_OF_SERVERS = (
    "silent servfail refused lame formerr malformed expired unsigned wrong-keys bad-denials"
    " silent-tcp drops-edns rejects-edns ignores-edns"
)
_ALSO_LONG = (
    "near-expired all-silent all-servfail all-lame all-expired all-drops-edns providers-silent"
    " line-down router-down tls-down"
)
_ALSO_AT_START = "line-down line-slow router-down tls-down"

Kinds = Iterator[tuple[str, Fault]]


def _combine(prefix: str, situation: str, symptoms: str, **fields) -> Kinds:
    for symptom in symptoms.split():
        text, behaviour = SYMPTOMS[symptom]
        yield f"{prefix}-{symptom}", Fault(f"{situation}: {text}.", behaviour, **fields)


def _of_name_servers() -> Kinds:
    text = "The nearer two of four name servers"
    yield from _combine("near", text, f"{_OF_SERVERS} lower-case", faulty_count=2)
    text = "The nearer seven of eight name servers"
    yield from _combine("most", text, "silent refused expired", server_count=8, faulty_count=7)
    yield from _combine("all", "All name servers", _OF_SERVERS, server_count=2, working=())
    text = "All name servers of unsigned zones"
    fields = {"server_count": 2, "is_signed": False}
    # None of the peers takes silence as a reason to stop using EDNS with a server that had it.
    yield from _combine("insecure", text, "drops-edns", working=(), **fields)
    yield from _combine("insecure", text, "rejects-edns lower-case", **fields)
    text = "All name servers, for two of their zones"
    fields = {"server_count": 2, "working": (Probe.OTHER_ZONE,), "spares_other_zones": True}
    yield from _combine("some-zones", text, "silent refused formerr expired rejects-edns", **fields)
    text = "The nearer two of the parent's four servers"
    symptoms = "bad-ds expired unsigned"
    yield from _combine("near-parent", text, symptoms, place=Place.PARENT, faulty_count=2)
    text = "All servers of the parent"
    known = (Probe.NEW_NAME, Probe.MISSING_NAME)
    yield from _combine("parent", text, "bad-ds silent", place=Place.PARENT, working=known)
    text = "Four of six name servers without glue, and their four domains"
    fields = {"place": Place.PROVIDER, "server_count": 6, "faulty_count": 4, "is_at_start": True}
    yield from _combine("provider", text, "silent refused", **fields)
    text = "All name servers without glue, and their domains"
    fields = {"place": Place.PROVIDER, "working": (), "is_at_start": True}
    yield from _combine("providers", text, "silent", **fields)
    text = "The servers of the root and the top-level domains"
    yield from _combine("root", text, "silent", place=Place.ROOT, working=known)


def _of_upstreams() -> Kinds:
    text = "The nearer of two upstreams"
    fields = {"place": Place.UPSTREAM, "setup": Setup.TWO_UPSTREAMS, "faulty_count": 1}
    yield from _combine("near-upstream", text, "silent servfail unsigned", **fields)
    text = "The upstream of dnsmasq, for two zones"
    fields = {"place": Place.UPSTREAM, "working": (Probe.OTHER_ZONE,), "spares_other_zones": True}
    symptoms = "rejects-edns silent"
    yield from _combine("router-some-zones", text, symptoms, setup=Setup.ROUTER, **fields)
    fields = {"place": Place.UPSTREAM, "working": ()}
    text = "The upstream of dnsmasq"
    yield from _combine("router", text, "unsigned", setup=Setup.ROUTER, **fields)
    yield from _combine("tls", "A TLS upstream", "closes", setup=Setup.TLS, **fields)
    text = "A filtering upstream that has a reserve"
    yield from _combine("reserve", text, "silent", setup=Setup.RESERVE, is_signed=False, **fields)


def _of_lines() -> Kinds:
    outage = {"place": Place.LINE, "working": ()}
    yield from _combine("line", "The line", "lossy slow congested", place=Place.LINE)
    yield from _combine("line", "The line", "down", **outage)
    yield from _combine("line", "The line", "unrouted", removes_routes=True, **outage)
    for prefix, text, setup in (
        ("router", "The line behind dnsmasq", Setup.ROUTER),
        ("tls", "The line to a TLS upstream", Setup.TLS),
    ):
        yield from _combine(prefix, text, "congested", place=Place.LINE, setup=setup)
        yield from _combine(prefix, text, "down", setup=setup, **outage)
    text = "The line to a filtering upstream and its reserve"
    fields = {"place": Place.LINE, "setup": Setup.RESERVE, "is_signed": False}
    yield from _combine("reserve", text, "slow congested", **fields)


def _all_kinds() -> Kinds:
    for kind, fault in (*_of_name_servers(), *_of_upstreams(), *_of_lines()):
        yield kind, fault
        if kind in _ALSO_AT_START.split():
            text = f"{fault.description} The resolver starts during the fault."
            yield f"{kind}-at-start", replace(fault, description=text, is_at_start=True)
        if kind in _ALSO_LONG.split():
            text = f"{fault.description} The fault lasts {LONG_S} s."
            yield f"{kind}-long", replace(fault, description=text, duration_s=LONG_S)


FAULTS = dict(_all_kinds())


def matching(*patterns: str) -> list[str]:
    """Return the names of the kinds that match one of the shell *patterns*."""
    return [kind for kind in FAULTS if any(fnmatchcase(kind, each) for each in patterns)]
