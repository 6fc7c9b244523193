"""Deleting much needs to be said twice: the guard at the doors and at zone files."""

import asyncio

import pytest
from hypothesis import given
from hypothesis import strategies as st
from twisted.internet.defer import Deferred

from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.diagnostics.refusal_codes import Code
from dns_node.interfaces.console.session import Session
from dns_node.service.reports.answer import Done
from dns_node.service.requests.mass_removal import Loss, check_mass_removal
from dns_node.service.requests.request import Edits, Options, Undo
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import ANY, CNAME, PTR, TXT, A
from tests.features.transfers.test_secondary_zone_changes import APEX, BASE
from tests.features.zone_files.file_case import FileCase, zone_text
from tests.interfaces.fake_node import ME, ask, dialog


def addresses(count, first=0):
    """Return that many A records' data."""
    return tuple(bytes([10, 0, n // 250, n % 250]) for n in range(first, first + count))


def owner(number, zone="example.com"):
    return parse_name(f"h{number}.{zone}.")


def fill(console, names, zone="example.com"):
    """Let *zone* have that many names, with one record each."""
    added = tuple(Add(owner(n, zone), A, 60, addresses(1, n)) for n in range(names))
    assert isinstance(change(console, *added), Done)


def change(console, *operations, **options):
    """Return the answer to one change past the console."""
    store = console.talk.api.store
    return asyncio.run(store.change(ME, Edits(operations), Options(**options)))


def transaction(console, lines):
    ask(console, "BEGIN")
    for line in lines:
        assert ask(console, line).exit_status == 0, line


def test_a_transaction_that_removes_most_of_a_zone_needs_force(console: Session) -> None:
    fill(console, 198)
    removals = [f"REMOVE: h{n}.example.com A" for n in range(120)]
    transaction(console, removals)
    dialog(
        console,
        """
        > COMMIT
        < REFUSED …: nothing changed. 120 of the 200 records of example.com. would be removed (60 %…
    """,
    )
    transaction(console, removals)
    reply = ask(console, "COMMIT force")
    assert reply.exit_status == 0, reply
    assert " 80 " in ask(console, "ZONES").lines[1]


def test_less_than_the_share_or_less_than_a_hundred_records_need_none(console: Session) -> None:
    fill(console, 300)
    transaction(console, [f"REMOVE: h{n}.example.com A" for n in range(140)])
    assert ask(console, "COMMIT").exit_status == 0
    fill(console, 99, "example.org")
    transaction(console, [f"REMOVE: h{n}.example.org A" for n in range(98)])
    assert ask(console, "COMMIT").exit_status == 0


def test_one_zone_is_dropped_as_it_is_said_and_most_of_all_zones_are_not(console: Session) -> None:
    for number in range(5):
        assert ask(console, f"ADD: www.zone{number}.com A 192.0.2.1").exit_status == 0
    assert ask(console, "DROP zone0.com").exit_status == 0
    drops = [f"DROP zone{number}.com" for number in (1, 2, 3)]
    transaction(console, drops)
    reply = ask(console, "COMMIT")
    assert reply.exit_status == 1
    assert "3 of the 4 zones would be dropped (75 %" in reply.lines[-1]
    transaction(console, drops)
    assert ask(console, "COMMIT force").exit_status == 0


@pytest.mark.parametrize("rrtype", [A, ANY])
@pytest.mark.parametrize(
    ("owners", "records"),
    [([owner(n) for n in range(3)], 40), ([owner(0, f"zone{n}.com") for n in range(3)], 1)],
    ids=["records", "zones"],
)
def test_a_few_small_removals_count_together(console, rrtype, owners, records):
    fill(console, 4)  # One of these names keeps the zone from vanishing.
    change(console, *(Add(each, A, 60, addresses(records)) for each in owners))
    assert change(console, *(Remove(each, rrtype) for each in owners)).code is Code.NEEDS_FORCE


def test_undo_of_a_large_change_needs_force_too(console: Session) -> None:
    assert ask(console, "ADD: www.example.com A 192.0.2.1").exit_status == 0
    fill(console, 150)
    revision = ask(console, "HISTORY").lines[0].split()[1]
    reply = ask(console, f"UNDO {revision}")
    assert "150 of the 153 records" in reply.lines[-1]
    assert ask(console, f"UNDO {revision} force").exit_status == 0


def test_force_is_data_in_quotes_and_where_it_means_nothing(console: Session) -> None:
    assert ask(console, 'ADD: t.example.com TXT "force"').exit_status == 0
    assert ask(console, "SHOW t.example.com TXT").lines == ('t.example.com. 3600 IN TXT "force"',)


@given(st.integers(0, 10**6), st.integers(0, 10**6), st.integers(1, 100))
def test_a_loss_is_judged_by_share_and_number(lost, records, percent):
    lost = min(lost, records)
    loss = Loss(records=((parse_name("example.com."), lost, records),))
    problem = check_mass_removal(loss, percent)
    assert (problem is not None) == (lost >= 100 and lost / records > percent / 100)
    if problem is not None:
        shown = float(problem.what.partition("(")[2].partition(" %")[0])
        assert percent < shown <= lost * 100 / records


class ReloadTest(FileCase):
    """A managed zone file that has lost most of its lines."""

    def test_a_reload_that_removes_most_of_the_zone_is_refused_until_it_is_forced(self):
        async def story() -> None:
            self.path.write_text(zone_text(300))
            assert not (await self.load()).problems
            self.path.write_text(zone_text(20))
            report = await self.load()
            assert not report.answers
            [problem] = report.problems
            assert problem.what.startswith("280 of the 302 records of example.net. would be ")
            assert f"RELOAD {self.path} force loads it" in str(problem.hint)
            assert self.records() == 302
            report = await self.load("replace")
            assert f"LOAD {self.path} replace force loads it" in str(report.problems[0].hint)
            assert self.records() == 302
            self.is_forced = True
            assert not (await self.load()).problems
            assert self.records() == 22

        return Deferred.fromCoroutine(story())

    def test_a_signed_zone_may_get_a_new_salt_but_not_lose_its_names(self):
        def signed(serial: int, salt: str, names: int) -> str:
            text = zone_text(names).replace(" 1 2 3 4 5", f" {serial} 2 3 4 5")
            text += "@ RRSIG SOA 13 2 60 20300101000000 20250101000000 1 example.net. AQID\n"
            hashes = (f"{salt}{n:030}" for n in range(150))
            return text + "".join(f"{each} NSEC3 1 0 0 {salt} {each} A RRSIG\n" for each in hashes)

        async def story() -> None:
            for serial, salt in ((1, "aa"), (2, "bb")):
                self.path.write_text(signed(serial, salt, 120))
                report = await self.load()
                assert not report.problems, report
            self.path.write_text(signed(3, "bb", 10))
            (problem,) = (await self.load()).problems
            assert problem.what.startswith("110 of the 122 records of example.net. would be ")

        return Deferred.fromCoroutine(story())

    def test_a_file_for_the_root_zone_is_loaded_only_by_force(self):
        async def story() -> None:
            head = "$ORIGIN .\n@ 60 SOA ns h 1 2 3 4 5\n"
            self.path.write_text(head + "com 60 NS a.example\norg 60 NS a.example\n")
            for mode, line in ((None, f"LOAD {self.path} force"), ("replace", "force")):
                report = await self.load(mode)
                assert not report.answers and line in str(report.problems[0].hint)
                assert report.files[str(self.path)], "that is an alarm for a listed file"
            self.is_forced = True
            assert not (await self.load()).problems
            self.is_forced = False
            self.path.write_text(self.path.read_text() + "net 60 NS a.example\n")
            report = await self.load()
            assert not report.problems and report.answers

        return Deferred.fromCoroutine(story())

    def test_a_file_may_renumber_its_hosts_but_not_exchange_them(self):
        def write(line: str) -> None:
            self.path.write_text(zone_text(0) + "".join(line.format(n) for n in range(150)))

        async def story() -> None:
            for network, mode in enumerate((None, None, "replace")):
                write(f"h{{}} 60 A 10.0.{network}.1\n")
                assert not (await self.load(mode)).problems
            write("other{} 60 A 10.0.2.1\n")
            assert (await self.load()).problems

        return Deferred.fromCoroutine(story())

    def test_a_reload_that_removes_a_part_is_done(self):
        async def story() -> None:
            self.path.write_text(zone_text(300))
            await self.load()
            self.path.write_text(zone_text(200))
            assert not (await self.load()).problems
            assert self.records() == 202

        return Deferred.fromCoroutine(story())


def test_what_is_removed_by_its_data_is_counted(console: Session) -> None:
    fill(console, 150)
    removals = [Remove(owner(n), A, addresses(1, n)) for n in range(140)]
    answer = change(console, *removals)
    assert answer.code is Code.NEEDS_FORCE and "140 of the 152" in answer.reasons[0]
    assert isinstance(change(console, *removals, is_forced=True), Done)


def test_one_large_rrset_is_guarded_too(console: Session) -> None:
    fill(console, 5)
    for rrtype in (A, TXT):
        rdatas = tuple(b"\3" + each[1:] for each in addresses(60))
        assert isinstance(change(console, Add(owner(9), rrtype, 60, rdatas)), Done)
    assert change(console, Remove(owner(9), ANY)).code is Code.NEEDS_FORCE
    assert isinstance(change(console, Replace(owner(9), A, 60, addresses(101))), Done)
    assert change(console, Remove(owner(9), A)).code is Code.NEEDS_FORCE
    assert change(console, Replace(owner(9), A, 60, addresses(1, 500))).code is Code.NEEDS_FORCE


@pytest.mark.parametrize(
    ("shift", "rrtype", "rdata", "is_replacement"),
    [
        (0, A, b"\1\2\3\4", True),
        (0, CNAME, parse_name("example.org."), True),
        (0, TXT, b"\1x", False),
        (500, A, b"\1\2\3\4", False),
    ],
)
def test_a_name_that_keeps_an_address_is_no_loss(console, shift, rrtype, rdata, is_replacement):
    fill(console, 110)
    removals = (Remove(owner(n), A) for n in range(110))
    additions = (Add(owner(n + shift), rrtype, 60, (rdata,)) for n in range(110))
    assert isinstance(change(console, *removals, *additions), Done) is is_replacement


@pytest.mark.parametrize("view_name", ["", "office"])
@pytest.mark.long
def test_renumbering_needs_no_force_with_reverse_records_or_in_a_view(console, view_name):
    fill(console, 1)
    for line in (
        "ADD: 0.0.10.in-addr.arpa NS ns1.example.net",
        "REVERSE example.com on",
        'SETTINGS views [{"name": "office", "networks": ["10.0.0.0/8"]}]',
    ):
        assert ask(console, line).exit_status == 0, line
    for first in (0, 120, 500):
        edits = (Replace(owner(n), A, 60, addresses(1, first + n)) for n in range(110))
        operations = (InView(view_name, each) if view_name else each for each in edits)
        assert isinstance(change(console, *operations), Done)


def test_ptr_records_may_move_to_other_addresses(console):
    def place(number):
        return parse_name(f"{number}.0.0.10.in-addr.arpa.")

    assert ask(console, "ADD: 0.0.10.in-addr.arpa NS ns1.example.net").exit_status == 0
    old, new = ([Add(place(at + n), PTR, 60, (owner(n),)) for n in range(110)] for at in (0, 120))
    assert isinstance(change(console, *old), Done)
    removals = [Remove(each.owner, PTR) for each in old]
    assert change(console, *removals).code is Code.NEEDS_FORCE
    assert isinstance(change(console, *removals, *new), Done)


def test_a_small_removal_does_not_excuse_a_large_one_in_the_same_change(console):
    fill(console, 3)
    assert isinstance(change(console, Add(owner(1), A, 60, addresses(300))), Done)
    assert change(console, Remove(owner(0), A), Remove(owner(1), A)).code is Code.NEEDS_FORCE
    assert isinstance(change(console, Remove(owner(1), A, addresses(1))), Done)


def test_hiding_most_of_a_zone_from_a_view_needs_force(console):
    fill(console, 2)
    assert isinstance(change(console, Add(owner(1), A, 60, addresses(300))), Done)
    assert ask(console, "VIEW add lan 10.0.0.0/8").exit_status == 0
    assert isinstance(change(console, Hide("lan", owner(0), A)), Done)
    assert change(console, Hide("lan", owner(1), A)).code is Code.NEEDS_FORCE


@pytest.mark.parametrize(("kept", "is_done"), [(190, True), (10, False)])
def test_undoing_the_replacement_of_a_zone_loses_only_the_difference(console, kept, is_done):
    fill(console, kept)
    rows = [(APEX, tuple(rrset for _, rrset in BASE))]
    rows += [(owner(n), (RRset(A, 60, addresses(1, n)),)) for n in range(200)]
    assert isinstance(change(console, StageRows.of(b"file", rows)), Done)
    replaced = change(console, PublishRows(b"file", APEX, "replace", b"", "0", "/file"))
    answer = asyncio.run(console.talk.api.store.change(ME, Undo(replaced.revision)))
    assert isinstance(answer, Done) == is_done
    assert is_done or answer.code is Code.NEEDS_FORCE
