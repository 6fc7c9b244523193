"""A full history loses renewals of signatures before it loses people's changes."""

import pytest

from dns_node.features.history.expiry import FOLLOWED_REVISIONS
from dns_node.transfers.differences import find_difference
from dns_node.wire.names import parse_name
from tests.driver.lone_node import APEX, ZONE, check_signed_like, entered, on_lone_node
from tests.features.history.test_expiry import get, has_ixfr_from, is_refused, wait

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]


def renewals(site):
    with site.snapshot() as snapshot:
        return [row.revision for row in snapshot.histories() if row.reason == "signatures renewed"]


def limit(site, **limits):
    site.cluster.config["history"] = limits
    site.cluster.write_config()
    site.stop()
    site.start()


def count_rows(site):
    with site.snapshot() as snapshot:
        return sum(1 for _ in snapshot.stored_histories())


@on_lone_node
def test_renewals_make_room_for_other_revisions_and_the_past_stays_right(site):
    plain = parse_name("plain.test")
    first = site.do("BLOCK add bad.example")
    limit(site, rows_max=1000)
    site.do("ZONE add plain.test ns=ns.example.net")
    plain_serial = site.header("plain.test").serial
    site.do("ADD: a.plain.test A 192.0.2.1", f"DNSSEC {ZONE} on")
    earlier, contents, serial = site.let_pass(2), site.contents(), site.header().serial
    edit = site.do(f"ADD: a.{ZONE} A 192.0.2.7")
    wait(site, 8)
    (renewal,), later_serial = renewals(site), site.header().serial
    site.do(f"ADD: b.{ZONE} A 192.0.2.8")
    assert has_ixfr_from(site, serial)
    site.do(*(f"REPLACE: c.plain.test TXT {n}" for n in range(1001 - count_rows(site))))
    site.settle(90)
    assert count_rows(site) == 1000 and not renewals(site)
    assert not has_ixfr_from(site, serial) and has_ixfr_from(site, later_serial)
    with site.snapshot() as snapshot:
        assert find_difference(snapshot, plain, plain_serial) is not None
    status, file = get(site, f"zones/{ZONE}/file?at={earlier}")
    assert status == 200 and "www." in file and "192.0.2.7" not in file and "RRSIG" not in file
    assert is_refused(site, f"UNDO {renewal}")
    site.do(f"UNDO {first} dry-run", f"UNDO {edit} dry-run", f"UNDO {ZONE} {earlier} dry-run")
    site.restore(site.back_up("backup"), earlier)
    assert entered(site.contents()) == entered(contents)
    check_signed_like(contents, APEX, site.contents(), site.now_s())


@on_lone_node
def test_the_limit_on_the_size_takes_even_the_newest_signatures_first(site):
    first = site.do("BLOCK add bad.example")
    site.load(2, *(f"host{number} A 192.0.2.1" for number in range(700)))
    limit(site, size_max_mib=1)
    site.do(f"DNSSEC {ZONE} on")
    site.let_pass(2)
    site.do(*(f"REPLACE: c.{ZONE} TXT {number}" for number in range(20)))
    for _ in range(3):
        wait(site, 8)
    assert len(renewals(site)) >= 3 and site.revision() < FOLLOWED_REVISIONS
    site.do(f"UNDO {first}")
