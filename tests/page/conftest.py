"""A cluster whose page people use, and a browser."""

import json
import subprocess
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.page.browser import CHROMIUM, Ask, Person

RESOLVER = {"mode": "forwarding", "upstreams": ["127.0.0.1:9"], "fallback": False}
"""The node resolves names, but nobody answers it: a test asks the Internet for nothing."""


@pytest.fixture(scope="module")
def cluster(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[tuple[Cluster, list[int]]]:
    """Nodes with the page (one, or the module's `NODES`), and their HTTP ports."""
    subprocess.run([ROOT / "scripts" / "build-page"], check=True)
    ports = free_ports(getattr(request.module, "NODES", 1))
    cluster = Cluster(
        tmp_path_factory.mktemp("page"),
        nodes=len(ports),
        settings={"recursion": RESOLVER, "access": {"recursion": ["127.0.0.1"]}},
        node_settings={n: {"http_loc": f"127.0.0.1:{port}"} for n, port in enumerate(ports)},
    )
    try:
        cluster.start_all(zones=False)
        yield cluster, ports
    finally:
        cluster.stop()


@pytest.fixture(scope="module")
def browser() -> Iterator[Any]:
    """The system's Chromium."""
    playwright = pytest.importorskip("playwright.sync_api", reason="pip install playwright")
    pytest.importorskip("axe_playwright_python", reason="pip install axe-playwright-python")
    with playwright.sync_playwright() as running:
        browser = running.chromium.launch(**CHROMIUM)
        yield browser
        browser.close()


@pytest.fixture(scope="module")
def api(cluster: tuple[Cluster, list[int]]) -> Ask:
    """Sends requests to node 0 as an administrator."""
    running, ports = cluster
    token = running.done(0, "ACCOUNT", "loader", "administrator").lines[0]

    def ask(method: str, path: str, body: Any = None) -> Any:
        request = urllib.request.Request(  # noqa: S310
            f"http://127.0.0.1:{ports[0]}{path}",
            None if body is None else json.dumps(body).encode(),
            {"Authorization": f"Bearer {token}"},
            method=method,
        )
        with urllib.request.urlopen(request, timeout=60) as reply:  # noqa: S310
            return json.load(reply)

    return ask


@pytest.fixture(scope="module")
def admin(browser: Any, cluster: tuple[Cluster, list[int]]) -> Iterator[Person]:
    """The administrator at node 0, whose tab the tests of a module share."""
    found = Person(browser, *cluster, permissions=["clipboard-read", "clipboard-write"])
    yield found
    found.context.close()


@pytest.fixture
def person(admin: Person) -> Iterator[Person]:
    """Somebody who has just logged in, and a zone a.test with the address 192.0.2.1 for www."""
    admin.start_afresh()
    admin.forget_session()
    admin.cluster.done(0, "REPLACE", "www.a.test", "300", "A", "192.0.2.1")
    admin.log_in()
    yield admin
    assert not admin.faults
