"""Core and Python agree on replies, logs and top lists for clients behind routers or with ids."""

import base64
import json
import time
from contextlib import closing
from random import Random

import dns.edns
import dns.message
import dns.rrset
import msgspec
import pytest

from dns_node.config.devices_section import hash_id
from dns_node.config.worker_settings import Access, Logging, WorkerSettings
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.neighbours import Neighbours
from dns_node.dns.answer.respond import identify
from dns_node.dns.answer.settings import answer_settings
from dns_node.query_log.events import Lines
from dns_node.query_log.lines import line_of
from dns_node.transports.answering import Answering
from dns_node.transports.framing import frame
from dns_node.transports.native import NativeReader
from dns_node.wire.transport import TCP, TLS
from tests.dns.answer.dict_view import wire, zone_from_text
from tests.dns.answer.example_zones import EXAMPLE, OTHER
from tests.dns.answer.test_devices import read
from tests.model.native import native
from tests.transports.worker_process import fill
from tests.worlds import WORLD

pytestmark = pytest.mark.needs("native")

LOCAL = ("127.0.0.1", 53)
ROUTER, ROUTER_AND_RESOLVER, HOST = "10.0.0.1", "2001:db8::1", "10.0.0.2"
MACS = [f"00:00:5e:00:53:f{digit}" for digit in "abcde"]
ADDRESSES = ["10.0.0.7", "10.0.0.8", "10.0.0.9", "10.1.0.9", "192.0.2.1", "2001:db8::7"]
PHONE, LAPTOP, WATCH = "phone-0123456789", "laptop-0123456789", "w" * 63
DEVICES = [
    {"name": "Tablet", "addresses": ["10.0.0.7"], "macs": [MACS[0]], "ids": ["tab"]},
    {"name": "Ignored", "addresses": ["10.0.0.8"], "macs": [MACS[1]], "ids": ["quiet"]},
    {"name": "Printer", "macs": [MACS[2]], "ids": ["ink"]},
    {"name": "Phone", "ids": [PHONE], "roaming": True},
    {"name": "Laptop", "ids": [LAPTOP], "roaming": True},
    {"name": "Watch", "ids": [WATCH], "roaming": True},
]
VIEWS = [
    {"name": "home", "networks": ["10.0.0.0/24"], "zones": ["other"], "devices": ["Laptop"]},
    {"name": "kids", "devices": ["tablet", "2001:db8::7", "Phone", "console"]},
    {"name": "guests", "networks": ["10.1.0.0/16"], "devices": [MACS[3], "tv"], "recursion": False},
]
WITH_RULES = ["printer", "10.0.0.7", "10.0.0.9", MACS[4], "2001:db8::7", "Watch"]
SETTINGS = answer_settings(
    WorkerSettings(
        access=Access(
            recursion=("10.0.0.0/24",),
            routers=(ROUTER, ROUTER_AND_RESOLVER),
            client_subnet=(ROUTER_AND_RESOLVER,),
        ),
        views=read("views", VIEWS),
        devices=read("devices", DEVICES),
        device_rules=read("device_rules", [{"device": each} for each in WITH_RULES]),
        logging=Logging(ignored_clients=("Ignored",)),
    )
)


class Log(list):
    """A query log that keeps the fields of its lines, except for the time."""

    def put(self, item):
        line = item.octets if isinstance(item, Lines) else line_of(item, "node", 0)
        self.append(list(json.loads(line).items())[1:])
        return True


def make_answering(reader, core):
    answering, log = (
        Answering(Counters(), lambda what, error: pytest.fail(repr(error)), clock=WORLD.clock),
        Log(),
    )
    answering.native, answering.reader = core, reader
    answering.configure(SETTINGS)
    answering.use_logs([log], "node", 0)
    return answering, log


@pytest.fixture
def core():
    return native.Core()


@pytest.fixture
def reader(core, tmp_path):
    fill(tmp_path, zone_from_text("example.", EXAMPLE, 1), zone_from_text("other.", OTHER, 2))
    with closing(NativeReader(core, tmp_path)) as opened:
        yield opened


def an_option(random):
    """Return an option that names a client; one in five is damaged."""
    if random.randrange(2):
        text = random.choice(MACS)
        octets = bytes.fromhex(text.replace(":", ""))
        forms = [octets, base64.b64encode(octets), text.encode(), text.upper().encode()]
        code, data = random.choice([65001, 65073]), random.choice(forms)
    else:
        address = random.choice(ADDRESSES)
        bits = (128 if ":" in address else 32) - random.choice([0, 0, 0, 1, 8])
        code, data = 8, dns.edns.ECSOption(address, bits).to_wire()
    if not random.randrange(5):
        at = random.randrange(len(data))
        data = data[:at] + random.choice([b"", b":", b"=", b"+", b"\xff"]) + data[at + 1 :]
    return dns.edns.GenericOption(code, data)


def a_query(random, name, **keys):
    options = [an_option(random) for _ in range(random.randrange(4))]
    return dns.message.make_query(name, "A", options=options, **keys).to_wire()


