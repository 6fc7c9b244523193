"""Dialogs at the console, over the real store and its judging."""

from dataclasses import replace

from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.history.wording import history_lines
from dns_node.features.zone_files.report import LoadReport
from dns_node.interfaces.console.session import LINE_SIZE_OCTETS_MAX, Session
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.compose import serial_floor
from dns_node.store.history import FileEvent, HistoryRow, ZoneDiff
from dns_node.wire.names import parse_name
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import (
    NOW_MS,
    ZONE,
    FakeFiles,
    FakeNode,
    ask,
    dialog,
    made,
    session_at,
)


def test_adding_makes_a_zone_and_says_so_and_removing_takes_it_away(console: Session) -> None:
    dialog(
        console,
        """
        > ADD:  newdomain.com \t A  1.3.3.7
        < Read line into resource record newdomain.com. A 1.3.3.7
        < Added resource record for this entry.
        < zone newdomain.com. created (SOA, NS from the configuration)
        < warning: the name server of newdomain.com. is localhost.,…auto_zones.name_servers…
        < OK newdomain.com. serial # revision #
        > SHOW newdomain.com A
        < newdomain.com. 3600 IN A 1.3.3.7
        > REMOVE: newdomain.com A 1.3.3.7
        < Read line into resource record newdomain.com. A 1.3.3.7
        < Removed resource record for this entry.
        < zone newdomain.com. vanished with its last record
        < names in newdomain.com. are now resolved like any others
        < 1 zone deleted, 3 records removed:
        <   - newdomain.com. 3600 A 1.3.3.7
        <   - newdomain.com. 3600 NS localhost.
        < OK newdomain.com. withdrawn revision #
        > SHOW newdomain.com
        < no zone here holds newdomain.com.; ZONE list shows the zones
    """,
    )


def test_what_exists_and_what_is_not_there_is_said_and_changes_nothing(console: Session) -> None:
    made(console)
    dialog(
        console,
        f"""
        {ZONE}
        < Read line into resource record www.example.com. 60 A 192.0.2.1
        < exists already: www.example.com. A 192.0.2.1
        < OK nothing to change, revision #
        > REMOVE: never.example.com A
        < Read line into resource record never.example.com. A
        < not there: never.example.com.
        < OK nothing to change, revision #
    """,
    )


def test_a_line_that_can_not_be_read_gets_the_legacy_error(console: Session) -> None:
    dialog(
        console,
        """
        > ADD: x.example.com A 300.1.2.3
        < Some error prevented parsing line: …300.1.2.3…
        > FROBNICATE
        < Some error prevented parsing line: "FROBNICATE" is not a verb. HELP lists the verbs.
        >
        > # a comment
    """,
    )
    assert ask(console, "FROBNICATE").exit_status == 1
    assert ask(console, "ADD: " + "y" * LINE_SIZE_OCTETS_MAX).exit_status == 1


def test_public_suffixes_are_refused_and_so_is_everything_without_auto_zones(
    console: Session, node: FakeNode
) -> None:
    dialog(
        console,
        """
        > ADD: co.uk A 192.0.2.1
        < Read line into resource record co.uk. A 192.0.2.1
        < REFUSED co.uk.: nothing changed. co.uk. is a public suffix;…
    """,
    )
    auto_zones = replace(node.settings.auto_zones, enabled=False)
    node.settings = replace(node.settings, auto_zones=auto_zones)
    dialog(
        console,
        """
        > ADD: www.example.com A 192.0.2.1
        < Read line into resource record www.example.com. A 192.0.2.1
        < REFUSED www.example.com.: nothing changed. …
    """,
    )


def test_a_transaction_is_one_revision_over_its_zones(console: Session) -> None:
    dialog(
        console,
        """
        > BEGIN
        < Transaction begun: …
        > ADD: a.example.com 60 A 192.0.2.1
        < Read line into resource record a.example.com. 60 A 192.0.2.1
        > ADD: a.cats.com 60 A 192.0.2.1
        < Read line into resource record a.cats.com. 60 A 192.0.2.1
        > KV SET colour blue
        > SHOW a.example.com
        < no zone here holds a.example.com.; ZONE list shows the zones
        > COMMIT reason="a test"
        < Added resource record for this entry.
        < Added resource record for this entry.
        < zone … created…
        < zone … created…
        < warning: the name server of cats.com., example.com. is…
        < OK …example.com. serial #…revision #
        > KV GET colour
        < blue
    """,
    )


def test_settings_are_listed_with_default_and_meaning_changed_and_undone(console: Session) -> None:
    dialog(
        console,
        """
        > SETTINGS limits.records_per_type
        < …The maximum number of records of one type at one name. …
        < …Expected: a whole number from 1 to 5000. Default: 5000.
        < SETTINGS limits.records_per_type 5000
        > SETTINGS limits.records_per_type 300 reason="a test"
        < OK revision #
        > SETTINGS limits.records_per_type
        < …
        < …
        < SETTINGS limits.records_per_type 300
        > SETTINGS limits.records_per_type many
        < Some error prevented parsing line: limits.records_per_type: expected a whole number …
        > SETTINGS limits.record
        < Some error prevented parsing line: …Did you mean limits.records_per_type?
        > SETTINGS limits.records_per_type default
        < OK revision # | …300… | revision #
        > UNDO 3
        < OK revision #
    """,
    )
    assert "    setting limits.records_per_type: default -> 300" in ask(console, "HISTORY").lines


