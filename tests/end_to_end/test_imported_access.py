"""Differential test: after an import, no client may do more than on the real old server, and the
report mentions each zone in which a client may do less.

IMPORT_SEEDS is the number of generated configurations for each server.
"""

import os
import re
import socket
from itertools import product
from random import Random
from typing import NamedTuple

import dns.message
import dns.rcode
import dns.tsig
import dns.update
import pytest

from dns_node.integrations.importing.rights import SIGNED_REQUESTS
from tests.end_to_end.generated_access import GENERATORS, KEYS, OPEN_ZONE, SOURCES, ZONES
from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.test_moving_in import SECRET, newcomer  # noqa: F401
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.long

ACTIONS = ("SOA", "AXFR", "www A", "www TXT", "a.www A", "mail TXT", "sub NS")
"""Query types, and the RRsets that updates add to."""


class Request(NamedTuple):
    zone: str
    action: str
    source: str
    key: str


def successful_reply(port: int, request: Request) -> bytes:
    """Return the first message from the server at *port* if it carries out *request*, else b''."""
    if " " in request.action:
        message = dns.update.UpdateMessage(request.zone)
        name, rrtype = request.action.split()
        # Each client adds its own record: an update that changes nothing proves no right.
        value = f"10.0.{SOURCES.index(request.source)}.{('', *KEYS).index(request.key)}"
        message.add(name, 60, rrtype, f"{value}.invalid." if rrtype == "NS" else value)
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


def is_reported(request: Request, report: str, old: OldServer, allowed: set[Request]) -> bool:
    """Return whether the *report* accounts for the refusal of *request*. *allowed* has the requests
    that the *old* server carries out."""
    if request.key and request._replace(key="") in allowed and SIGNED_REQUESTS in report:
        return True
    if request.key and f"Key {request.key} not taken over" in report:
        return True
    if request.action == "AXFR" and "allow-axfr-ips:" in report:
        return True
    if " " in request.action and "lua-dnsupdate-policy-script" in report:
        return True
    lines = old.file.read_text().splitlines()
    for line in report.splitlines():
        if place := re.search(r"\.conf:(\d+)", line):
            names = re.findall(r"zone\d\.example", " ".join(lines[int(place[1]) - 1 :]))
            if request.zone in line or names[:1] == [request.zone]:
                return True
        elif re.search("(?i)not (taken over|imported)|^warning", line):
            is_general = " " in request.action and re.search("allow update(?! on)", line)
            if request.zone in line or is_general:
                return True
    return False


@pytest.mark.parametrize(
    "program", [pytest.param(name, marks=pytest.mark.needs(name)) for name in GENERATORS]
)
@pytest.mark.parametrize("seed", range(int(os.environ.get("IMPORT_SEEDS", "1"))))
def test_clients_gain_nothing_and_losses_are_reported(newcomer, tmp_path, program, seed):  # noqa: F811
    (tmp_path / "old").mkdir()
    old, arguments = GENERATORS[program](Random(seed), tmp_path / "old")
    requests = [Request(*each) for each in product(ZONES, ACTIONS, SOURCES, ("", *KEYS))]
    old.start()
    try:
        done = newcomer.bring(*arguments)
        there = {each for each in requests if successful_reply(old.port, each)}
    finally:
        old.stop()
    assert done.returncode == 0, done.stdout + done.stderr
    # Keys and rules take effect together, so the imported ones are in force once a later key is.
    newcomer.cluster.done(0, f"ACCOUNT last tsig hmac-sha256:{SECRET} allow transfer")
    port, last = newcomer.cluster.ports[0], Request(OPEN_ZONE, "AXFR", "127.0.0.1", "last")
    eventually(lambda: successful_reply(port, last), 20, "the keys to be known")
    here = {each for each in requests if successful_reply(port, each)}
    print(old.file.read_text(), done.stdout)
    # A signed query reveals nothing new to a client that could ask without its key.
    public = {each for each in here if each.action == "SOA" and each._replace(key="") in there}
    gained = sorted(here - there - public)
    lost = sorted(each for each in there - here if not is_reported(each, done.stdout, old, there))
    assert here & there
    assert not gained and not lost, f"gained: {gained[:6]}\nlost silently: {lost[:6]}"
