"""Differential test: after an import, no client may do more than on the real old server, and the
report names the zone and the kind of each right that a client loses.

IMPORT_SEEDS is the number of generated configurations for each server.
"""

import json
import os
import re
import shlex
import socket
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from itertools import product
from random import Random
from typing import NamedTuple

import dns.message
import dns.opcode
import dns.rcode
import dns.tsig
import dns.update
import pytest

from dns_node.integrations.importing.model.differences import Gap, describe_gaps
from dns_node.integrations.importing.rights import SIGNED_REQUESTS
from tests.end_to_end.generated_access import (
    CATALOG,
    GENERATORS,
    KEYS,
    MEMBER,
    OPEN_ZONE,
    PRIMARY,
    SECONDARIES,
    SOURCES,
    ZONES,
    primary_server,
)
from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.test_moving_in import SECRET
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.long

ACTIONS = ("TXT", "AXFR", "www A", "www TXT", "a.www A", "mail TXT", "sub NS")
"""Query types, and the RRsets that updates add to."""
SECONDARY_ACTIONS = ("TXT", "AXFR", "NOTIFY", "www A")
CLIENTS = tuple(product(SOURCES, ("", *KEYS)))

_MARK = re.compile(rb"<(base|[\d./]{7,})>")
_KIND_WORDS = {
    "query": r"\bquery\b",
    "transfer": "(allows no|denies more|rights? to .*) ?transfer|provide-xfr|ALLOW-AXFR-FROM",
    "update": r"(allows no|denies more|rights? to .*) ?update|\bupdates\b|update-policy",
    "notify": "(allows no|denies more|rights? to .*) ?notify|allow-notify",
}
"""How a line of the report names each kind of right."""
_SERVER_SETTINGS = {
    "transfer": ("allow-axfr-ips: the loopback",),
    "update": ("lua-dnsupdate-policy-script",),
    "notify": ("trusted-notification-proxy",),
}
"""The settings of PowerDNS whose loss concerns one kind of right in all zones."""


class Request(NamedTuple):
    zone: str
    action: str
    source: str
    key: str

    @property
    def kind(self) -> str:
        """The right that the request needs."""
        if " " in self.action:
            return "update"
        return {"AXFR": "transfer", "NOTIFY": "notify"}.get(self.action, "query")


Outcomes = Mapping[Request, list[bytes]]


def successful_reply(port: int, request: Request) -> bytes:
    """Return the first message from the server at *port* if it carries out *request*, else b''."""
    if " " in request.action:
        message = dns.update.UpdateMessage(request.zone)
        name, rrtype = request.action.split()
        # Each client adds its own record: an update that changes nothing proves no right.
        value = f"10.0.{SOURCES.index(request.source)}.{('', *KEYS).index(request.key)}"
        message.add(name, 60, rrtype, f"{value}.invalid." if rrtype == "NS" else value)
    elif request.action == "NOTIFY":
        message = dns.message.make_query(request.zone, "SOA", flags=0)
        message.set_opcode(dns.opcode.NOTIFY)
    else:
        message = dns.message.make_query(request.zone, request.action, flags=0)
    if request.key:
        message.use_tsig(dns.tsig.Key(request.key, SECRET))
    with socket.create_connection(("127.0.0.1", port), 10, (request.source, 0)) as connection:
        connection.sendall(message.to_wire(prepend_length=True))
        # The reply is not parsed, since some servers don't sign their refusals.
        with connection.makefile("rb") as stream:
            reply = stream.read(int.from_bytes(stream.read(2)))
    return reply if reply and reply[3] & 0x0F == dns.rcode.NOERROR else b""


def outcomes(port: int, requests: Iterable[Request]) -> dict[Request, list[bytes]]:
    """Return the *requests* that succeed, each with the marked TXT records in its reply."""
    replies = {each: successful_reply(port, each) for each in requests}
    return {each: _MARK.findall(reply) for each, reply in replies.items() if reply}


def names_zone(report: str, zone: str, pattern: str) -> bool:
    """Return whether a line of the *report* about a difference names *zone* and has *pattern*."""
    # The cluster learns the members of a catalog later, so the report can name only the catalog.
    name = f"({zone}|{CATALOG})" if zone == MEMBER else zone
    subject = re.compile(rf"(zone|The others:.*) {name}\.")
    return any(subject.search(line) and re.search(pattern, line) for line in report.splitlines())


