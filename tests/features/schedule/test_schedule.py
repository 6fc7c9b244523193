"""Changes that are made later, or for a while, on a node whose time the tests set."""

import asyncio
from contextlib import closing

import pytest

from dns_node.features.schedule import scheduling
from dns_node.features.schedule.pending import SetChange, list_pending, time_text
from dns_node.features.schedule.runner import HELD, ScheduleRunner
from dns_node.features.schedule.steps import LOW_TTL_S, stored_node
from dns_node.service.actions.endpoint import Call
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Options
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_type, rdata_text
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A
from tests.interfaces.fake_node import ME
from tests.interfaces.http.conftest import Client
from tests.service.signed_node import DAY_S, HOUR_S, SignedNode

OLD, NEW, OTHER = "192.0.2.1", "192.0.2.2", "192.0.2.3"
PENDING, WWW = "/v1/scheduled-changes", "/v1/rrsets/www.a.test/A"


class Node(SignedNode):
    def restart_tasks(self):
        self.runner = ScheduleRunner(self.seconds, self)
        self.tasks = [self.runner]

    def after(self, seconds):
        return time_text(1000 * (self.now_s + seconds))

    def has(self, name="www", rrtype="A", view="", zone="a.test"):
        """Return the TTL and the data of a record set, or None."""
        place = parse_name(zone), view, parse_name(f"{name}.{zone}"), 0
        rrset = stored_node(self.store.shared_snapshot(), place).get(parse_type(rrtype))
        return rrset and (rrset.ttl_s, *(rdata_text(rrset.rrtype, each) for each in rrset.rdatas))

    def pending(self):
        return list_pending(self.store.shared_snapshot())

    def revision(self):
        return self.store.shared_snapshot().revision()

    def move(self, more=""):
        """Schedule the new address for tomorrow."""
        self.do(f"REPLACE: www.a.test A {NEW} at {self.after(DAY_S)} {more}")

    def is_over(self):
        keys = [key for key, _ in self.store.shared_snapshot().values() if "schedule" in key]
        return not keys and not self.runner.problems()


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(Node(tmp_path, monkeypatch)) as made:
        made.do(f"ADD: www.a.test 3600 A {OLD}", "ADD: a.test TXT kept")
        yield made


@pytest.mark.parametrize("preparation", ["STATUS", "DNSSEC a.test on"])
def test_ttls_are_low_for_a_whole_ttl_before_the_begin_and_the_end(node, preparation):
    node.do(preparation)
    node.move("for 1d")
    for seconds, expected in (
        (20 * HOUR_S, (3600, OLD)),
        (3 * HOUR_S, (LOW_TTL_S, OLD)),
        (HOUR_S - 1, (LOW_TTL_S, OLD)),
        (1, (3600, NEW)),
        (23 * HOUR_S, (LOW_TTL_S, NEW)),
        (HOUR_S - 1, (LOW_TTL_S, NEW)),
        (1, (3600, OLD)),
    ):
        node.restart_tasks()
        node.wait(seconds)
        assert node.has() == expected
    assert node.is_over()


@pytest.mark.parametrize("words", ["for 2h", "for=2h", "--for 2h", "for 2 hours", "until {end}"])
@pytest.mark.parametrize("record", ['TXT "for 1h"', f"A {NEW}"])
def test_a_record_expires(node, record, words):
    node.do(f"ADD: new.a.test 60 {record} {words.format(end=node.after(2 * HOUR_S))} reason=why")
    node.wait(2 * HOUR_S - 1)
    assert node.has("new", record.split()[0]) == (60, record.split(" ", 1)[1])
    node.wait(1)
    assert node.has("new", record.split()[0]) is None and node.is_over()


@pytest.mark.parametrize("durations", [("1h", "2h"), ("2h", "1h")])
def test_records_of_one_set_expire_one_by_one(node, durations):
    for address, duration in zip((NEW, OTHER), durations, strict=True):
        node.do(f"ADD: www.a.test A {address} for {duration}")
    node.wait(HOUR_S)
    assert node.has()[1:] == (OLD, (NEW, OTHER)[durations.index("2h")])
    node.wait(HOUR_S)
    assert node.has() == (3600, OLD) and node.is_over()


