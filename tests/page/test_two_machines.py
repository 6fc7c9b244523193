"""A home with two voters, each of which is switched off in turn. The page is used on a phone."""

import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import dns.message
import dns.query
import pytest

from tests.end_to_end import dns_client
from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.page import test_home
from tests.page.browser import Person
from tests.page.test_family import LAPTOP, PHONE, TABLET, check_layout, clock

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm")]

upstream = test_home.upstream

PASSWORD = "two machines at home"  # noqa: S105


@pytest.fixture
def home(tmp_path: Path, upstream: str) -> Iterator[tuple[Cluster, list[int]]]:
    """Two nodes that block three sites, and two devices at bedtime."""
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    ports = free_ports(2)
    recursion = {"mode": "forwarding", "upstreams": [upstream], "fallback": False}
    settings = {
        "recursion": recursion | {"validation": False},
        "access": {"recursion": ["127.0.0.0/8"]},
    }
    http = {n: {"http_loc": f"127.0.0.1:{port}"} for n, port in enumerate(ports)}
    cluster = Cluster(tmp_path, 2, settings=settings, node_settings=http)
    try:
        cluster.start_all(zones=False)
        cluster.done(0, "BLOCK add ads.example.net site0.example.net site1.example.net")
        cluster.done(0, "BLOCK add shop.example.net")
        cluster.done(0, "SETTINGS recursion.policy.time_zone UTC")
        for name, address in (("Tablet", TABLET), ("Phone", PHONE)):
            cluster.done(0, f"DEVICE add {name} {address}")
            cluster.done(0, f"BLOCKING schedule add {clock(-1)}-{clock(5)} all device={name}")
        yield cluster, ports
    finally:
        cluster.stop()


def expect(cluster: Cluster, n: int, client: str, **answered: bool) -> None:
    def is_answered(site: str) -> bool:
        query = dns.message.make_query(f"{site}.example.net", "A")
        return bool(dns.query.udp(query, "127.0.0.1", 2, cluster.ports[n], source=client).answer)

    def is_so() -> bool:
        return {site: is_answered(site) for site in answered} == answered

    eventually(is_so, 20, f"node {n} to answer {client} {answered}", ignore=dns_client.NOT_YET)


def set_password(person: Person) -> None:
    person.click("Set a password")
    person.page.locator("dialog [name=new]").fill(PASSWORD)
    person.click("Save")
    person.page.locator("dialog").wait_for(state="detached")


def log_in_with_password(person: Person, port: int) -> None:
    person.forget_session()
    person.base = f"http://127.0.0.1:{port}"
    person.open()
    person.page.get_by_label("Name", exact=True).fill("admin")
    person.page.get_by_label("Password", exact=True).fill(PASSWORD)
    person.click("Log in")
    person.page.wait_for_selector(".bar nav", state="attached")


def check_that_no_undo_is_offered(person: Person) -> None:
    """A change that holds only on this node has no revision."""
    test_home.explain(person, "shop.example.net", LAPTOP)
    with person.page.expect_response("**/v1/blocking/allow*") as sent:
        person.click(person.page.get_by_role("button", name="Allow for 1 hour"))
    assert sent.value.json()["revision"] == 0
    outcome = person.page.locator(".outcome")
    outcome.wait_for()
    assert not outcome.get_by_role("button").count()
    assert "revision 0" not in person.page.locator("body").inner_text()
    person.open("blocking")


def test_either_machine_is_enough(browser: Any, home: tuple[Cluster, list[int]]) -> None:
    cluster, ports = home
    person = Person(browser, cluster, ports)
    set_password(person)
    page = person.page
    page.set_viewport_size({"width": 390, "height": 844})
    notice = page.locator(".local-changes.waiting")
    for n, device, address in ((0, "Tablet", TABLET), (1, "Phone", PHONE)):
        site = f"site{n}"
        cluster.wait_equal()
        cluster.down(1 - n)
        if n:
            log_in_with_password(person, ports[n])
        person.open("blocking")
        person.click(f"30 more minutes before bedtime for {device}")
        expect(cluster, n, address, news=True, ads=False)
        person.click("Add site")
        page.get_by_placeholder("shop.example").fill(f"{site}.example.net")
        page.get_by_label("How long").select_option("3600")
        person.click("Allow")
        expect(cluster, n, LAPTOP, ads=False, **{site: True})
        if not n:
            check_that_no_undo_is_offered(person)
        person.click("Pause for 5 minutes")
        expect(cluster, n, LAPTOP, ads=True)
        notice.locator("li").nth(2).wait_for(state="attached")
        person.click(notice.locator("summary"))
        notice.get_by_text(f"{site}.example.net").wait_for()
        check_layout(person)

        cluster.restart(1 - n)
        notice.wait_for(state="detached")
        expect(cluster, 1 - n, LAPTOP, ads=True)
        person.click("Resume")
        for node in (0, 1):
            expect(cluster, node, address, news=True, ads=False)
            expect(cluster, node, LAPTOP, ads=False, **{site: True})
    assert not person.faults
    person.context.close()
