"""Zones that become secondary zones, change their primaries and become primary zones again."""

import json
import re

import pytest

from tests.driver.lone_node import COPY, Primary, on_lone_node
from tests.driver.servers import rrset, soa
from tests.end_to_end.waiting import always, eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]

CATALOG = "catalog.invalid"


def serial(site):
    answer = site.cluster.ask(0, COPY, "SOA").answer
    return answer[0][0].serial if answer else None


def served_until(site, wanted):
    """Wait for the serial *wanted*, and require an answer to every query meanwhile."""

    def has_arrived():
        found = serial(site)
        if found is None:
            pytest.fail("the zone is not served")
        return found == wanted

    eventually(has_arrived, 30, f"serial {wanted}")


def state(site):
    return json.loads(site.send(site.token, f"GET /v1/zones/{COPY}")[1]).get("secondary")


@on_lone_node
def test_a_zone_changes_its_kind_and_its_primary_without_a_gap(site):
    first, second, cluster = Primary("203.0.113.11"), Primary("203.0.113.12"), site.cluster
    first.is_down, second.serial = True, 8
    site.do(f"ADD: www.{COPY} A 192.0.2.1")
    own = serial(site)
    conversion = site.do(f"ZONE primaries {COPY} {first.address}")
    always(lambda: serial(site) == own, 3, "the earlier records are served")
    assert not state(site)["is_transferred"]
    first.is_down = False
    served_until(site, 7)
    move = site.do(f"ZONE primaries {COPY} {second.address}")
    served_until(site, 8)
    eventually(lambda: state(site)["checked_at_ms"], 30, "the last check")

    promotion = site.do(f"ZONE primaries {COPY} none")
    always(lambda: serial(site) == 8 and not state(site), 3, "the zone is the cluster's")
    edit = site.do(f"ADD: new.{COPY} A 192.0.2.2")
    assert cluster.say(0, f"UNDO {promotion}").status == 1
    site.do(f"UNDO {edit}", f"UNDO {promotion}")
    served_until(site, 8)
    assert state(site)["primaries"] == [second.address]

    site.do(f"UNDO {move}")
    assert state(site)["primaries"] == [first.address]
    undone = site.do(f"UNDO {conversion}")
    always(lambda: cluster.values(0, f"www.{COPY}") == ["192.0.2.1"], 3, "the earlier records")
    assert not state(site)
    site.do(f"UNDO {undone}")
    served_until(site, 8)
    assert state(site)["primaries"] == [first.address]


@on_lone_node
def test_a_deleted_secondary_zone_returns_and_follows_its_primary(site):
    primary = site.follow_primary()
    deletion = site.do(f"ZONE remove {COPY}")
    always(lambda: serial(site) is None, 3, "the zone is gone")
    site.do(f"UNDO {deletion}")
    assert serial(site) == 7
    primary.serial = 8
    site.skip(86_400)
    served_until(site, 8)


@on_lone_node
def test_a_restore_keeps_a_conversion_or_goes_back_before_it(site):
    primary = Primary("203.0.113.11")
    primary.is_down = True
    before = site.do(f"ADD: www.{COPY} A 192.0.2.1")
    site.do(f"ZONE primaries {COPY} {primary.address}")
    files = site.back_up("converted")
    site.restore(files, as_of=before)
    site.do(f"ADD: new.{COPY} A 192.0.2.2")
    site.restore(files)
    assert not state(site)["is_transferred"]
    primary.is_down = False
    served_until(site, 7)


class CatalogPrimary(Primary):
    """Also has a catalog that lists example.org."""

    def answer(self, query, reply):
        if query.question[0].name.to_text() != f"{CATALOG}.":
            return super().answer(query, reply)
        reply.answer.append(soa(f"{CATALOG}.", 1))
        if query.question[0].rdtype != reply.answer[0].rdtype:
            reply.answer += [
                rrset(f"{CATALOG}.", "NS", "invalid."),
                rrset(f"version.{CATALOG}.", "TXT", '"2"'),
                rrset(f"a.zones.{CATALOG}.", "PTR", f"{COPY}."),
                reply.answer[0],
            ]
        return None


@pytest.mark.parametrize(
    "line",
    [
        f"SETTINGS transfers.secondaries remove {CATALOG}",
        f"ZONE remove {CATALOG}",
        f"ZONE primaries {CATALOG} none",
    ],
)
@on_lone_node
def test_the_members_of_a_catalog_are_transferred_again_after_undo(site, line):
    primary = CatalogPrimary("203.0.113.11")
    site.do(f"ZONE add-secondary {CATALOG} {primary.address} catalog")
    eventually(lambda: serial(site) == 7, 30, "the member")
    assert state(site)["catalog"] == f"{CATALOG}."
    assert site.cluster.say(0, f"ZONE remove {COPY}").status == 1
    revision = re.search(r"revision (\d+)", site.cluster.done(0, line).out)[1]
    eventually(lambda: not site.header(CATALOG), 30, "the end of the catalog")
    site.do(f"UNDO {revision}")
    eventually(lambda: site.header(CATALOG) and serial(site) == 7, 30, "the catalog")
    primary.serial = 8
    site.skip(86_400)
    served_until(site, 8)
