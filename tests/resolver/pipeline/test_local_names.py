"""A worker with local names: views, caches, the native core and WHY."""

import dns.message
import dns.query
import pytest

from dns_node.transports.native_core import CHOICE_VARIABLE, NATIVE, PYTHON
from tests.needs import need
from tests.resolver.pipeline.clients import addresses, ask
from tests.resolver.pipeline.test_control_requests import run
from tests.resolver.pipeline.test_views import LAB, with_lab
from tests.resolver.pipeline.upstream import Upstream
from tests.transports.worker_process import WorkerProcess, settings_of

WEB = "web.example."
ENTRIES = [
    {"name": WEB, "type": "A", "value": "10.0.0.1"},
    {"name": WEB, "type": "A", "value": "10.0.0.2", "view": "lab"},
    {"name": "*.apps.example.", "type": "CNAME", "value": "other.example."},
    {"name": "own.", "type": "CNAME", "value": "www.ours."},
    {"name": "*.ours.", "type": "A", "value": "10.0.0.3"},
    {"name": "missing.", "type": "CNAME", "value": "missing.ours."},
    {"name": "delegated.", "type": "CNAME", "value": "a.sub.ours."},
]


def last_value(worker, name, source="127.0.0.1"):
    query = dns.message.make_query(name, "A")
    return str(dns.query.udp(query, "127.0.0.1", 8, worker.port, source=source).answer[-1][0])


@pytest.mark.parametrize("path", [NATIVE, PYTHON])
def test_local_names_replace_cached_answers_and_are_cached_by_view(own_zones, monkeypatch, path):
    if path == NATIVE:
        need("native")
    monkeypatch.setenv(CHOICE_VARIABLE, path)
    with Upstream() as server, WorkerProcess(own_zones, **with_lab(server, server)) as worker:

        def configure(**more):
            settings = settings_of(**with_lab(server, server)) | more
            worker.send({"do": "settings", "settings": settings})

        def count_uncached():
            before = worker.count()["recursion_questions"]
            assert last_value(worker, WEB) == "10.0.0.1"
            assert last_value(worker, WEB, LAB) == "10.0.0.2"
            assert len(ask(worker, "a.apps.example.").answer) == 2
            assert not ask(worker, WEB, "AAAA").answer
            return worker.count()["recursion_questions"] - before

        assert addresses(ask(worker, WEB)) == ["192.0.2.1"]
        configure(local_names=ENTRIES)
        assert (count_uncached(), count_uncached()) == (4, 0)
        assert last_value(worker, "own.") == "192.0.2.80"
        assert ask(worker, "missing.").rcode() == 3
        assert last_value(worker, "delegated.") == "10.0.0.3"
        assert last_value(worker, "away.ours.") == "10.0.0.1"
        assert run(worker, "why", name=WEB, type=1, is_fresh=False)["is_local"]
        configure(local_names=ENTRIES, access={"recursion": [LAB]})
        assert ask(worker, WEB).rcode() == 5
        configure()
        assert addresses(ask(worker, WEB)) == ["192.0.2.1"]
