"""The index of ALIAS records follows the store, by small steps and from the beginning."""

from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.zones import DropZone
from dns_node.features.aliases import alias_records
from dns_node.features.aliases.alias_records import AliasIndex
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import ALIAS
from tests.cluster.operations.commands import Store, add, candidates

APEX, OTHER = parse_name("example.com"), parse_name("example.org")
TARGET = parse_name("host.example.net")


def test_the_index_has_what_the_store_has(tmp_path, monkeypatch):
    monkeypatch.setattr(alias_records, "REVISIONS_MAX", 3)
    store, index = Store(tmp_path), AliasIndex()
    zones = candidates("example.com", "example.org")
    assert not index.is_quick(store.reader)
    for apex in (APEX, OTHER):
        store.do(Add(apex, ALIAS, 60, (TARGET,)), candidates=zones)
    index.follow(store.reader)
    assert index.names == {(APEX, APEX), (OTHER, OTHER)}
    store.do(DropZone(OTHER))
    assert index.is_quick(store.reader)
    index.follow(store.reader)
    assert index.names == {(APEX, APEX)}
    for number in range(5):
        store.do(add(f"a{number}.example.com A 192.0.2.1"))
    assert not index.is_quick(store.reader)
    index.follow(store.reader)
    assert index.names == {(APEX, APEX)} and index.is_quick(store.reader)
    monkeypatch.setattr(alias_records, "QUICK_NAMES", 5)
    store.do(DropZone(APEX))
    assert index.is_quick(store.reader)
    store.do(*(add(f"a{number}.example.com A 192.0.2.1") for number in range(5)), candidates=zones)
    assert not index.is_quick(store.reader), "a large zone is new"
    store.close()
