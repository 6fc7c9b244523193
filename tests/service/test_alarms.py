"""Alarms are logged once when they begin and once when they end."""

import logging

from dns_node.diagnostics.errors import StoreError
from dns_node.features.members.health_rules import MAJORITY, MEMBER
from dns_node.features.resolver.alarms import NOT_RESOLVED
from dns_node.features.settings.in_force import INEFFECTIVE
from dns_node.service.alarms import (
    DISK,
    REMOVAL,
    AlarmKind,
    Alarms,
    failure_of,
)
from tests.worlds import WORLD


def test_an_alarm_is_logged_when_it_begins_and_when_it_ends(caplog):
    caplog.set_level(logging.INFO)
    alarms = Alarms(WORLD.clock)
    for text in ("", "disk: 9 MiB left", "disk: 8 MiB left", "", ""):
        alarms.note(AlarmKind("disk").about(), text)
    assert caplog.messages == ["ALARM: disk: 9 MiB left", "disk: recovered"]
    assert alarms.texts() == []


def test_status_gets_the_newest_text_of_each_subject():
    alarms = Alarms(WORLD.clock)
    alarms.note(AlarmKind("b").about(), "second")
    alarms.note(AlarmKind("a").about(), "first")
    alarms.note(AlarmKind("b").about(), "third")
    assert alarms.texts() == ["first", "third"]


def test_the_most_important_alarm_comes_first_and_a_removal_stands_alone():
    alarms = Alarms(WORLD.clock)
    for subject in (INEFFECTIVE, MEMBER.about("2"), NOT_RESOLVED.about("root"), DISK, MAJORITY):
        alarms.note(subject, subject)
    assert alarms.texts() == [
        "majority",
        "disk",
        "resolver root",
        "member 2",
        "ineffective settings",
    ]
    alarms.note(REMOVAL, "removed")
    assert alarms.texts() == ["removed"]


def test_the_end_is_logged_in_the_words_of_the_caller(caplog):
    caplog.set_level(logging.INFO)
    alarms = Alarms(WORLD.clock)
    alarms.note(AlarmKind("member 2").about(), "node 2 is not reachable")
    alarms.note(AlarmKind("member 2").about(), "", "node 2 is connected again")
    assert caplog.messages[-1] == "node 2 is connected again"


def test_a_duty_that_fails_is_told_once_and_a_fault_has_its_traceback(caplog):
    caplog.set_level(logging.INFO)
    alarms = Alarms(WORLD.clock)
    for error in (None, StoreError("it is closed."), StoreError("it is closed."), None):
        alarms.note_failure(failure_of("trimming the history").about(), error)
    assert caplog.messages == [
        "ALARM: trimming the history fails: it is closed. Retrying; see the log if this persists.",
        "trimming the history works again",
    ]
    alarms.note_failure(failure_of("watching the disk").about(), ZeroDivisionError("by chance"))
    assert "ZeroDivisionError" in caplog.text and len(alarms.texts()) == 1


def test_a_quiet_alarm_is_listed_and_is_announced_only_when_it_stops_being_quiet():
    alarms = Alarms(WORLD.clock)
    subject = AlarmKind("member 2").about()
    events = []
    alarms.raised.add_listener(lambda _: events.append("raised"))
    alarms.cleared.add_listener(lambda *_: events.append("cleared"))
    for text in ("absent", "", "absent"):
        alarms.note(subject, text, is_quiet=True)
    assert alarms.is_on(subject) and not events
    alarms.note(subject, "absent")
    alarms.note(subject, "", is_quiet=True)
    assert events == ["raised", "cleared"]
