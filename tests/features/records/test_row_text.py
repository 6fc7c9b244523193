"""Formatting rows in bulk gives the same text as formatting each record."""

from contextlib import closing
from urllib.parse import quote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.node_row import owner_key
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.zone_text import zone_file_lines
from dns_node.features.records.row_text import owner_texts
from dns_node.features.records.zone_records import ZoneRecords
from dns_node.service.reading import rrsets_of
from dns_node.wire.names import ROOT, name_text, parse_name
from tests.dns.zone.strategies import wire_names
from tests.features.local_names.test_actions import do
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.programs import ZONES, Program, rrset

ZONE = "a.example."
APEX = parse_name(ZONE)
plain_names = st.sampled_from([ROOT, *map(parse_name, ("a", "www.a.example", "*._x.0/25.b"))])


@given(st.lists(plain_names | wire_names(), min_size=1))
def test_names_that_are_decoded_together_have_their_own_texts(names):
    assert owner_texts(list(map(owner_key, names))) == list(map(name_text, names))


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    """A zone in which equal rows belong to plain, commented, capitalized and escaped names."""
    views = [{"name": "lan", "networks": ["10.0.0.0/8"]}]
    with closing(FakeNode(tmp_path_factory.mktemp("rows"), views=views)) as node:
        made, comments = Program(node, "allow all"), [{"content": "a comment", "account": ""}]
        names = [*(f"h{n}" for n in range(100)), "Up", r"a\.b", r"q\"", "x.a.example"]
        rrsets = [
            *(rrset(f"{name}.{ZONE}", "A", "192.0.2.1") for name in names),
            rrset(f"noted.{ZONE}", "A", "192.0.2.1", comments=comments),
            rrset(f"h5.{ZONE}", "TXT", r'"\"name\": \".\""'),
            rrset(f"large.{ZONE}", "A", *(f"192.0.2.{n}" for n in range(99))),
        ]
        assert made.ask("POST", ZONES, {"name": ZONE, "kind": "Native", "rrsets": rrsets})[0] == 201
        do(node, "ADD: h7.a.example A 10.0.0.7 view=lan", "HIDE h8.a.example view=lan")
        yield made


@pytest.mark.parametrize("view_name", ["", "lan"])
def test_an_export_has_the_lines_of_each_record(program, view_name):
    snapshot = program.node.store.shared_snapshot()
    seen = OverlayReader(snapshot, view_name)
    nodes = seen.walk(seen.zone(APEX).zone_id)
    rrsets = ((owner, each) for owner, node in nodes for each in rrsets_of(node))
    zone = ZoneRecords(snapshot, APEX, snapshot.zone(APEX), view_name)
    expected = "\n".join(zone_file_lines(APEX, rrsets, zone.comment_on))
    text = do(program.node, f"EXPORT {ZONE} {view_name and f'view={view_name}'}")
    assert text.startswith(expected)
    assert all(line.startswith(";") for line in text.removeprefix(expected).split("\n")[1:])


@pytest.mark.parametrize("variant", [ZONE, f"{ZONE}.lan"])
def test_a_zones_document_has_the_rrsets_of_each_name(program, variant):
    def read(query=""):
        return program.ask("GET", f"{ZONES}/{variant}{query}")[1]["rrsets"]

    whole = read()
    names = dict.fromkeys(each["name"] for each in whole)
    assert len(names) == (107 if variant == ZONE else 106)
    assert whole == [each for name in names for each in read(f"?rrset_name={quote(name)}")]