def test_an_automatic_zone_comes_and_goes_with_a_temporary_record(node):
    node.do(f"ADD: www.b.test A {NEW} at {node.after(60)} for 1h")
    node.wait(60)
    assert node.has(zone="b.test")
    node.wait(HOUR_S)
    assert node.store.shared_snapshot().zone(parse_name("b.test")) is None and node.is_over()


def test_an_alias_record_gives_back_the_addresses_that_it_took_over(node):
    node.do("ADD: www.a.test ALIAS cdn.example.net force for 1h", "REMOVE: a.test TXT for=1h")
    node.wait(HOUR_S)
    assert node.has() == (3600, OLD) and node.rdatas("a.test", "TXT") and node.is_over()


def test_a_transaction_is_made_and_reversed_as_a_whole(node):
    node.do("COMMENT www.a.test A the shop", "VIEW add lan 10.0.0.0/8", f"ADD: x.b.test A {OLD}")
    before = [node.do(f"EXPORT {each}") for each in ("a.test", "a.test view=lan", "b.test")]
    node.do(
        f"BEGIN at {node.after(60)}",
        "REMOVE: www.a.test ANY",
        "ADD: www.a.test CNAME x.b.test",
        "REMOVE: x.b.test A",
        "HIDE a.test TXT view=lan",
        "COMMIT for 1h",
    )
    revision = node.revision()
    node.wait(60)
    assert node.has(rrtype="CNAME") and not node.has("x", zone="b.test")
    assert node.revision() == revision + 1
    node.wait(HOUR_S)
    after = [node.do(f"EXPORT {each}") for each in ("a.test", "a.test view=lan", "b.test")]
    for old, new in zip(before, after, strict=True):
        assert [e for e in old if "SOA" not in e] == [e for e in new if "SOA" not in e]


@pytest.mark.parametrize("seconds", [0, 23 * HOUR_S, DAY_S])
def test_changed_records_are_left_alone_and_an_alarm_lasts_until_it_is_dismissed(node, seconds):
    node.move("for 2h")
    node.wait(seconds)
    node.do(f"REPLACE: www.a.test A {OTHER}")
    for _ in range(30):
        node.wait(HOUR_S)
    assert node.has() == (3600, OTHER) and len(node.runner.problems()) == 1
    node.do(f"SCHEDULE cancel {node.pending()[0].id}")
    assert node.is_over()


def test_a_period_that_has_passed_is_reported_and_a_late_begin_is_made(node):
    node.move("for 1h")
    node.do(f"ADD: late.a.test A {NEW} at {node.after(DAY_S)}")
    node.wait(23 * HOUR_S)
    node.wait(DAY_S)
    assert node.has() == (3600, OLD) and node.has("late") and len(node.runner.problems()) == 1


@pytest.mark.parametrize("seconds, address", [(23 * HOUR_S, OLD), (DAY_S, NEW)])
def test_cancelling_keeps_the_records_and_restores_the_ttls(node, client, seconds, address):
    node.move("for 10m")
    node.wait(seconds)
    (listed,) = client.ask("GET", PENDING)[1]["changes"]
    assert listed["ttls_lowered"] and listed["id"] in str(node.do("SCHEDULE"))
    assert NEW in str(node.do(f"SCHEDULE show {listed['id']}"))
    assert client.ask("DELETE", f"{PENDING}/{listed['id']}")[0] == 200
    node.wait(DAY_S)
    assert node.has() == (3600, address) and node.is_over()


@pytest.mark.parametrize(
    "waits, address",
    [((), OLD), ((23 * HOUR_S, HOUR_S), OLD), ((23 * HOUR_S, HOUR_S, 600), NEW)],
    ids=["scheduling", "begin", "end"],
)
def test_an_undone_step_is_not_taken_again_and_leaves_no_low_ttl(node, waits, address):
    node.move("for 10m")
    for seconds in waits:
        node.wait(seconds)
    node.do(f"UNDO {node.revision()}")
    node.wait(0 if waits else DAY_S)
    assert node.has() == (3600, address) and node.is_over()