def is_loss_reported(request: Request, report: str, there: Outcomes, here: Outcomes) -> bool:
    """Return whether the *report* names the zone and the kind of right that *request* has lost.
    *there* and *here* are the outcomes on the old server and on the node."""
    zone, kind, unsigned = request.zone, request.kind, request._replace(key="")
    if names_zone(report, zone, f"{_KIND_WORDS[kind]}|member zones .* are missing"):
        return True
    if request.key and kind == "query" and f"the key {request.key} has no rights" in report:
        return True
    may_query = request._replace(action="TXT") in here
    if kind in ("transfer", "update") and not may_query and f"{zone}. is private" in report:
        return True
    if kind == "update" and not request.key:
        rules = "".join(re.findall("Not taken over, since it needs no key: (.*)", report))
        for rule in rules.split("; "):
            if rule.startswith("allow update") and (zone in rule or " on " not in rule):
                return True
    if request.key and kind != "query" and unsigned in there:
        if unsigned in here:
            return SIGNED_REQUESTS in report
        if is_loss_reported(unsigned, report, there, here):
            return True
    return any(setting in report for setting in _SERVER_SETTINGS.get(kind, ()))


def is_change_reported(request: Request, report: str) -> bool:
    """Return whether the *report* says that *request* gets other records than before."""
    pattern = "mod-geoip .* missing" + ("|a key .* without the geoip" if request.key else "")
    if request.kind == "transfer":
        pattern = "transfers contain the geoip"
    return names_zone(report, request.zone, pattern)


def is_known_gain(request: Request, there: Outcomes, here: Outcomes) -> bool:
    """Return whether *request* succeeds here for a reason that holds for every zone."""
    if request.kind == "notify":
        return request.source == PRIMARY or request.key == (SECONDARIES.get(request.zone) or None)
    # A signed query reveals nothing new to a client that could ask without its key.
    unsigned = request._replace(key="")
    return request.kind == "query" and unsigned in there and here.get(unsigned) == here[request]


def wait_for_transfers(primary: OldServer, zones: Iterable[str]) -> None:
    """Wait until the *primary* has sent *zones*. Queries can't tell, since they may be refused."""

    def are_sent() -> bool:
        log = (primary.folder / "log").read_text()
        return all(re.search(rf"\[{zone}\.\] .XFR, outgoing, .*finished", log) for zone in zones)

    eventually(are_sent, 30, "the old server's transfers")


def copy_secondaries(node: Newcomer, report: str) -> None:
    """Run the command that the *report* prints for the secondary zones, and wait for them."""
    for command in re.findall("SETTINGS transfers.secondaries .*", report):
        words = shlex.split(command)
        node.cluster.done(0, *words)
        entries = json.loads(words[-1])
        zones = [each["zone"] for each in entries]
        zones += [MEMBER for each in entries if each.get("catalog")]

        def are_copied(zones: list[str] = zones) -> bool:
            listed = node.cluster.done(0, "ZONES").out
            return all(zone in listed for zone in zones)

        eventually(are_copied, 30, "the node's transfers")


@pytest.mark.needs("knotd")
@pytest.mark.parametrize(
    "program", [pytest.param(name, marks=pytest.mark.needs(name)) for name in GENERATORS]
)
@pytest.mark.parametrize("seed", range(int(os.environ.get("IMPORT_SEEDS", "1"))))
def test_clients_gain_nothing_and_losses_are_reported(newcomer, tmp_path, program, seed):
    (tmp_path / "old").mkdir()
    primary = primary_server(tmp_path / "primary")
    old, arguments, copied = GENERATORS[program](Random(seed), tmp_path / "old", primary.port)
    cases = *product(ZONES, ACTIONS), *product(copied, SECONDARY_ACTIONS)
    requests = [Request(*case, *client) for case in cases for client in CLIENTS]
    with ExitStack() as stack:
        for server in primary, old:
            server.start()
            stack.callback(server.stop)
        wait_for_transfers(primary, copied)
        done = newcomer.bring(*arguments)
        report = done.stdout
        print(old.file.read_text(), report)
        has_gap = describe_gaps({Gap.ADMITS_MORE}) in report
        assert done.returncode == (has_gap or "its records are missing" in report), done.stderr
        copy_secondaries(newcomer, report)
        there = outcomes(old.port, requests)
        # Keys and rules take effect together, so the imported ones are in force once a later is.
        newcomer.cluster.done(0, f"ACCOUNT last tsig hmac-sha256:{SECRET} allow transfer")
        port, last = newcomer.cluster.ports[0], Request(OPEN_ZONE, "AXFR", "127.0.0.1", "last")
        eventually(lambda: successful_reply(port, last), 20, "the keys to be known")
        here = outcomes(port, requests)
    gained = [each for each in here if each not in there and not is_known_gain(each, there, here)]
    lost = [each for each in there if each not in here]
    silent = [each for each in lost if not is_loss_reported(each, report, there, here)]
    changed = [
        (each, there[each], here[each])
        for each in there.keys() & here.keys()
        # The first message of a transfer from PowerDNS has only the SOA record.
        if there[each] not in ([], here[each]) and not is_change_reported(each, report)
    ]
    assert here.keys() & there.keys()
    assert not (gained or silent or changed), (
        f"gained: {gained[:6]}\nlost silently: {silent[:6]}\nother records: {changed[:6]}"
    )
