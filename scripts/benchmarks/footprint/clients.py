"""The users of a small installation. Each function raises an error if the server fails them."""

import contextlib
import http.client
import random
import re
import subprocess
import time

import dns.message
import dns.query
import dns.rcode

from metrics.node_control import NodeControl
from scripts.benchmarks import machine
from scripts.benchmarks.browsing.clients import Question
from scripts.benchmarks.footprint.servers import PORTS
from scripts.benchmarks.real_cluster import WAIT_S, done, until
from scripts.benchmarks.server import Server, write_file

ADD_DEVICE = "DEVICE add Tablet 02:00:00:00:00:20"

_SITES = 3000
_ANSWERED_SHARE_MIN = 0.99
_IDLE_SHARE_MAX = 0.03
_SCREENS = (
    "status alarms zones settings setup blocking blocking/catalog resolver/policy statistics "
    "queries?stored=true"
)


def home_questions(rng: random.Random, blocked: list[str], count: int) -> list[Question]:
    """Return *count* questions for sites of falling popularity; every eighth site is blocked."""
    names = [
        blocked[site * len(blocked) // _SITES] if site % 8 == 3 else f"www.site{site}.example"
        for site in range(_SITES)
    ]
    drawn = rng.choices(names, [1 / rank for rank in range(1, _SITES + 1)], k=count)
    return [Question(name, rng.choice(("A", "AAAA"))) for name in drawn]


def play(server: Server, questions: list[Question], options: str = "-c 100") -> None:
    """Send *questions* with dnsperf and its *options*."""
    lines = "".join(f"{name} {rrtype}\n" for name, rrtype in questions)
    words = f"dnsperf -s 127.0.0.1 -p {server.port} -n 1 -D -q 20 {options}".split()
    path = write_file(server.directory / "questions", lines)
    report = subprocess.check_output([*words, "-d", path], text=True)
    answered = sum(map(int, re.findall(r"(?:NOERROR|NXDOMAIN) (\d+)", report)))
    assert answered >= len(questions) * _ANSWERED_SHARE_MIN, report


def ask(server: Server, name: str, rrtype: str = "A") -> dns.message.Message:
    """Return the reply to one question, with signatures."""
    query = dns.message.make_query(name, rrtype, want_dnssec=True)
    return dns.query.udp(query, "127.0.0.1", 5, server.port)


def wait_until_blocked(server: Server, name: str) -> None:
    """Return when *server* blocks *name*."""

    def check() -> None:
        time.sleep(0.1)  # These queries are logged too.
        assert ask(server, name).rcode() == dns.rcode.NXDOMAIN, f"{name} is not blocked"

    until(check)


def wait_until_idle(server: Server) -> None:
    """Return when *server* has been nearly idle for three seconds, or after `WAIT_S`."""
    for _ in range(round(WAIT_S / 3)):
        before_s = machine.spent_s([server.pid])
        time.sleep(3)
        # The sum falls when a process ends.
        if abs(machine.spent_s([server.pid]) - before_s) < 3 * _IDLE_SHARE_MAX:
            return


def administer(node: Server, *lines: str) -> str:
    """Run the console commands *lines*, and return the token of a new administrator."""
    control = until(lambda: NodeControl("0", str(node.directory / "data")))
    with contextlib.closing(control):
        control.timeout(WAIT_S)
        for line in (*lines, "ACCOUNT add visitor administrator"):
            reply = control.run(line)
            done(reply)
    return str(re.findall(r"visitor_\w+", reply[1])[0])


def fetch(path: str, token: str) -> bytes:
    """Return the body at *path* of the node's HTTP port."""
    connection = http.client.HTTPConnection("127.0.0.1", PORTS["http"], timeout=WAIT_S)
    with contextlib.closing(connection):
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        reply = connection.getresponse()
        body = reply.read()
    assert reply.status == 200, (path, body)
    return body


def visit_page(token: str) -> None:
    """Fetch the web page, and the data of its main screens."""
    fetch("/", token)
    for path in _SCREENS.split():
        fetch(f"/v1/{path}", token)
