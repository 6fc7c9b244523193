"""Large changes and old signatures leave the history of a quiet node, and small changes stay."""

import json

import pytest

from dns_node.cluster.event import Event
from dns_node.cluster.operations.key_values import PutKey
from dns_node.diagnostics.errors import InputError
from dns_node.features.history.expiry import OUTCOMES_MIN, HistoryExpirer
from dns_node.transfers.differences import find_difference
from tests.features.backups.test_working_zones import (
    APEX,
    DAY_S,
    ZONE,
    Site,
    check_signed_like,
    entered,
)

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("forked_signers")]

MANY = [f"host{number} TXT {'x' * 100}" for number in range(300)]


class AgeingSite(Site):
    def __init__(self, folder, monkeypatch):
        super().__init__(folder, monkeypatch)
        replica = self.node.replica
        replica.applied = Event()
        self._expirer = HistoryExpirer(self.clock.seconds, self.node, replica, str(self.data_dir))
        self._token = self.token("administrator")

    def wait(self, days):
        self.node.replica.applied.emit(self.machine.applied()[0], self.revision())
        self.clock.advance(days * DAY_S)
        self.settle()
        while self.finish(self._expirer.expire()) or self.machine.collect_garbage():
            pass

    def get(self, path):
        return self.request(self._token, f"GET /v1/{path}")

    def octets(self, table):
        with self.node.store.snapshot() as snapshot:
            return sum(len(value) for _, value in snapshot.rows_of(table))

    def has_ixfr_from(self, serial):
        with self.node.store.snapshot() as snapshot:
            return find_difference(snapshot, APEX, serial) is not None


@pytest.fixture
def site(tmp_path, monkeypatch):
    made = AgeingSite(tmp_path, monkeypatch)
    yield made
    made.stop()


def test_a_deleted_zone_goes_at_its_age_whatever_the_clock_says(site):
    small = site.do("BLOCK add bad.example")
    site.do(f"ZONE remove {ZONE} force")
    site.load(2, *MANY)
    deletion = site.do(f"ZONE remove {ZONE} force")
    site.clock_errors_s = dict.fromkeys("01", 3650 * DAY_S)
    site.wait(89)
    site.do(f"UNDO {deletion} dry-run")
    site.wait(2)
    assert site.octets("names") + site.octets("history") < 5000
    assert site.tries(f"UNDO {deletion} force").exit_status == 1
    assert json.loads(site.get("deleted-zones")[1])["zones"] == []
    site.do(f"UNDO {small}")


def test_the_file_of_an_expired_zone_enters_no_new_zone_unasked(site):
    site.load(2, *MANY)
    site.do(f"ZONE remove {ZONE} force")
    site.wait(91)
    site.do(f"ZONE add {ZONE}", f"LOAD {(file := site.folder / 'zone')}")
    file.write_text(file.read_text() + "new A 192.0.2.1\n")
    assert site.tries(f"LOAD {file}").exit_status == 1
    assert site.header().names == 1
    site.do(f"LOAD {file} merge")
    assert site.header().names == len(MANY) + 2


def test_nothing_is_reconstructed_across_an_expired_change(site):
    small, serial = site.do(f"ADD: a.{ZONE} A 192.0.2.7"), site.header().serial
    records = [f'"{number} {"x" * 240}"' for number in range(70)]
    changes = [
        {"do": "add", "name": f"{n}.{ZONE}", "type": "TXT", "records": records} for n in "bc"
    ]
    assert site.request(site.token("operator"), "POST /v1/changes", {"changes": changes})[0] == 200
    large, later_serial = site.revision(), site.header().serial
    site.do(f"ADD: d.{ZONE} A 192.0.2.8")
    assert site.has_ixfr_from(serial)
    site.wait(91)
    assert not site.has_ixfr_from(serial) and site.has_ixfr_from(later_serial)
    assert [site.get(f"zones/{ZONE}/file?at={at}")[0] for at in (small, large)] == [410, 200]
    for line in (f"UNDO {large} force", f"UNDO {ZONE} {small} force"):
        assert site.tries(line).exit_status == 1
    listed = json.loads(site.get(f"history?name=b.{ZONE}")[1])["revisions"][0]
    assert (listed["revision"], listed["undoable"]) == (large, False)
    site.do(f"UNDO {small}")
    backup = site.back_up("backup")
    site.restore_with(backup, large)
    with pytest.raises(InputError):
        site.restore_with(backup, small)


def test_a_long_list_of_names_expires_and_is_not_undone_in_part(site):
    small = site.do("BLOCK add bad.example")
    names = ["bad.example", *(f"name{number}.example" for number in range(700))]
    large = site.do(f"SETTINGS recursion.policy.blocked_names {json.dumps(names)}")
    site.wait(91)
    assert site.octets("history") < 5000
    assert site.tries(f"UNDO {large} force").exit_status == 1
    site.do("HISTORY", f"UNDO {small}")


def test_old_signatures_go_but_earlier_versions_can_be_restored(site):
    site.load(2, *MANY[:20])
    site.do(f"DNSSEC {ZONE} on")
    earlier, contents, serial = site.let_pass(2), site.contents(), site.header().serial
    edit, sizes = site.do(f"ADD: a.{ZONE} A 192.0.2.7"), [site.octets("history")]
    for _ in range(4):
        recent_serial = site.header().serial
        site.wait(8)
        sizes.append(site.octets("history"))
    assert sizes[4] - sizes[3] < (sizes[1] - sizes[0]) / 10
    assert site.has_ixfr_from(recent_serial) and not site.has_ixfr_from(serial)
    status, file = site.get(f"zones/{ZONE}/file?at={earlier}")
    assert status == 200 and "host1." in file and "RRSIG" not in file
    site.do(f"UNDO {edit} dry-run", f"UNDO {ZONE} {earlier} dry-run")
    site.restore_with(site.back_up("backup"), earlier)
    assert entered(site.contents()) == entered(contents)
    check_signed_like(contents, APEX, site.contents(), site.now_s())


def test_outcomes_expire_with_the_history(site):
    for number in range(OUTCOMES_MIN):
        site.make(PutKey("key", str(number)))
    before = site.octets("operations")
    site.wait(89)
    assert site.octets("operations") == before
    site.wait(2)
    assert site.octets("operations") < before / 10
