"""The difference since an earlier serial: applied to the old zone, it gives the new one."""

from contextlib import suppress

from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.cluster.operations.undo import undo_command_parts
from dns_node.diagnostics.errors import InputError
from dns_node.transfers import differences
from dns_node.transfers.differences import find_difference
from dns_node.transfers.outgoing import compose_messages
from dns_node.transfers.parts import read_parts
from dns_node.transfers.zone_copy import build_zone
from dns_node.wire.messages import BULK_LIMITS, parse
from dns_node.wire.rrtypes import SOA
from tests.cluster.operations.commands import add, candidates, remove, replace
from tests.cluster.operations.test_zone_files import APEX, reload, serial, zone_file
from tests.model.test_store_against_dict import QUICK, commands
from tests.model.test_store_against_dict import store as a_store


def zones(view):
    return {(apex, header.serial): dict(view.walk(header.zone_id)) for apex, header in view.zones()}


def follow(view, apex, old_serial, old_nodes):
    """Return the zone that a secondary with *old_nodes* has after an IXFR, None for AXFR."""
    records = find_difference(view, apex, old_serial)
    if records is None:
        return None
    sent = compose_messages(0, apex + b"\0\xfb\0\1", records)
    messages = [parse(octets, BULK_LIMITS).answer for octets in sent]
    return dict(build_zone(old_nodes, read_parts(apex, old_serial, messages)))


def undo(store):
    """Undo the last revision, if that is possible."""
    with suppress(InputError):
        operations, preconditions = undo_command_parts(store.reader, store.reader.revision())
        store.do(*operations, preconditions=preconditions)


@QUICK
@given(st.lists(commands() | st.none(), min_size=2, max_size=10))
def test_the_difference_leads_from_each_version_to_the_present_one(asked):
    with a_store() as store:
        versions = {}
        for command in asked:
            if command is not None:
                store.apply(command)
            else:
                undo(store)
            versions.update(zones(store.reader))
        present = zones(store.reader)
        for (apex, old_serial), nodes in versions.items():
            for (other, _), new_nodes in present.items():
                if other == apex:
                    found = follow(store.reader, apex, old_serial, nodes)
                    event("AXFR" if found is None else "IXFR")
                    assert found in (None, new_nodes)


def test_many_changes_are_condensed_and_sorted(store):
    reload(store, zone_file(1))
    old = zones(store.reader)[APEX, 1]
    store.do(add("z.example.com A 192.0.2.1"))
    store.do(add("a.example.com A 192.0.2.1"))
    store.do(replace("a.example.com A 192.0.2.2"))
    store.do(add("gone.example.com A 192.0.2.3"))
    store.do(remove("gone.example.com A"))
    records = find_difference(store.reader, APEX, 1)
    assert [record[0] for record in records if record[1] != SOA] == [
        b"\1a" + APEX, b"\1z" + APEX,
    ]  # fmt: skip
    assert follow(store.reader, APEX, 1, old) == zones(store.reader)[APEX, serial(store)]


def test_a_change_of_letter_case_alone_is_a_difference(store):
    versions = [
        "Web.example.com. MX 1 Mail.Example.NET.",
        "WEB.example.com. MX 1 mail.example.net.",
    ]
    reload(store, zone_file(1, versions[0]))
    old = zones(store.reader)[APEX, 1]
    reload(store, zone_file(2, versions[1]))
    records = find_difference(store.reader, APEX, 1)
    assert [(owner, rdata) for owner, rrtype, _, rdata in records if rrtype != SOA] == [
        (b"\3Web" + APEX, b"\0\1\4Mail\7Example\3NET\0"),
        (b"\3WEB" + APEX, b"\0\1\4mail\7example\3net\0"),
    ]
    assert follow(store.reader, APEX, 1, old) == zones(store.reader)[APEX, 2]


def test_a_client_with_the_present_or_a_later_serial_gets_the_soa_alone(example):
    for ahead in (0, 1, 1000):
        (record,) = find_difference(example.reader, APEX, serial(example) + ahead)
        assert record[:2] == (APEX, SOA)


def test_a_replaced_signed_zone_is_compared_with_its_former_contents(store):
    signed = (
        "@ SOA ns h {0} 1 1 1 1", "@ NS ns", "ns A 192.0.2.53", "ns A 192.0.2.{0}",
        "ns RRSIG A 8 3 300 20370101000000 20260101000000 {0} @ c2ln",
        "@ RRSIG SOA 8 2 300 20370101000000 20260101000000 {0} @ c2ln",
        "@ DNSKEY 257 3 8 AwEAAQ==", "",
    )  # fmt: skip
    for number in (7, 8):
        reload(store, "\n".join(signed).format(number), "replace" if number == 8 else None)
        if number == 7:
            old = zones(store.reader)[APEX, 7]
            assert old[APEX][SOA].signatures
    assert follow(store.reader, APEX, 7, old) == zones(store.reader)[APEX, 8]


def test_the_whole_zone_is_sent_where_the_history_does_not_reach(example):
    first = serial(example)
    example.do(add("a.example.com A 192.0.2.1"))
    assert find_difference(example.reader, APEX, first) is not None
    assert find_difference(example.reader, APEX, first - 1) is None


def test_the_whole_zone_is_sent_when_the_difference_is_larger(example, monkeypatch):
    for number in range(9):
        example.do(add(f"a.example.com TXT old{number}"))
    first = serial(example)
    example.do(replace("a.example.com TXT new"))
    assert find_difference(example.reader, APEX, first) is not None
    monkeypatch.setattr(differences, "SMALL_RECORDS", 0)
    assert find_difference(example.reader, APEX, first) is None


def test_a_small_zone_is_sent_whole_instead_of_searching_through_many_other_changes(example):
    first = serial(example)
    example.do(add("a.example.com A 192.0.2.1"))
    texts = " ".join(["x" * 250] * 100)
    for number in range(25):
        assert number > 15 or find_difference(example.reader, APEX, first) is not None
        example.do(add(f"n{number}.example.net TXT {texts}"), candidates=candidates("example.net"))
    assert find_difference(example.reader, APEX, first) is None
    second = serial(example)
    example.do(add("b.example.com A 192.0.2.1"))
    assert find_difference(example.reader, APEX, second) is not None