def test_a_cancellation_can_be_undone_and_the_lowering_cannot(node):
    node.move()
    node.wait(23 * HOUR_S)
    assert node.refuses(f"UNDO {node.revision()}") and node.refuses(f"UNDO {node.revision() - 1}")
    node.do(f"SCHEDULE cancel {node.pending()[0].id}", "UNDO")
    node.wait(HOUR_S)
    assert node.has() == (3600, NEW) and node.is_over()


def test_a_change_follows_a_renamed_view(node):
    node.do("VIEW add lan 10.0.0.0/8")
    node.move("view=lan for 1h")
    node.do("VIEW rename lan office", "VIEW add lan 192.168.0.0/16")
    node.wait(DAY_S)
    assert node.has(view="office")[1] == NEW and not node.has(view="lan")
    node.wait(HOUR_S)
    assert not node.has(view="office") and node.is_over()


@pytest.mark.parametrize(
    "lines",
    [
        ("VIEW remove lan force", "VIEW add lan 10.0.0.0/8"),
        ("ZONE remove a.test force",),
        ("ZONE remove a.test force", f"ADD: www.a.test 3600 A {OLD}"),
        ("ACCOUNT set anna viewer",),
        ("ACCOUNT remove anna",),
        ("ACCOUNT remove anna", "ACCOUNT add anna administrator"),
    ],
)
def test_a_change_fails_without_its_view_its_zone_or_its_authors_right(node, lines):
    node.do("VIEW add lan 10.0.0.0/8")
    anna = Client(node, "allow read, update on a.test", name="anna")
    assert anna.ask("PUT", f"{WWW}?view=lan&at={node.after(60)}", {"records": [NEW]})[0] == 200
    node.do(*lines)
    node.wait(60)
    assert not node.has(view="lan") and len(node.runner.problems()) == 1


def test_an_account_sees_and_cancels_only_what_its_rules_cover(node):
    node.do(f"ADD: secret.b.test A {OLD}", f"REMOVE: secret.b.test A at {node.after(DAY_S)}")
    hidden = node.pending()[0].id
    node.do(
        "BEGIN reason=merger", "ADD: x.a.test TXT x", "ADD: secret.b.test TXT x", "COMMIT for 1h"
    )
    anna = Client(node, "allow read, update on a.test", name="anna")
    (listed,) = anna.ask("GET", PENDING)[1]["changes"]
    shown = str((listed, anna.ask("GET", "/v1/history")))
    assert listed["partial"] and "secret" not in shown and "merger" not in shown
    assert anna.ask("DELETE", f"{PENDING}/{listed['id']}")[0] == 403
    assert [anna.ask(each, f"{PENDING}/{hidden}")[0] for each in ("GET", "DELETE")] == [404, 404]
    own = anna.ask("DELETE", f"{WWW}?duration_s=60")[1]
    assert anna.ask("POST", f"/v1/history/{own['revision']}/undo")[0] == 200
    assert node.has() == (3600, OLD) and len(node.pending()) == 2


def test_nobody_but_an_administrator_can_write_the_keys_of_a_change(node):
    node.move()
    key, value = next(node.store.shared_snapshot().values("dnssec schedule state"))
    operator = Client(node, "allow read, update, apex, create, drop, keys, settings")
    edit = {"do": "set-key", "key": key, "value": value + " "}
    assert operator.ask("POST", "/v1/changes", {"changes": [edit]})[0] == 403


def test_a_repeated_request_schedules_one_change_with_its_disabled_records(node, client):
    edit = {"do": "replace", "name": "www.a.test", "type": "A", "records": [], "disabled": [OLD]}
    body = {"changes": [edit], "at": node.after(60), "duration_s": 60}
    replies = [client.ask("POST", "/v1/changes", body, idempotency_key="k")[1] for _ in range(2)]
    assert [each.id for each in node.pending()] == [replies[0]["scheduled"]]
    assert replies[0]["revision"] == replies[1]["revision"]
    node.wait(60)
    assert not node.has() and OLD in str(node.do("EXPORT a.test"))
    node.wait(60)
    assert node.has() == (3600, OLD) and "disabled" not in str(node.do("EXPORT a.test"))


