"""What is accepted can be applied: all that use settings take each value that the doors accept."""

import gc
import json
import re
from contextlib import suppress
from urllib.request import Request

import msgspec
import pytest
from twisted.internet.testing import MemoryReactorClock
from twisted.web.client import URI

from dns_node.config.child_arguments import private_parts, worker_settings
from dns_node.config.cluster_settings import parse_setting
from dns_node.config.launch import Arguments, prepare, with_shared
from dns_node.config.secondary_servers import parse_secondary
from dns_node.config.shared_settings import LIVE, find_unreadable
from dns_node.config.worker_settings import WorkerSettings
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.settings import answer_settings
from dns_node.integrations.directadmin.client import PanelClient
from dns_node.resolver.feeds.policy_settings import feed_zones
from dns_node.resolver.pipeline.worker_resolver import Resolving
from dns_node.service.requests.compose import zone_template
from dns_node.transfers.catalog import member_owner
from dns_node.transports.answering import Answering
from dns_node.transports.lan_watcher import LanWatcher
from dns_node.transports.native_core import NoNativeError, load_core, make_core
from dns_node.wire.names import NAME_OCTETS_MAX, parse_name
from tests.worlds import WORLD

TEXTS = [
    "a", ".", "@", "*", "..", "a..b", "a b", "-", "{id}" * 60, "{zone}", "ns1.{zone}", "é.example",
    "xn--zzzzzz.example", "a." * 126, "x" * 64, "www.example.com", "\\255.example", "any", "0",
    "192.0.2.1", "192.0.2.1:0", "192.0.2.1:53", "192.0.2.0/24", "192.0.2.1#a b", "192.0.2.1#ns.x",
    "0.0.0.0/0", "::/0", "2001:db8::1", "[2001:db8::1]:53", "fe80::1%eth0", "fe80::%1/64",
    "64:ff9b::/96", "64:ff9b::%1/96", "::ffff:192.0.2.1", "http://x", "http://a..b/", "http://*/",
    "http://x:99999/", "http://[fe80::1%eth0]/", "https://lists.example/hosts.txt", "http://x/é",
    "http://-/", "http://a._.b/", "ads.example until 2027-01-31", "a until 9999-12-31T23:59-14:00",
    "a until 0001-01-01T00:00+14:00", "allow read", "192.0.2.1 key a on *", "12h", "9999w",
    "/run/x.sock", "/" * 300, "\udcff", "\0", "\n", "",
]  # fmt: skip
"""Texts that are right somewhere, and look right elsewhere."""

OBJECTS = {
    "recursion.routes": {"suffix": "corp.example", "servers": ["192.0.2.1"]},
    "transfers.secondaries": {"zone": "a.example", "primaries": ["192.0.2.1"]},
    "directadmin.servers": {
        "hostname": "da.example", "account": "da", "url": "https://da.example", "username": "admin",
    },
    "backends.servers": {"name": "b", "type": "coredns_mysql"},
}  # fmt: skip
"""An item of each setting that is a list of objects."""


def candidates(name):
    """Return values for a setting, most of them wrong."""
    expected = LIVE[name].shape.expected
    limits = re.search(r"from (\d+) to (\d+)", expected)
    words = re.findall(r'"([^"]+)"', expected)
    plain = [True, False, None, 0, *map(int, limits.groups() if limits else ()), *words, *TEXTS]
    yield from plain
    yield from ([each] for each in plain)
    yield from ({text: ["0"]} for text in TEXTS)
    example = OBJECTS.get(name, {})
    for key in example:
        yield from ([{**example, key: each}] for each in plain)
        yield from ([{**example, key: [each]}] for each in plain)


def accepted(name):
    """Return the values that the doors take, as the log has them."""
    found = {}
    for value in candidates(name):
        try:
            stored = parse_setting(LIVE[name], json.dumps(value))
        except InputError:
            continue
        found[stored] = None
    return [text for text in found if text is not None]


def complain(what, error):
    """Fail where a worker would log a fault."""
    raise AssertionError(what) from error


def use(launch):
    """Give the settings of *launch* to the workers and to all else that reads them."""
    gc.collect(0)
    json.loads(private_parts(launch)["node"])
    given = msgspec.convert(json.loads(json.dumps(worker_settings(launch))), WorkerSettings)
    answering = Answering(Counters(), complain, clock=WORLD.clock)
    with suppress(NoNativeError):
        answering.native = make_core(load_core())
    given = LanWatcher(MemoryReactorClock(), answering, lambda: None).prepare(given)
    answers, has_native = answer_settings(given), answering.native is not None
    answering.configure(answers)
    resolving = Resolving(answering, MemoryReactorClock(), world=WORLD)
    resolving.apply(answers.recursion, given.recursion)
    resolving.begin_stop()
    assert (answering.native is not None) == has_native

    settings = launch.settings
    for zone in feed_zones(settings.recursion):
        parse_name(zone["name"])
        if "url" in zone:
            Request(zone["url"]).full_url.encode("ascii")
    zone_template(parse_name("example.com"), settings.auto_zones)
    transfers = settings.transfers
    assert all(map(parse_secondary, transfers.notify))
    if transfers.catalog:
        owner = member_owner(parse_name(transfers.catalog), parse_name("example.com"))
        assert len(owner) <= NAME_OCTETS_MAX
    for server in settings.directadmin.servers:
        PanelClient(None, server, "password", world=WORLD)
        URI.fromBytes(server.url.encode())
    if settings.alarms.webhook:
        URI.fromBytes(settings.alarms.webhook.encode())


@pytest.fixture
def manual_collection():
    """Turn off automatic garbage collection, as a worker does. It could run in the thread that
    reads netlink, which may not free native objects."""
    gc.disable()
    yield
    gc.collect()
    gc.enable()


@pytest.mark.long
@pytest.mark.usefixtures("manual_collection")
@pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning")
def test_every_value_that_is_accepted_can_be_applied(tmp_path):
    base = prepare(Arguments(home=str(tmp_path)))
    values = {name: accepted(name) for name in LIVE}
    assert sum(map(len, values.values())) > 500
    for turn in range(max(map(len, values.values()))):
        shared = {name: found[turn % len(found)] for name, found in values.items() if found}
        assert find_unreadable(base.settings, shared) == {}
        try:
            use(with_shared(base, shared))
        except Exception:
            for name, text in shared.items():  # Which one is it?
                try:
                    use(with_shared(base, {name: text}))
                except Exception as error:
                    raise AssertionError(f"{name} was accepted as {text}") from error
            raise
