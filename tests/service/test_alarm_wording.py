"""Alarms for the web page: sentences without console commands, and the place to act."""

import msgspec
import pytest

from dns_node.diagnostics.alarm_text import AlarmText, summary_of
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.alarms.shared_alarms import merge
from dns_node.features.members.health_rules import MEMBER, ClusterState, find_conditions
from dns_node.features.pools.alarms import DOWN
from dns_node.features.settings.agreement import DIFFERING, describe_differences
from dns_node.features.statistics.readings import add_readings, compose_readings, parse_readings
from dns_node.features.transfers.processes.copy_list import CopyReport, RefreshStatus
from dns_node.features.transfers.processes.refresh_alarms import restore_alarm
from dns_node.features.transfers.processes.refresh_schedule import RefreshSchedule
from dns_node.features.transfers.processes.signed_copies import TransferError, number
from dns_node.features.transfers.processes.zone_progress import (
    FAILURES_MIN,
    CheckResult,
    ZoneProgress,
)
from dns_node.features.transfers.secondary_zone_list import CATALOG
from dns_node.features.zone_files.report import Findings
from dns_node.service.alarms import Alarms, Place, failure_of, recognize
from dns_node.service.reports.answer import Refused, refusal_text
from dns_node.system.typed_messages import parse_message
from dns_node.wire.rdata import spell_rdata
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import SOA
from tests.worlds import WORLD

KEY = "views"


def test_the_text_keeps_its_command_and_the_summary_keeps_the_facts():
    alarms = Alarms(WORLD.clock)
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
        (AlarmText.labelled("DISK LOW", "3 MiB are free"), "Disk low: 3 MiB are free."),
        ("DNS over TLS fails.", "DNS over TLS fails."),
        (AlarmText.with_hints("it is down.", console="See POOL"), "It is down."),
    ],
)
def test_a_summary_is_a_sentence(text, summary):
    assert summary_of(text) == summary


HINT = Hint("Say FROB.", page="Press the button.")
PROBLEM = Problem("a.zone", "it is gone.", HINT)
REFUSAL = Refused.because(Code.CONFLICT, Message.error("gone", "it is gone.", HINT))


@pytest.mark.parametrize(
    "error", [InputError([PROBLEM, PROBLEM]), StoreError(HINT), StoreError(refusal_text(REFUSAL))]
)
def test_the_alarm_of_a_task_has_the_hint_for_each_interface(error):
    alarms = Alarms(WORLD.clock)
    alarms.note_failure(failure_of("work").about(), error)
    (alarm,) = alarms.listed()
    assert str(error) in alarm.text and HINT.console in alarm.text
    assert HINT.page in alarm.summary and HINT.console not in alarm.summary
    assert msgspec.json.encode([alarm.text, alarm.summary, str(error)])


def test_a_summary_keeps_facts_that_look_like_commands():
    text = "SOA: it failed; the file DROP is unreadable."
    assert summary_of(text) == text


def test_the_refusal_of_a_zone_file_keeps_the_hint_for_the_page():
    findings = Findings()
    findings.add_refusal("a.zone", REFUSAL)
    assert findings.files["a.zone"] == str(findings.problems[0])
    assert summary_of(findings.files["a.zone"]).endswith(HINT.page)


def test_both_wordings_come_back_from_the_transfer_process():
    schedule = RefreshSchedule()
    schedule.follow(zone := ZoneProgress(b"\0", (), 0.0), 0.0)
    for _ in range(FAILURES_MIN):
        schedule.end(zone, CheckResult("primary", AlarmText.of(PROBLEM)), 1.0, 0.0)
    sent = RefreshStatus(list(schedule.alarms.active(Alarms(WORLD.clock), 2.0)))
    _, text = restore_alarm(*parse_message(msgspec.to_builtins(sent), CopyReport).alarms)
    assert text.endswith(HINT.console) and text.summary.endswith(HINT.page)
    assert msgspec.json.encode(schedule.state(zone.apex, 2.0, 0))


def test_the_summary_of_a_refused_transfer_keeps_the_remedy():
    origin = compose_owner(Secondary(primary_serial=1))
    header = ZoneHeader(1, 100, 0, 0, 0, 0, 0, 0, 0, 0, b"", origin)
    soa = RRset(SOA, 60, (spell_rdata(SOA, "a. b. 2 1 1 1 1"),), (b"signature",))
    with pytest.raises(TransferError, match="RETRANSFER") as refusal:
        number(header, soa, is_signed_here=False)
    summary = summary_of(AlarmText.of(refusal.value))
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