@pytest.mark.parametrize(
    "line",
    [
        f"ADD: new.a.test A {NEW} at 2001-01-01T00:00Z",
        f"ADD: new.a.test A {NEW} at nonsense",
        f"ADD: new.a.test A {NEW} for 0s",
        f"ADD: new.a.test A {NEW} for 99y",
        f"ADD: new.a.test A {NEW} for 1h until {{later}}",
        f"ADD: new.a.test A {NEW} at={{later}} until={{later}}",
        f"ADD: www.a.test A {OLD} for 1h",
        "ADD: www.a.test CNAME a.test at {later}",
        "ADD: new.a.test TXT token for 1h",
        "ADD: new.a.test TXT token until friday",
        "REMOVE: a.test TXT for 1h",
        "ZONE remove a.test at={later}",
        "BEGIN\nKV set a b\nCOMMIT for 1h",
    ],
)
def test_what_cannot_be_scheduled_is_refused(node, line):
    *first, last = line.format(later=node.after(DAY_S)).split("\n")
    node.do("STATUS", *first)
    assert node.refuses(last)


@pytest.mark.parametrize(
    ("words", "hours"),
    [
        ("at tomorrow 22:00 until 02:00", 4),
        ("at next saturday at 10pm until sunday", 26),
        ("at in 2d until in 3d", 24),
    ],
)
def test_times_are_read_as_people_write_them(node, words, hours):
    node.do(f"REPLACE: www.a.test A {NEW} {words}")
    (pending,) = node.pending()
    assert pending.end_ms - pending.begin_ms == 1000 * hours * HOUR_S


def test_a_dry_run_schedules_nothing(node):
    assert NEW in str(node.do(f"ADD: www.a.test A {NEW} for 1h dry-run"))
    assert node.has() == (3600, OLD) and node.is_over()


def test_changes_of_one_record_set_must_not_overlap(node):
    node.move("for 1h")
    assert node.refuses(f"REPLACE: www.a.test A {OTHER} at {node.after(DAY_S + 600)}")
    node.do(f"REPLACE: www.a.test A {OTHER} at {node.after(2 * DAY_S)}")
    node.wait(DAY_S)
    node.wait(DAY_S)
    assert node.has() == (3600, OTHER) and node.is_over()


def test_one_account_cannot_use_up_the_schedule(node, monkeypatch):
    monkeypatch.setattr(scheduling, "ACCOUNT_LIMITS", (1, 1 << 20))
    anna, ben = (Client(node, "allow update", name=each) for each in ("anna", "ben"))
    statuses = [
        each.ask("PUT", f"/v1/rrsets/n{n}.a.test/A?duration_s=60", {"records": [NEW]})[0]
        for n, each in enumerate((anna, anna, ben))
    ]
    assert statuses == [200, 409, 200]


def test_a_jump_of_the_only_clock_holds_a_change_back(node):
    node.move()
    node.wait()
    node.replica.progress.now_ms = lambda: 1000 * (node.now_s + 2 * DAY_S)
    node.wait(60)
    assert node.has() == (3600, OLD) and node.alarms.is_on(HELD)
    node.wait(HOUR_S)
    assert node.has() == (3600, NEW) and not node.alarms.is_on(HELD)


def test_thousands_of_record_sets_are_one_change_that_needs_its_old_records(node):
    node.do(f"ADD: www.b.test A {OLD}")
    new = RRset(A, 300, (bytes((192, 0, 2, 2)),))
    places = [(zone, f"h{n}.{zone}") for zone in ("a.test", "b.test") for n in range(1000)]
    sets = [
        SetChange(parse_name(zone), "", parse_name(name), A, None, new) for zone, name in places
    ]
    wrong = SetChange(parse_name("a.test"), "", parse_name("www.a.test"), A, None, new)
    options = Options(at=node.after(60), duration_s=60)
    for given, kind in ([wrong], Refused), (sets, Done):
        assert isinstance(
            asyncio.run(scheduling.schedule_sets(Call(node, ME), given, options)), kind
        )
    node.wait(60)
    assert node.has("h0") and node.has("h999", zone="b.test")
    node.wait(60)
    assert not node.has("h0") and node.is_over()
