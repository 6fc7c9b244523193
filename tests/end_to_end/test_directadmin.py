"""DirectAdmin servers send their zones to a real cluster."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from urllib.parse import urlencode

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.panel import ADMIN, Panel, send_zones, zone_text
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.simulator.running import world

pytestmark = [pytest.mark.simulated, pytest.mark.long]


class Hosting:
    """A cluster, the ports for DirectAdmin of its nodes, and a server that uses them."""

    def __init__(self, folder: Path, **options: object):
        self.ports = free_ports(3)
        self.cluster = Cluster(
            folder,
            node_settings={
                n: {"directadmin_loc": f"127.0.0.1:{port}"} for n, port in enumerate(self.ports)
            },
            **options,  # type: ignore[arg-type]
        )

    def panel(self, name: str, hostname: str, *rules: str) -> Panel:
        """Return a server with a new account that all nodes know."""
        token = self.cluster.done(0, "ACCOUNT", name, *(rules or ("directadmin",))).lines[0]
        self.cluster.wait_equal()
        return Panel(name, token, hostname)


@pytest.fixture(scope="module")
def hosting(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosting]:
    """Three nodes that take zones from DirectAdmin."""
    found = Hosting(tmp_path_factory.mktemp("hosting"))
    try:
        found.cluster.start_all(zones=False)
        yield found
    finally:
        found.cluster.stop()


@pytest.fixture(scope="module")
def panel(hosting: Hosting) -> Panel:
    return hosting.panel("da1", "da1.hoster.test")


def test_the_replies_are_those_that_the_server_expects(hosting: Hosting, panel: Panel) -> None:
    one, two, three = hosting.ports
    assert panel.send(one, "GET", "/CMD_API_LOGIN_TEST") == (200, "error=0&text=Login+OK")
    assert panel.send(one, "POST", ADMIN) == (200, "error=0&text=OK")
    assert panel.ask(one, "GET", action="exists", domain="a.test") == "error=0&exists=0"
    assert panel.push(one, "a.test") == "error=0"
    hosting.cluster.wait_equal()
    for method in ("GET", "POST"):
        found = panel.ask(two, method, action="exists", domain="A.test")
        assert found == "error=0&exists=1&details=Domain+exists+on+da1.hoster.test"
    above = {"action": "exists", "domain": "new.a.test", "check_for_parent_domain": "true"}
    assert panel.ask(two, "GET", **above) == (
        "error=0&exists=3&hostname=da1.hoster.test&username=alice"
    )
    hosting.cluster.done(0, "SETTINGS", "directadmin.has_owner_check", "false")
    hosting.cluster.wait_equal()
    assert panel.ask(three, "GET", **above) == (
        "error=0&exists=2&details=Parent+Domain+exists+on+da1.hoster.test"
    )
    assert panel.send(one, "PUT", ADMIN)[0] == 405
    assert panel.send(one, "POST", f"{ADMIN}?action=create&domain=a.test")[0] == 400
    assert panel.ask(three, action="delete", domain="a.test", hostname=panel.hostname) == "error=0"
    assert panel.delete(three, "a.test") == "error=0", "what is gone may be deleted again"


def test_every_node_serves_a_zone_however_it_was_sent(hosting: Hosting, panel: Panel) -> None:
    fields = {"action": "rawsave", "domain": "f.test", "hostname": panel.hostname}
    form = urlencode({**fields, "zone_file": zone_text("f.test")})
    ways = (
        (f"{ADMIN}?{urlencode(fields)}", zone_text("f.test"), "text/plain"),
        (f"{ADMIN}?{urlencode(fields)}", zone_text("f.test"), "application/x-www-form-urlencoded"),
        (ADMIN, form, "application/x-www-form-urlencoded"),
        (f"{ADMIN}?action=rawsave&domain=wrong.test", form, "application/x-www-form-urlencoded"),
    )
    for n, (target, body, kind) in enumerate(ways):
        port = hosting.ports[n % 3]
        assert panel.send(port, "POST", target, body, **{"Content-Type": kind})[1] == "error=0"
        for node in hosting.cluster.ports:
            hosting.cluster.wait_answer(node, "www.f.test", "A", ["192.0.2.1"])
            hosting.cluster.wait_answer(node, "f.test", "MX", ["10 mail.f.test."])
        assert panel.delete(port, "f.test") == "error=0"
    hosting.cluster.wait_rcode(0, "www.f.test", "REFUSED")


def test_a_zone_belongs_to_one_server(hosting: Hosting, panel: Panel) -> None:
    other = hosting.panel("da2", "da2.hoster.test")
    liar = Panel("da2", other_token(other), panel.hostname)
    assert panel.push(hosting.ports[0], "own.test") == "error=0"
    hosting.cluster.wait_equal()
    for port, stranger in zip(hosting.ports, (other, liar, other), strict=True):
        assert "error=1" in stranger.push(port, "own.test", zone_text("own.test", 2027010101))
        assert "error=1" in stranger.delete(port, "own.test")
    hosting.cluster.wait_answer(1, "www.own.test", "A", ["192.0.2.1"])
    assert other.push(hosting.ports[0], "theirs.test") == "error=0"
    both = other.delete(hosting.ports[0], "own.test", "theirs.test")
    assert "error=1" in both and "da1.hoster.test" in both
    hosting.cluster.wait_rcode(0, "www.theirs.test", "REFUSED")
    hosting.cluster.wait_answer(0, "www.own.test", "A", ["192.0.2.1"])


def test_a_zone_that_is_sent_to_all_nodes_at_once_is_taken_by_all(
    hosting: Hosting, panel: Panel
) -> None:
    with world().new_pool("clients", 3) as pool:
        for serial in (2026122101, 2026122105, 2026122103):  # Even one from a backup counts.
            text = zone_text("all.test", serial, f"192.0.2.{serial % 100}")
            sent = [pool.submit(panel.push, port, "all.test", text) for port in hosting.ports]
            assert [each.result() for each in sent] == ["error=0"] * 3
            hosting.cluster.wait_equal()
            assert hosting.cluster.values(0, "www.all.test") == [f"192.0.2.{serial % 100}"]
        gone = pool.map(lambda port: panel.delete(port, "all.test"), hosting.ports)
        assert list(gone) == ["error=0"] * 3


def test_a_zone_takes_no_names_from_the_zone_of_another_account(
    hosting: Hosting, panel: Panel
) -> None:
    other, port = hosting.panel("da3", "da3.hoster.test"), hosting.ports[0]
    assert panel.push(port, "above.test") == "error=0"
    assert panel.push(port, "own.above.test") == "error=0"
    assert "NS+records" in other.push(port, "www.above.test")
    delegated = zone_text("above.test", 2026122102) + "sub\t300\tIN\tNS\tns1.hoster.test.\n"
    assert panel.push(port, "above.test", delegated) == "error=0"
    assert other.push(port, "www.sub.above.test") == "error=0"
    for suffix in ("com", "co.uk", "arpa"):
        assert "public+suffix" in panel.push(port, suffix)


def other_token(panel: Panel) -> str:
    """Return the token that *panel* uses."""
    import base64

    return base64.b64decode(panel._headers["Authorization"][6:]).decode().partition(":")[2]


def test_an_account_for_one_zone_changes_no_other(hosting: Hosting) -> None:
    small = hosting.panel("small", "s.hoster.test", "allow create, update, apex, drop on mine.test")
    port = hosting.ports[1]
    assert small.push(port, "mine.test") == "error=0"
    for domain in ("yours.test", "sub.mine.test"):
        assert "error=1" in small.push(port, domain)
        assert "error=1" in small.ask(port, "GET", action="exists", domain=domain)
    legacy = '#\nmine.test A 192.0.2.1\nyours.test SOA ["ns.test", "h.test"]\n'
    assert "error=1" in small.push(port, "mine.test", legacy)
    hosting.cluster.wait_rcode(1, "yours.test", "REFUSED")


@pytest.mark.parametrize(
    "domain", ["../../etc/passwd", "a/b.test", "a b.test", ".", "", "x" * 64 + ".test", "a\0.test"]
)
def test_what_is_no_domain_is_refused(hosting: Hosting, panel: Panel, domain: str) -> None:
    assert panel.push(hosting.ports[0], domain, zone_text("a.test")).startswith("error=1&text=")
    assert panel.delete(hosting.ports[0], domain).startswith("error=1&text=")


def test_a_mistake_in_a_zone_is_named_and_nothing_is_changed(
    hosting: Hosting, panel: Panel
) -> None:
    port = hosting.ports[0]
    panel.push(port, "m.test")
    include = f"$INCLUDE {hosting.cluster.config_file}\n"
    for wrong in ("bad 300 IN A 1.2.3\n", include, "$GENERATE 1-99999999 a$ A 192.0.2.1\n"):
        status, reply = panel.send(
            port, "POST", f"{ADMIN}?action=rawsave&domain=m.test&hostname={panel.hostname}",
            zone_text("m.test", 2027010101) + wrong,
        )  # fmt: skip
        assert status == 400 and reply.startswith("error=1&text=line+"), reply
        assert "raft_loc" not in reply and "uploads" not in reply
    assert hosting.cluster.values(0, "m.test", "SOA")[0].split()[2] == "2026122101"


def test_strangers_get_in_neither_with_a_wrong_token_nor_with_a_large_body(
    hosting: Hosting, panel: Panel
) -> None:
    stranger = Panel("da1", "wrong", panel.hostname)
    status, reply = stranger.send(hosting.ports[2], "GET", "/CMD_API_LOGIN_TEST")
    assert status == 401 and "error=1" in reply
    target = f"{ADMIN}?action=rawsave&domain=big.test&hostname={panel.hostname}"
    big = zone_text("big.test") + "".join(
        f"h{n}\t300\tIN\tA\t192.0.2.{n % 250}\n" for n in range(10_000)
    )
    with world().connect(("127.0.0.1", hosting.ports[2]), 20) as link:
        link.sendall(f"POST {target} HTTP/1.1\r\nHost: x\r\nContent-Length: {len(big)}\r\n\r\n"
                     .encode() + big[:70_000].encode())  # fmt: skip
        assert link.recv(100).startswith(b"HTTP/1.1 413")
    assert panel.send(hosting.ports[2], "POST", target, big)[1] == "error=0"
    hosting.cluster.wait_answer(0, "h9999.big.test", "A", ["192.0.2.249"])


@pytest.mark.soak
def test_acknowledged_zones_outlive_nodes_that_are_killed_in_turn(tmp_path: Path) -> None:
    hosting = Hosting(tmp_path / "killed")
    cluster = hosting.cluster
    try:
        cluster.start_all(zones=False)
        panel = hosting.panel("da1", "da1.hoster.test")
        done: dict[str, str] = {}
        stop = world().new_event()
        send = partial(send_zones, panel, hosting.ports, "test", done=done, stop=stop)
        senders = [world().start_thread("panel", partial(send, first)) for first in range(4)]
        try:
            for n in (0, 1, 2):
                before = len(done)
                cluster.down(n)
                eventually(lambda before=before: len(done) >= before + 40, 60, "more zones")
                cluster.restart(n)
            eventually(lambda: len(done) >= 210, 60, "210 zones")
        finally:
            stop.set()
            for sender in senders:
                sender.join(60)
        cluster.wait_equal(30)
        for domain, address in done.items():
            for n in cluster.ports:
                assert cluster.values(n, f"www.{domain}") == [address], domain
    finally:
        cluster.stop()
