"""People of two groups log in through a real Keycloak, behind a load balancer."""

import select
import socket
import socketserver
import threading
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pytest

from tests.page.browser import Ask, Person
from tests.page.keycloak import PASSWORD, SECRET, Keycloak

pytestmark = [pytest.mark.slow, pytest.mark.needs("chromium", "npm", "keycloak")]
NODES = 3


class Balancer(socketserver.ThreadingTCPServer):
    """Passes connections to the *port* of one node, and ends them when that changes."""

    daemon_threads, port = True, 0


class _Relay(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        port = self.server.port
        with suppress(OSError), socket.create_connection(("127.0.0.1", port)) as node:
            other = {node: self.request, self.request: node}
            while True:
                for ready in select.select(list(other), [], [])[0]:
                    if port != self.server.port or not (octets := ready.recv(65_536)):
                        return
                    other[ready].sendall(octets)


@pytest.fixture
def balancer() -> Iterator[Balancer]:
    with Balancer(("127.0.0.1", 0), _Relay) as made:
        threading.Thread(target=made.serve_forever, daemon=True).start()
        yield made
        made.shutdown()


@pytest.fixture
def keycloak(tmp_path: Any) -> Iterator[Keycloak]:
    made = Keycloak(tmp_path)
    yield made
    made.stop()


def set_up(person: Person, issuer: str) -> None:
    page = person.page
    person.click("Access")
    person.click("Set up a provider")
    page.get_by_label("Issuer URL").fill(issuer)
    page.get_by_label("Client ID").fill("dns-node")
    page.get_by_label("Client secret").fill(SECRET)
    page.get_by_label("Group", exact=True).fill("/dns-admins")
    person.click("Add a group")
    page.get_by_label("Group", exact=True).nth(1).fill("/shop")
    page.get_by_label("Role").nth(1).select_option("zone-viewer")
    page.get_by_label("Zone", exact=True).fill("a.test")
    assert person.find_barriers() == []
    person.click(page.locator("dialog").get_by_role("button", name="Save"))
    person.click("Test")
    page.get_by_role("status").wait_for()


def test_groups_decide_what_people_see(
    keycloak: Keycloak, balancer: Balancer, person: Person, browser: Any, cluster: Any, api: Ask
) -> None:
    running, ports = cluster
    # Another site than Keycloak's, as far as cookies are concerned.
    origin = f"http://localhost:{balancer.server_address[1]}"
    keycloak.set_up(origin)
    set_up(person, keycloak.issuer)
    running.wait_equal()

    def leave(screen: str = "") -> Any:
        page, balancer.port = browser.new_page(), ports[1]
        page.goto(f"{origin}/{screen}")
        page.get_by_role("button", name="Log in with").click()
        return page

    def log_in(name: str, screen: str = "") -> Any:
        page = leave(screen)
        page.locator("#username").fill(name)
        page.locator("#password").fill(PASSWORD)
        balancer.port = ports[2]
        page.locator("#kc-login").click()
        return page

    anna = log_in("anna", "#/access")
    anna.get_by_role("button", name="New account").wait_for()
    assert api("GET", "/v1/history?limit=1")["revisions"][0]["actor"] == "anna"
    anna.close()

    ben = log_in("ben")
    ben.locator(".record-row").first.wait_for()
    assert ben.url == f"{origin}/#/zones/a.test."
    assert ben.locator(".bar nav a").all_inner_texts() == ["Zones", "Activity"]
    assert not ben.get_by_role("button", name="Add record").count()
    ben.close()

    carl = log_in("carl")
    carl.get_by_role("alert").filter(has_text="carl").wait_for()
    rules = {each["name"]: each["rules"] for each in api("GET", "/v1/accounts")["accounts"]}
    assert (rules["anna"], rules["ben"]) == (["allow all"], ["allow read on a.test"])
    assert "carl" not in rules

    keycloak.stop()
    leave().get_by_role("alert").filter(has_text=keycloak.issuer).wait_for()
    Person(browser, running, ports, 1).context.close()