@pytest.mark.parametrize("seed", range(4))
def test_replies_log_lines_and_top_lists_equal_those_of_python(core, reader, seed):
    random = Random(seed)
    (fast, fast_log), (python, python_log) = (make_answering(reader, one) for one in (core, None))
    for answering in (fast, python) if seed % 2 else ():
        answering.use_neighbours(Neighbours(["10.0.0.0/24", "2001:db8::/64"]), None)
        answering.update_neighbours({HOST: MACS[0], ROUTER: MACS[3], ROUTER_AND_RESOLVER: MACS[2]})
    for _ in range(500):  # The samples of the top lists hold all of them.
        client = Client(random.choice([ROUTER, ROUTER, ROUTER_AND_RESOLVER, HOST]), 4000, TCP)
        name = random.choice(["www.example.", "nosuch.example.", "other."])
        query = a_query(random, name, flags=0, use_edns=int(random.random() < 0.05))
        python.begin()
        expected = python.answer(query, client, LOCAL)
        python.end()
        assert fast.serve_stream(frame(query), client, LOCAL, 1, 0)[2] == frame(expected)
    assert fast_log == python_log
    assert {dict(line)["view"] for line in fast_log} == {"home", "kids", "guests", None}
    top = fast.take_top()
    assert top == python.take_top()
    assert top["clients"].keys() & MACS == {MACS[0], MACS[2]}


class Sink(list):
    """Keeps the events that dnstap would get, except for their time."""

    def put(self, event):
        self.append(msgspec.structs.replace(event, at_s=0))
        return True


@pytest.mark.parametrize("has_sink", [False, True])
@pytest.mark.parametrize("seed", range(4))
def test_an_id_has_the_same_effects_as_in_python(core, reader, seed, has_sink):
    random = Random(seed)
    (fast, fast_log), (python, python_log) = (make_answering(reader, one) for one in (core, None))
    for answering in (fast, python):
        answering.sinks = [Sink()] if has_sink else []
        if seed % 2:
            answering.use_neighbours(Neighbours([f"{HOST}/32"]), None)
            answering.update_neighbours({HOST: MACS[0]})
    logged_ids = ["tab", "ink", "console", "tv", PHONE, LAPTOP, WATCH]
    for _ in range(500):
        address = random.choice([ROUTER, ROUTER_AND_RESOLVER, HOST, *ADDRESSES])
        claimed_id = random.choice([*logged_ids, "quiet", "tablet", "unlisted", "", hash_id(PHONE)])
        client = Client(address, 4000, TLS, claimed_id=claimed_id)
        name = random.choice(["www.example.", "nosuch.example.", "other."])
        query = a_query(random, name, flags=0, use_edns=int(random.random() < 0.05))
        if random.random() < 0.05:
            query = query[:14]
        python.begin()
        expected = python.answer(query, client, LOCAL)
        python.end()
        assert fast.serve_stream(frame(query), client, LOCAL, 1, 0)[2] == frame(expected)
    assert fast_log == python_log and fast.sinks == python.sinks
    assert {dict(line).get("device_id") for line in fast_log} == {
        *logged_ids[:4],
        *map(hash_id, logged_ids[4:]),
        None,
    }
    assert fast.take_top() == python.take_top()


def test_a_device_gets_the_cached_reply_of_its_view_and_its_rules(core, reader):
    random, client, now_s = Random(0), Client(ROUTER, 4000, TCP), time.time()
    make_answering(reader, core)
    scopes = {"home": 5, "kids": 6, "guests": 7, "": 8}
    core.configure_recursion([ROUTER], 1 << 20)
    core.configure_scopes(list(scopes.values()))
    for number in range(len(WITH_RULES)):
        for view_number, scope in enumerate(scopes.values()):
            core.set_device_scope(number, view_number, scope + 10 * (number + 1))
    for scope in range(100):
        reply = dns.message.make_response(dns.message.make_query("far.test.", "A"))
        reply.answer.append(dns.rrset.from_text("far.test.", 60, "IN", "A", f"192.0.2.{scope}"))
        core.cache().put((wire("far.test."), 1, 1, False, False, scope), reply.to_wire(), 60, now_s)
    core.renew()
    for _ in range(200):
        query = a_query(random, "far.test.")
        found = identify(query, client, SETTINGS)
        view_name, number = found.view_name, SETTINGS.views.rules_of(found.sender).number
        scope = scopes[view_name] + (0 if number is None else 10 * (number + 1))
        reply = dns.message.from_wire(core.respond(query, ROUTER, 4000, "tcp", now_s))
        expected = [] if view_name == "guests" else [f"192.0.2.{scope}"]
        assert [rrset[0].address for rrset in reply.answer] == expected


@pytest.mark.parametrize("is_native", [True, False])
def test_an_address_from_a_router_gets_the_mac_address_of_that_neighbour(core, reader, is_native):
    answering, log = make_answering(reader, core if is_native else None)
    answering.use_neighbours(Neighbours(["10.0.0.0/24"]), None)
    answering.update_neighbours({HOST: MACS[0], ROUTER: MACS[3]})
    client = Client(ROUTER, 4000, TCP)
    for address in (HOST, "10.0.0.9"):
        options = [dns.edns.ECSOption(address, 32)]
        query = dns.message.make_query("www.example.", "A", options=options).to_wire()
        if is_native:
            answering.serve_stream(frame(query), client, LOCAL, 1, 0)
        else:
            answering.begin()
            answering.answer(query, client, LOCAL)
            answering.end()
    assert [dict(line)["view"] for line in log] == ["kids", "home"]
