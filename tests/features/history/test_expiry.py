"""Large changes and old signatures leave the history of a quiet node, and small changes stay."""

import json

import pytest

from dns_node.features.history.expiry import OUTCOMES_MIN
from dns_node.transfers.differences import find_difference
from tests.driver.lone_node import APEX, DAY_S, ZONE, check_signed_like, entered, on_lone_node
from tests.driver.verdicts import ViolationError
from tests.simulator.namespace import FOLDER

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]

MANY = [f"host{number} TXT {'x' * 100}" for number in range(300)]


def wait(site, days):
    site.skip(days * DAY_S)
    site.settle(90)


def get(site, path):
    return site.send(site.token, f"GET /v1/{path}")


def is_refused(site, line):
    return site.cluster.say(0, line).status == 1


def octets(site, table):
    with site.snapshot() as snapshot:
        return sum(len(value) for _, value in snapshot.rows_of(table))


def has_ixfr_from(site, serial):
    with site.snapshot() as snapshot:
        return find_difference(snapshot, APEX, serial) is not None


@on_lone_node
def test_a_deleted_zone_goes_at_its_age_whatever_the_clock_says(site):
    small = site.do("BLOCK add bad.example")
    site.do(f"ZONE remove {ZONE} force")
    site.load(2, *MANY)
    deletion = site.do(f"ZONE remove {ZONE} force")
    site.cluster.machines[0].ahead_s = 3650 * DAY_S
    wait(site, 89)
    site.do(f"UNDO {deletion} dry-run")
    wait(site, 2)
    assert octets(site, "names") + octets(site, "history") < 5000
    assert is_refused(site, f"UNDO {deletion} force")
    assert json.loads(get(site, "deleted-zones")[1])["zones"] == []
    site.do(f"UNDO {small}")


@on_lone_node
def test_the_file_of_an_expired_zone_enters_no_new_zone_unasked(site):
    site.load(2, *MANY)
    site.do(f"ZONE remove {ZONE} force")
    wait(site, 91)
    site.do(f"ZONE add {ZONE}", f"LOAD {(file := FOLDER / 'zone')}")
    file.write_text(file.read_text() + "new A 192.0.2.1\n")
    assert is_refused(site, f"LOAD {file}")
    assert site.header().names == 1
    site.do(f"LOAD {file} merge")
    assert site.header().names == len(MANY) + 2


@on_lone_node
def test_nothing_is_reconstructed_across_an_expired_change(site):
    small, serial = site.do(f"ADD: a.{ZONE} A 192.0.2.7"), site.header().serial
    records = [f'"{number} {"x" * 240}"' for number in range(70)]
    changes = [
        {"do": "add", "name": f"{n}.{ZONE}", "type": "TXT", "records": records} for n in "bc"
    ]
    assert site.send(site.add_operator(), "POST /v1/changes", {"changes": changes})[0] == 200
    large, later_serial = site.revision(), site.header().serial
    site.do(f"ADD: d.{ZONE} A 192.0.2.8")
    assert has_ixfr_from(site, serial)
    wait(site, 91)
    assert not has_ixfr_from(site, serial) and has_ixfr_from(site, later_serial)
    assert [get(site, f"zones/{ZONE}/file?at={at}")[0] for at in (small, large)] == [410, 200]
    for line in (f"UNDO {large} force", f"UNDO {ZONE} {small} force"):
        assert is_refused(site, line)
    listed = json.loads(get(site, f"history?name=b.{ZONE}")[1])["revisions"][0]
    assert (listed["revision"], listed["undoable"]) == (large, False)
    site.do(f"UNDO {small}")
    backup = site.back_up("backup")
    site.restore_elsewhere(backup, large)
    with pytest.raises(ViolationError, match="status=78"):
        site.restore_elsewhere(backup, small)


@on_lone_node
def test_a_long_list_of_names_expires_and_is_not_undone_in_part(site):
    small = site.do("BLOCK add bad.example")
    names = ["bad.example", *(f"name{number}.example" for number in range(700))]
    large = site.do(f"SETTINGS recursion.policy.blocked_names {json.dumps(names)}")
    wait(site, 91)
    assert octets(site, "history") < 5000
    assert is_refused(site, f"UNDO {large} force")
    site.do("HISTORY", f"UNDO {small}")


@on_lone_node
def test_old_signatures_go_but_earlier_versions_can_be_restored(site):
    site.load(2, *MANY[:20])
    site.do(f"DNSSEC {ZONE} on")
    earlier, contents, serial = site.let_pass(2), site.contents(), site.header().serial
    edit, sizes = site.do(f"ADD: a.{ZONE} A 192.0.2.7"), [octets(site, "history")]
    for _ in range(4):
        recent_serial = site.header().serial
        wait(site, 8)
        sizes.append(octets(site, "history"))
    assert sizes[4] - sizes[3] < (sizes[1] - sizes[0]) / 10
    assert has_ixfr_from(site, recent_serial) and not has_ixfr_from(site, serial)
    status, file = get(site, f"zones/{ZONE}/file?at={earlier}")
    assert status == 200 and "host1." in file and "RRSIG" not in file
    site.do(f"UNDO {edit} dry-run", f"UNDO {ZONE} {earlier} dry-run")
    site.restore(site.back_up("backup"), earlier)
    assert entered(site.contents()) == entered(contents)
    check_signed_like(contents, APEX, site.contents(), site.now_s())


@on_lone_node
def test_outcomes_expire_with_the_history(site):
    site.do(*(f"KV SET key {number}" for number in range(OUTCOMES_MIN)))
    before = octets(site, "operations")
    wait(site, 89)
    assert octets(site, "operations") >= before
    wait(site, 2)
    assert octets(site, "operations") < before / 10
