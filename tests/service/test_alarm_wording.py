"""Alarms for the web page: sentences without console commands, and the place to act."""

import msgspec
import pytest

from dns_node.diagnostics.alarm_text import AlarmText, summary_of
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.alarms.shared_alarms import merge
from dns_node.features.members.health_rules import MEMBER, ClusterState, find_conditions
from dns_node.features.pools.alarms import DOWN
from dns_node.features.settings.agreement import DIFFERING, describe_differences
from dns_node.features.statistics.readings import add_readings, compose_readings, parse_readings
from dns_node.features.transfers.processes.signed_copies import TransferError, number
from dns_node.features.transfers.secondary_zone_list import CATALOG
from dns_node.service.alarms import Alarms, Place, recognize
from dns_node.wire.rdata import spell_rdata
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import SOA

KEY = "views"


def test_the_text_keeps_its_command_and_the_summary_keeps_the_facts():
    alarms = Alarms()
    partition = ClusterState(
        "0", 3, 2, "0", dict.fromkeys("012", "voter"), {"2": ("192.0.2.3:4321",)}
    )
    alarms.note(MEMBER.about("2"), find_conditions(partition)["member 2"])
    (alarm,) = alarms.listed()
    assert "MEMBER remove 2" in alarm.text and "MEMBER remove" not in alarm.summary
    assert "192.0.2.3:4321" in alarm.summary
    assert msgspec.json.decode(msgspec.json.encode(alarms.texts())) == [alarm.text]


def test_the_summary_of_another_node_names_no_command():
    theirs = describe_differences({KEY: 1}, {"2": {KEY: 2}}) | {"x": "a plain text"}
    sent = {subject: summary_of(text) for subject, text in theirs.items()}
    readings = msgspec.structs.replace(add_readings(()), alarms=theirs, summaries=sent)
    summaries = [summary_of(text) for text in merge({}, {"1": readings}).values()]
    assert "SETTINGS" not in summaries[0] and KEY in summaries[0]
    assert "plain text" in summaries[1]


def test_summaries_reach_other_members():
    sent = msgspec.structs.replace(add_readings(()), summaries={"copy a.": "It is old."})
    assert parse_readings(compose_readings(sent)).summaries == sent.summaries


@pytest.mark.parametrize(
    ("text", "summary"),
    [
        ("DISK LOW: 3 MiB are free", "Disk low: 3 MiB are free."),
        ("DNS over TLS fails.", "DNS over TLS fails."),
        (AlarmText.with_hints("it is down.", console="See POOL"), "It is down."),
    ],
)
def test_a_summary_is_a_sentence(text, summary):
    assert summary_of(text) == summary


@pytest.mark.parametrize(
    ("text", "summary"),
    [
        ("a.test. was dropped; say LOAD a.zone to bring it back.", "A.test. was dropped."),
        ("it exists (ZONE remove a.test.); see MEMBER list.", "It exists."),
        (
            "it is gone. Say DROP a.test. to end it. It expires soon.",
            "It is gone. It expires soon.",
        ),
        (
            "it failed. Nothing was dropped; RELOAD force drops them.",
            "It failed. Nothing was dropped.",
        ),
        (
            "it is signed. Stop signing (DNSSEC a.test. off). Soon.",
            "It is signed. Stop signing. Soon.",
        ),
        ("one: take it (RETRANSFER a.test.); two: no reply", "One: take it; two: no reply."),
        ("it failed; STATUS says why; it is tried again", "It failed; it is tried again."),
        (
            'it failed; /zones/DROP has the type "LOAD"',
            'It failed; /zones/DROP has the type "LOAD".',
        ),
        ("it failed. DNSSEC validation is off.", "It failed. DNSSEC validation is off."),
    ],
)
def test_a_summary_leaves_out_the_commands_in_a_quoted_cause(text, summary):
    assert summary_of(text) == summary
    assert summary_of(AlarmText("for the console", text)) == summary


def test_the_summary_of_a_refused_transfer_keeps_the_remedy():
    origin = compose_owner(Secondary(primary_serial=1))
    header = ZoneHeader(1, 100, 0, 0, 0, 0, 0, 0, 0, 0, b"", origin)
    soa = RRset(SOA, 60, (spell_rdata(SOA, "a. b. 2 1 1 1 1"),), (b"signature",))
    with pytest.raises(TransferError, match="RETRANSFER") as refusal:
        number(header, soa, is_signed_here=False)
    summary = summary_of(f"the zone a.test. is not kept up to date: {refusal.value}")
    assert "RETRANSFER" not in summary and "transfer" in summary


@pytest.mark.parametrize(
    ("subject", "text", "place"),
    [
        (MEMBER.about("2"), "member 2", Place("cluster")),
        (DOWN.about("www.example."), "pool www.example. down", Place("pool", "www.example.")),
        (CATALOG.about("a."), "catalog a.", Place("setting", "transfers.secondaries")),
        (
            recognize("differing views", [MEMBER, DIFFERING]),
            "differing views",
            Place("setting", KEY),
        ),
    ],
)
def test_the_kind_gives_the_subject_and_says_where_to_act(subject, text, place):
    assert (subject, subject.place) == (text, place)
