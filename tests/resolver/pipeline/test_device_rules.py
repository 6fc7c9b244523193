"""A worker with rules for single devices: its caches, the native core and WHY."""

import time
from random import Random

import dns.message
import dns.query
import dns.rrset
import pytest

from dns_node.config.schedules import compose_instant
from dns_node.transports.native_core import CHOICE_VARIABLE, NATIVE, PYTHON
from tests.needs import need
from tests.resolver.pipeline.test_control_requests import run
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.worker_process import WorkerProcess, settings_of

TABLET, TABLET_IN_LAB, PHONE, OTHER = (f"127.0.0.{number}" for number in (2, 3, 4, 5))
DEVICES = [{"name": "Tablet", "addresses": [TABLET, TABLET_IN_LAB]}]
LAB = {"name": "lab", "networks": [TABLET_IN_LAB], "blocked_names": ["c.example"]}
RULES = [
    {"device": "Tablet", "blocked_names": ["a.example"]},
    {"device": PHONE, "blocked_names": ["b.example"]},
]


def ask(worker, name, source, rrtype="A"):
    query = dns.message.make_query(name, rrtype)
    return dns.query.udp(query, "127.0.0.1", 8, worker.port, source=source)


def blocked(worker, *sources):
    return [
        "".join(label for label in "abc" if not ask(worker, f"{label}.example.", source).answer)
        for source in sources
    ]


@pytest.fixture(params=[NATIVE, PYTHON])
def worker(request, own_zones, monkeypatch):
    if request.param == NATIVE:
        need("native")
    monkeypatch.setenv(CHOICE_VARIABLE, request.param)
    with Upstream() as server, WorkerProcess(own_zones, **forward(server)) as made:

        def configure(**more):
            settings = settings_of(**forward(server)) | {"devices": DEVICES} | more
            made.send({"do": "settings", "settings": settings})
            made.count()

        made.configure = configure
        yield made


def test_each_device_gets_its_rules_on_top_of_its_present_view_also_from_the_cache(worker):
    worker.configure(views=[LAB], device_rules=RULES)
    sources = OTHER, TABLET, TABLET_IN_LAB, PHONE
    assert blocked(worker, *sources) == ["", "a", "ac", "b"]
    before = worker.count()["recursion_questions"]
    assert blocked(worker, *sources) == ["", "a", "ac", "b"]
    assert worker.count()["recursion_questions"] == before
    why = {"name": "a.example.", "type": 1, "is_fresh": False}
    assert run(worker, "why", device="Tablet", **why)["blocked_by"]
    assert not run(worker, "why", device=PHONE, **why)["blocked_by"]


def test_no_device_gets_the_cached_replies_of_another_after_a_change(worker):
    worker.configure(device_rules=RULES)
    assert blocked(worker, TABLET, PHONE) == ["a", "b"]
    worker.configure(device_rules=RULES, devices=[{"name": "Tablet", "addresses": [OTHER]}])
    assert blocked(worker, PHONE, OTHER, TABLET) == ["b", "a", ""]
    worker.configure(device_rules=RULES[1:])
    assert blocked(worker, TABLET, PHONE) == ["", "b"]


def test_only_the_first_query_of_a_device_falls_back_and_it_has_local_and_special_names(worker):
    def fallbacks():
        return sum(count for name, count in worker.count().items() if "recursion_fallback" in name)

    local = {"name": "nas.example.", "type": "A", "value": "10.0.0.1"}
    worker.configure(device_rules=RULES, local_names=[local])
    ask(worker, "first.example.", TABLET)
    before = fallbacks()
    assert blocked(worker, TABLET) == ["a"] and fallbacks() == before
    found = [str(ask(worker, name, TABLET).answer[0][0]) for name in ("nas.example.", "localhost.")]
    assert found == ["10.0.0.1", "127.0.0.1"]


class AliasingUpstream(Upstream):
    """Makes `to-NAME` an alias of NAME, and gives every name addresses of both families."""

    def reply_to(self, query, is_tcp=False):
        reply = dns.message.make_response(query, recursion_available=True)
        name, rrtype = str(query.question[0].name).lower(), query.question[0].rdtype
        if name.startswith("to-"):
            reply.answer.append(dns.rrset.from_text(name, 7200, "IN", "CNAME", name[3:]))
        address = "192.0.2.1" if rrtype == 1 else "2001:db8::1"
        reply.answer.append(
            dns.rrset.from_text(name.removeprefix("to-"), 7200, "IN", rrtype, address)
        )
        return reply


@pytest.mark.needs("native")
def test_devices_share_only_the_cached_replies_that_their_rules_do_not_affect(
    own_zones, monkeypatch
):
    own = [
        {},
        {"blocked_names": ["a.example"]},
        {"allowed_names": ["b.example"]},
        {"paused_until": compose_instant(time.time() + 3600)},
        {"filter_aaaa_names": ["c.example."]},
        {"safe_search": True},
    ]
    rules = [{"device": f"127.0.1.{number + 1}", **each} for number, each in enumerate(own)]
    sources = [OTHER, *(each["device"] for each in rules)]
    names = ["www.bing.com.", *(f"{to}{label}.example." for to in ("", "to-") for label in "abcd")]
    questions = [
        (name, rrtype, source) for name in names for rrtype in (1, 28) for source in sources
    ]

    def answers(path, seed):
        monkeypatch.setenv(CHOICE_VARIABLE, path)
        found = {}
        settings = forward(server, policy={"blocked_names": ["b.example"]})
        with WorkerProcess(own_zones, **settings) as worker:
            worker.send(
                {"do": "settings", "settings": settings_of(**settings) | {"device_rules": rules}}
            )
            worker.count()
            for name, rrtype, source in Random(seed).sample(questions, len(questions)):
                reply = ask(worker, name, source, rrtype)
                rrsets = [(str(each[0]), each.ttl > 3600) for each in reply.answer]
                found[name, rrtype, source] = reply.rcode(), rrsets
            return found, worker.count()["message_cache_hits"]

    with AliasingUpstream() as server:
        expected, _ = answers(PYTHON, 0)
        for seed in range(3):
            found, hits = answers(NATIVE, seed)
            assert found == expected and hits > len(questions) / 3
