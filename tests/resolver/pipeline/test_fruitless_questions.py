"""One client floods a zone with names that do not exist; others are served as ever."""

import mmap

import dns.edns
import dns.flags
import dns.message
import dns.query
import dns.rcode
import pytest

from dns_node.dns.answer.shared_block import SharedBlock, TimedSecret
from dns_node.transports.native_core import CHOICE_VARIABLE, PYTHON
from tests.resolver.pipeline.clients import addresses, ask, codes, replies_of, send_many, until
from tests.resolver.pipeline.upstream import Upstream, stub
from tests.transports.conftest import WITH_CORE
from tests.transports.worker_process import WorkerProcess

FLOODER, BYSTANDER = "127.0.2.1", "127.0.3.1"
SLOWLY = {"limits": {"negative_answers_per_s": 1}}
"""So low that a slow test does not outlast the limit."""


@pytest.fixture(params=[PYTHON, WITH_CORE])
def worker(own_zones, data_path, monkeypatch, request):
    """A worker that asks a server of ours for `example`, by either data path."""
    monkeypatch.setenv(CHOICE_VARIABLE, request.param)
    with Upstream() as server, WorkerProcess(own_zones, **stub(server, **SLOWLY)) as worker:
        worker.server = server
        ask(worker, "first.example.", source=BYSTANDER)
        yield worker


def flood(worker, number=50):
    """Ask for names that do not exist, from one address; return what it got."""
    found = []
    for count in range(number):
        found += replies_of(send_many(worker, [f"no{count}.example."], clients=1))
    return found


def test_a_client_over_the_limit_is_sent_to_tcp_and_told_why(worker):
    found = flood(worker)
    turned_away = [reply for reply in found if reply.flags & dns.flags.TC]
    assert found[0].rcode() == dns.rcode.NXDOMAIN
    assert len(turned_away) == worker.count()["recursion_over_fruitless"] >= 40
    assert all(not reply.answer and not reply.authority for reply in turned_away)
    # It has its address: that counts anew, once.
    assert ask(worker, "no-tcp.example.", tcp=True, source=FLOODER).rcode() == dns.rcode.NXDOMAIN
    refused = ask(worker, "web.example.", tcp=True, source=FLOODER)
    assert refused.rcode() == dns.rcode.REFUSED and codes(refused) == [0]
    assert "do not exist or fail" in refused.options[0].text
    asked = len(worker.server.asked)
    flood(worker)
    assert len(worker.server.asked) <= asked + 5, "its servers are left alone"


def test_others_have_new_names_of_the_same_zone_resolved(worker):
    flood(worker)
    assert ask(worker, "no-such.example.", source=BYSTANDER).rcode() == dns.rcode.NXDOMAIN
    assert addresses(ask(worker, "web.example.", source="127.0.3.2")) == ["192.0.2.1"]
    assert addresses(ask(worker, "first.example.", source=FLOODER)), "what is kept is for all"


def test_a_cookie_shows_that_the_client_is_there(worker):
    secret = TimedSecret(0, 1 << 40, bytes(16))
    SharedBlock(mmap.mmap(worker.block_fd, 0)).put_secrets((secret,))
    flood(worker)
    option = dns.edns.GenericOption(10, b"clientck")
    reply = ask(worker, "web.example.", source=FLOODER, options=[option])
    assert reply.rcode() == dns.rcode.BADCOOKIE
    [cookie] = [one for one in reply.options if one.otype == 10]
    option = dns.edns.GenericOption(10, cookie.to_wire())
    assert addresses(ask(worker, "web.example.", source=FLOODER, options=[option]))


def test_both_data_paths_have_one_account(worker):
    flood(worker)
    # What the native core never asks, Python does.
    turned_away = ask(worker, "web.example.", "NAPTR", source=FLOODER)
    assert turned_away.flags & dns.flags.TC
    until(lambda: worker.count()["recursion_in_flight"] == 0, "nothing is left behind")