def test_the_list_of_settings_can_be_given_back(console: Session) -> None:
    ask(console, "SETTINGS limits.types_per_name 7")
    exported = ask(console, "SETTINGS").lines
    ask(console, "SETTINGS limits.types_per_name default")
    assert ask(console, "SETTINGS").lines != exported
    ask(console, "BEGIN")
    assert [ask(console, line).exit_status for line in exported] == [0] * len(exported)
    assert ask(console, "COMMIT").exit_status == 0
    assert ask(console, "SETTINGS").lines == exported


def test_one_bad_line_refuses_the_whole_and_says_which(console: Session, node: FakeNode) -> None:
    made(console)
    before = node.machine.revision()
    dialog(
        console,
        """
        > BEGIN
        < Transaction begun: …
        > ADD: a.example.com 60 A 192.0.2.1
        < Read line into resource record a.example.com. 60 A 192.0.2.1
        > ADD: b.example.com A 999.2.3.4
        < Some error prevented parsing line: …999.2.3.4… (line 2 of the transaction) …ABORT…
        > COMMIT
        < REFUSED the transaction: nothing changed. line 2: …999.2.3.4…
        > COMMIT
        < REFUSED COMMIT: nothing changed. There is no transaction; BEGIN starts one.
    """,
    )
    assert node.machine.revision() == before


def test_a_change_that_the_zone_forbids_refuses_the_whole_transaction(console: Session) -> None:
    made(console)
    dialog(
        console,
        """
        > BEGIN
        < Transaction begun: …
        > ADD: ok.example.com 60 A 192.0.2.1
        < Read line into resource record ok.example.com. 60 A 192.0.2.1
        > ADD: www.example.com CNAME elsewhere.net.
        < Read line into resource record www.example.com. CNAME elsewhere.net.
        > COMMIT
        < REFUSED the transaction (ok.example.com., www.example.com.): nothing changed. …CNAME…
        > SHOW ok.example.com
        < no records at ok.example.com. in zone example.com.; SHOW example.com. AXFR prints…
    """,
    )


def test_abort_forgets_and_other_writes_do_not_slip_into_a_transaction(console: Session) -> None:
    dialog(
        console,
        """
        > ABORT
        < REFUSED ABORT: nothing changed. There is no transaction; BEGIN starts one. UNDO …
        > BEGIN
        < Transaction begun: …
        > UNDO 1
        < Some error prevented parsing line: UNDO can't be part of a transaction. …
        > ADD: a.example.com A 192.0.2.1 wait=all
        < Some error prevented parsing line: options apply to the whole transaction…
        > ABORT
        < OK transaction of # lines forgotten, nothing changed
    """,
    )


def test_if_revision_and_dry_run_are_judged_and_change_nothing(
    console: Session, node: FakeNode
) -> None:
    made(console)
    revision = node.machine.revision()
    refused = ask(console, f"ADD: c.example.com A 192.0.2.2 if-revision={revision - 1}")
    assert refused.exit_status == 1 and refused.lines[-1].startswith("REFUSED c.example.com.:")
    assert ask(console, f"ADD: c.example.com A 192.0.2.2 if-revision={revision}").exit_status == 0
    before = node.machine.revision()
    dialog(
        console,
        """
        > ADD: d.example.com A 192.0.2.2 dry-run
        < Read line into resource record d.example.com. A 192.0.2.2
        < 1 record added:
        <   + d.example.com. 3600 A 192.0.2.2
        < OK example.com. serial # revision # (dry run: nothing was changed)
        > ADD: dry-run www.example.com CNAME x.
        < Read line into resource record www.example.com. CNAME x.
        < REFUSED www.example.com.: nothing changed. …CNAME… (dry run)
    """,
    )
    assert node.machine.revision() == before


def test_undo_puts_back_and_is_refused_when_the_name_has_changed_since(
    console: Session, node: FakeNode
) -> None:
    made(console)
    assert ask(console, "REPLACE: www.example.com 60 A 192.0.2.20").exit_status == 0
    second = node.machine.revision()
    dialog(
        console,
        f"""
        > UNDO {second}
        < OK example.com. serial # revision # | …- www.example.com. 60 A 192.0.2.20… | revision #
        > SHOW www.example.com A
        < www.example.com. 60 IN A 192.0.2.1
        > UNDO 999999
        < REFUSED UNDO 999999: nothing changed. …
    """,
    )
    assert ask(console, "REPLACE: www.example.com 60 A 192.0.2.30").exit_status == 0
    refused = ask(console, f"UNDO {second}")
    assert refused.exit_status == 1 and "www.example.com." in "\n".join(refused.lines)
    assert refused.lines[-1].startswith("REFUSED")


