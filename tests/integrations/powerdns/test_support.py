"""The API does what the table of its requests and fields says."""

import asyncio
import re
from contextlib import closing

import pytest

from dns_node.features.transfers.catalog_zone import CatalogUpdater
from dns_node.integrations.powerdns.support import REFUSED, TABLE, find_row, requests
from tests.integrations.powerdns.test_zones import A, node, program
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.programs import ZONES, Program, rrset

__all__ = ["node", "program"]

ZONE = f"{ZONES}/{A}"


def test_refused_requests_say_why(program):
    for method, path, row in requests():
        if row.support is REFUSED:
            status, reply = program.ask(method, re.sub("[{}]", "", path))
            assert status == 422 and row.difference in reply["error"]


def test_the_description_has_no_links_that_work_only_in_the_manual(program):
    status, description = program.ask("GET", "/api/docs")
    assert status == 200 and re.findall(r"\]\(.*?\)", str(description)) == []


def test_a_refused_field_stops_the_whole_request(program):
    before = program.ask("GET", ZONES)
    for name in (name for row in TABLE["Zone"] if row.support is REFUSED for name in row.names):
        field, _, value = name.partition("=")
        body = {"name": "b.example.", "kind": "Master", "account": "new", field: value or "x."}
        assert program.ask("POST", ZONES, body)[0] == program.ask("PUT", ZONE, body)[0] == 422
    assert program.patch(A, rrset(A, "A", "192.0.2.1", write_unchanged=True))[0] == 422
    assert program.ask("GET", ZONES) == before


@pytest.mark.parametrize("empty", [None, "", False, []])
def test_empty_values_pass(program, empty):
    body = {name: empty for row in TABLE["Zone"] for name in row.names}
    assert program.ask("PUT", ZONE, body)[0] == 204
    assert program.ask("POST", ZONES, body | {"name": "b.example.", "kind": "Native"})[0] == 201


def test_a_whole_document_can_be_sent_back_unless_its_records_differ(program):
    program.patch(A, rrset(A, "A", "192.0.2.1", comments=[{"content": "x", "account": ""}]))
    zone = program.ask("GET", ZONE)[1] | {"account": "new"}
    assert all(find_row("Zone", name) for name in zone)
    assert program.ask("PUT", ZONE, zone)[0] == 204
    assert program.ask("GET", ZONE)[1] == zone
    zone["rrsets"][0]["ttl"] += 1
    assert program.ask("PUT", ZONE, zone)[0] == 422


def test_refused_metadata_kinds_are_refused(program):
    for row in (row for row in TABLE["Metadata kind"] if row.support is REFUSED):
        for kind in row.names:
            assert program.ask("PUT", f"{ZONE}/metadata/{kind}", {"metadata": ["4"]})[0] == 422


def test_only_the_catalog_of_the_cluster_can_be_named(tmp_path):
    with closing(FakeNode(tmp_path, transfers={"catalog": "catalog.example"})) as node:
        program, catalog = Program(node, "allow all"), "catalog.example."
        body = {"name": A, "kind": "Master", "catalog": catalog}
        assert program.ask("POST", ZONES, body)[1]["catalog"] == catalog
        for name, status in (("other.example.", 422), ("..", 422), ("", 204), (catalog, 204)):
            assert program.ask("PUT", ZONE, {"catalog": name})[0] == status
        asyncio.run(CatalogUpdater(node).look())
        assert program.ask("PUT", ZONE, {"kind": "Producer"})[0] == 422
        assert program.ask("PUT", f"{ZONES}/{catalog}", {"kind": "Producer"})[0] == 204
        assert program.ask("GET", f"{ZONES}/{catalog}")[1]["kind"] == "Producer"


def test_deleting_optional_name_servers_brings_back_the_default_ones(program):
    name = "b.example."
    path = f"{ZONES}/{name}"

    def shown():
        rrsets = program.ask("GET", path)[1]["rrsets"]
        return [r["content"] for each in rrsets if each["type"] == "NS" for r in each["records"]]

    program.ask("POST", ZONES, {"name": name, "kind": "Native"})
    defaults = shown()
    for servers in (["own.example."], defaults):
        assert program.patch(name, rrset(name, "NS", *servers))[0] == 204 and shown() == servers
        assert program.patch(name, rrset(name, "NS", changetype="DELETE"))[0] == 204
        assert not shown()
        assert re.findall(r"\tNS\t(.*)", program.ask("GET", f"{path}/export")[1]) == defaults
    assert program.ask("PUT", path, program.ask("GET", path)[1])[0] == 204
    ask(session_at(program.node), f"ADD: {name} NS more.example.")
    assert "more.example." in shown()
