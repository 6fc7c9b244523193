"""What WHY says about the client's view, its records, and pools."""

from contextlib import closing

import pytest

from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.dns.answer.views import Place, Views
from dns_node.resolver.pipeline.explain_views import (
    record_lines,
    simulate_client_at,
    simulate_client_in,
)
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import TXT, A
from tests.cluster.operations.commands import add
from tests.service.overlay_node import ZONE, OverlayNode, put_pool

WWW = f"www.{ZONE}"


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        made.make(add(f"{WWW} A 192.0.2.1"), add(f"{WWW} TXT public"))
        yield made


def told(node, asking, name, qtype=A):
    with node.store.snapshot() as snapshot:
        return "\n".join(map(str, record_lines(snapshot, asking, parse_name(name), qtype)))


def client(node, view_name):
    return simulate_client_in(AnswerSettings(views=Views(node.settings.views)), view_name)


def test_a_record_of_a_view_is_named_to_its_clients_and_for_its_type(node):
    node.make(
        InView("office", add(f"*.in.{ZONE} A 10.0.0.7")), Hide("office", parse_name(WWW), TXT)
    )
    office = client(node, "office")
    assert f"*.in.{ZONE}" in told(node, office, f"a.b.in.{ZONE}")
    assert "TXT" in told(node, office, WWW, TXT)
    assert not told(node, office, WWW)
    assert not told(node, client(node, "lab"), f"a.b.in.{ZONE}")


def test_a_pool_says_what_it_chooses_by(node):
    members = [
        {"address": "192.0.2.1", "view": "office"},
        {"address": "192.0.2.2", "location": [52.5, 13.4]},
        {"address": "192.0.2.3"},
    ]
    node.make(put_pool(WWW, *members), add(f"{WWW} A 192.0.2.2"))
    office = told(node, client(node, "office"), WWW)
    assert "2 of 3" in office and "office" in office
    views = Views(node.settings.views, lambda _: Place(location=(48.25, 16.5)))
    assert "48.25" in told(node, simulate_client_at(AnswerSettings(views=views), "192.0.2.99"), WWW)
    node.make(InView("office", add(f"{WWW} A 10.0.0.7")))
    assert "pool" not in told(node, client(node, "office"), WWW)