def test_drop_and_undo_of_the_drop(console: Session, node: FakeNode) -> None:
    made(console)
    assert ask(console, "DROP example.com").lines[-1].startswith("OK example.com. withdrawn")
    assert ask(console, f"UNDO {node.machine.revision()}").exit_status == 0
    assert ask(console, "SHOW www.example.com").lines == ("www.example.com. 60 IN A 192.0.2.1",)


def test_history_names_the_node_once_where_it_acted_by_itself() -> None:
    row = HistoryRow(7, NOW_MS, "cookies", "node 2", "", (), node="2")
    assert next(history_lines(row)).endswith("  by cookies on node 2")


def test_history_says_who_when_why_and_what(console: Session) -> None:
    made(console)
    ask(console, 'REPLACE: www.example.com 60 A 192.0.2.20 reason="moved"')
    dialog(
        console,
        """
        > HISTORY example.com 1
        < revision #  2026-11-21 00:00:00 UTC  by console me on node 0  "moved"
        <     example.com. serial # -> #
        <       - www.example.com. 60 IN A 192.0.2.1
        <       + www.example.com. 60 IN A 192.0.2.20
    """,
    )


def test_history_of_a_zone_leaves_out_other_zones_and_their_files() -> None:
    apexes = [parse_name(f"{name}.example.") for name in "ab"]
    files = [str(FileEvent(SourceKey("0", "/z", apex), "replace")) for apex in apexes]
    zones = tuple(ZoneDiff(apex, -1, 1, 0, 1) for apex in apexes)
    row = HistoryRow(3, 0, "file", "node 0", "", zones, others=(*files, "member 1 joined"))
    shown = row.about(apexes[1])
    assert shown is not None
    assert (shown.zones, shown.others) == (zones[1:], (files[1], "member 1 joined"))
    assert row.about(parse_name("c.example.")) is None


def test_load_and_reload_tell_what_the_files_did(node: FakeNode) -> None:
    files = FakeFiles()
    console = session_at(node, files=files)
    bad, done = Problem("z.zone:5", "bad"), Done(9, True, ((b"\1a\0", 4),))
    files.report = LoadReport((Problem("z.zone", "odd"),), (), (done,))
    assert ask(console, "RELOAD").lines == ("warning: z.zone: odd", "OK a. serial 4 revision 9")
    files.report = LoadReport(problems=(bad,))
    reply = ask(console, "LOAD /tmp/z.zone replace")
    assert reply.exit_status == 1 and reply.lines[0] == "z.zone:5: bad"
    assert files.loaded == [(None, None), ("/tmp/z.zone", "replace")]
    files.report = LoadReport(problems=(bad,), answers=(done,))
    last = ask(console, "RELOAD").lines[-1]
    assert last == "REFUSED RELOAD: only some zones were loaded. The reasons are above."
    files.report = LoadReport()
    assert ask(console, "RELOAD").lines == ("OK nothing to change",)
    files.report = LoadReport(answers=(Refused.because(Code.CONFLICT, "no", "never"),))
    assert ask(console, "RELOAD").exit_status == 1


def test_quit_is_for_the_console_and_control_characters_do_not_reach_the_terminal(
    console: Session, node: FakeNode
) -> None:
    assert ask(console, "QUIT").is_quit
    assert ask(session_at(node, "ctl"), "QUIT").exit_status == 1
    said = ask(console, "SHOW \x1b[2J.example.com A").lines
    assert not any("\x1b" in line for line in said)


def test_a_silent_console_prints_no_legacy_lines(node: FakeNode) -> None:
    dialog(
        session_at(node, is_silent=True),
        f"""
        {ZONE}
        < zone example.com. created (SOA, NS from the configuration)
        < OK example.com. serial # revision #
    """,
    )


def test_the_serial_that_is_suggested_is_the_day() -> None:
    assert serial_floor(NOW_MS) // 100 == 20261121
    assert 0 <= serial_floor(10**15) < 2**32


def test_export_prints_a_zone_file_that_load_takes(console: Session) -> None:
    made(console)
    dialog(
        console,
        """
        > EXPORT www.example.com
        < there is no zone www.example.com.; ZONE list shows the zones
    """,
    )
    first, soa, *_, last = ask(console, "EXPORT example.com").lines
    assert first == "$ORIGIN example.com."
    assert soa.split()[:4] == ["@", "3600", "IN", "SOA"]
    assert last.split() == ["www", "60", "IN", "A", "192.0.2.1"]


def test_export_leaves_out_the_signatures_that_the_cluster_makes(
    console: Session, node: FakeNode
) -> None:
    made(console)
    node.store.keys = lambda: first_keyring()[1]
    before = ask(console, "EXPORT example.com").lines
    assert ask(console, "DNSSEC example.com on").exit_status == 0
    assert len(ask(console, "SHOW example.com AXFR").lines) > len(before)
    *after, remark = ask(console, "EXPORT example.com").lines
    assert remark.startswith(";") and "DNSSEC" in remark
    assert [line for line in after if " SOA " not in line] == [
        line for line in before if " SOA " not in line
    ]  # fmt: skip
