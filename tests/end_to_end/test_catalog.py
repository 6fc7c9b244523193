"""Catalog zones with Knot DNS: it follows that of a cluster, and serves a member of another."""

import json
from pathlib import Path

import dns.message
import dns.tsig
import pytest

from dns_node.integrations.backends.zone_file_server import ask_serials
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.dns_client import exchange, rcode_text
from tests.end_to_end.ports import free_ports
from tests.end_to_end.primaries import CATALOG, KEY, SECRET, KnotPrimary, zone_text
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import Server
from tests.worlds import WORLD

pytestmark = [pytest.mark.slow, pytest.mark.needs("knotd")]


class Follower(Server):
    """A Knot DNS that copies the zones of the catalog at *primary*, a port on 127.0.0.1."""

    def __init__(self, folder: Path, primary: int):
        super().__init__(folder)
        (self.port,) = free_ports(1)
        (folder / "db").mkdir()
        (folder / "knot.conf").write_text(
            f"server:\n  rundir: {folder}\n  listen: 127.0.0.1@{self.port}\n"
            f"log:\n  - target: stderr\n    any: info\ndatabase:\n  storage: {folder}/db\n"
            f"key:\n  - id: {KEY}\n    algorithm: hmac-sha256\n    secret: {SECRET}\n"
            f"remote:\n  - id: node\n    address: 127.0.0.1@{primary}\n    key: {KEY}\n"
            f"acl:\n  - id: node\n    key: {KEY}\n    action: notify\n"
            f"template:\n  - id: member\n    master: node\n    acl: node\n    storage: {folder}\n"
            f"zone:\n  - domain: {CATALOG}\n    master: node\n    storage: {folder}\n"
            f"    acl: node\n    catalog-role: interpret\n    catalog-template: member\n"
        )

    def command(self) -> list[str]:
        """Return how it is started."""
        return ["knotd", "-c", str(self.folder / "knot.conf")]

    def has(self, zone: str) -> bool:
        """Say whether it serves *zone*."""
        return ask_serials("127.0.0.1", self.port, [zone], world=WORLD).get(zone) is not None

    def is_up(self) -> bool:
        """Say whether it has the first zone: it hides the catalog itself."""
        try:
            return self.has("one.example.")
        except OSError:
            return False


class BindFollower(Follower):
    """A BIND that does the same without a key."""

    def __init__(self, folder: Path, primary: int):
        super().__init__(folder, primary)
        primaries = f"{{ 127.0.0.1 port {primary}; }}"
        (folder / "named.conf").write_text(
            f'options {{ directory "{folder}"; pid-file none; session-keyfile none;\n'
            f"  listen-on port {self.port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};\n"
            "  recursion no; dnssec-validation no; notify no; min-refresh-time 1;\n"
            f'  catalog-zones {{ zone "{CATALOG}" default-primaries {primaries}\n'
            "    in-memory yes min-update-interval 1; }; };\ncontrols { };\n"
            f'zone "{CATALOG}" {{ type secondary; primaries {primaries}; }};\n'
        )

    def command(self) -> list[str]:
        """Return how it is started."""
        return ["named", "-g", "-n", "1", "-c", str(self.folder / "named.conf")]


@pytest.mark.parametrize(
    "kind", [Follower, pytest.param(BindFollower, marks=pytest.mark.needs("named"))]
)
def test_another_server_follows_the_catalog(
    kind: type[Follower], cluster_of: ClusterOf, tmp_path: Path
) -> None:
    cluster = cluster_of(nodes=1, settings={"auto_zones": {"refresh_s": 1, "retry_s": 1}})
    cluster.start_all(zones=False)
    cluster.done_with_keys(0, "ACCOUNT", KEY, "tsig", f"hmac-sha256:{SECRET}", "allow transfer")
    if kind is BindFollower:
        cluster.done(0, "SETTINGS transfers.rules add allow transfer from 127.0.0.1")
    cluster.done(0, "ADD:", "www.one.example.", "A", "192.0.2.1")
    cluster.done(0, "SETTINGS", "transfers.catalog", CATALOG)
    eventually(lambda: CATALOG in cluster.done(0, "ZONES").out, 20, "the catalog")
    follower = kind(tmp_path / "follower", cluster.ports[0])
    follower.start()
    try:
        cluster.done(0, "ADD:", "www.two.example.", "A", "192.0.2.1")
        eventually(lambda: follower.has("two.example."), 30, "another zone")
        cluster.done(0, "DROP", "one.example.")
        eventually(lambda: not follower.has("one.example."), 30, "the first zone to go")
    finally:
        follower.stop()
    # BIND transfers a zone even if its SOA query is refused.
    lines = (follower.folder / "log").read_text().splitlines()
    assert not [line for line in lines if CATALOG.rstrip(".") in line and "REFUSED" in line]


@pytest.mark.needs("named")
def test_a_consumer_that_serves_a_new_member_is_not_behind(
    cluster_of: ClusterOf, tmp_path: Path
) -> None:
    def wait_until_current(zones: int) -> None:
        line = f"zones {zones}, behind 0\n"
        eventually(lambda: line in cluster.say(0, "STATUS").out, 30, f"{zones} current zones")

    transfers = {"notify_ns": False, "catalog": CATALOG, "rules": ["allow transfer from 127.0.0.1"]}
    cluster = cluster_of(nodes=1, settings={"transfers": transfers})
    cluster.start_all(zones=False)
    cluster.done(0, "ADD:", "www.one.example.", "A", "192.0.2.1")
    eventually(lambda: "one.example" in cluster.say(0, "EXPORT", CATALOG).out, 20, "the catalog")
    follower = BindFollower(tmp_path / "follower", cluster.ports[0])
    follower.start()
    try:
        cluster.done(0, "SETTINGS", "transfers.notify", json.dumps([f"127.0.0.1:{follower.port}"]))
        wait_until_current(2)
        cluster.done(0, "ADD:", "www.two.example.", "A", "192.0.2.1")
        eventually(lambda: follower.has("two.example."), 30, "another zone")
        wait_until_current(3)
    finally:
        follower.stop()


def test_the_catalog_answers_only_keys_that_may_transfer_it(cluster_of: ClusterOf) -> None:
    cluster = cluster_of(nodes=1, settings={"transfers": {"catalog": CATALOG}})
    cluster.start_all(zones=False)
    for name, rule in (KEY, "allow transfer"), ("other", "allow transfer on one.example"):
        cluster.done_with_keys(0, "ACCOUNT", name, "tsig", f"hmac-sha256:{SECRET}", rule)

    def ask(key: str | None) -> str:
        query = dns.message.make_query(f"version.{CATALOG}", "TXT")
        if key:
            query.use_tsig(dns.tsig.Key(key, SECRET))
        return rcode_text(exchange(cluster.ports[0], query, timeout_s=10))

    eventually(lambda: ask(KEY) == "NOERROR", 20, "the catalog")
    assert [ask("other"), ask(None)] == ["REFUSED", "REFUSED"]


def test_a_server_that_hides_or_lacks_catalogs_is_not_behind(
    cluster_of: ClusterOf, tmp_path: Path
) -> None:
    cluster = cluster_of(nodes=1, settings={"transfers": {"notify_ns": False}})
    cluster.start_all(zones=False)
    cluster.done_with_keys(0, "ACCOUNT", KEY, "tsig", f"hmac-sha256:{SECRET}", "allow transfer")
    cluster.done(0, "ADD:", "www.one.example.", "A", "192.0.2.1")
    cluster.done(0, "ZONE", "add", "list.invalid", "ns=ns.invalid")
    cluster.done(0, "ADD:", "version.list.invalid", "TXT", '"2"')
    unlisted = {"zone": "list.invalid", "own_catalog": True, "primaries": ["127.0.0.1:9"]}
    cluster.done(0, "SETTINGS", "transfers.secondaries", json.dumps([unlisted]))
    cluster.done(0, "SETTINGS", "transfers.catalog", CATALOG)
    eventually(lambda: "one.example" in cluster.say(0, "EXPORT", CATALOG).out, 20, "the catalog")
    follower = Follower(tmp_path / "knot", cluster.ports[0])
    follower.start()
    try:
        server = f"127.0.0.1:{follower.port} key {KEY}"
        cluster.done(0, "SETTINGS", "transfers.notify", json.dumps([server]))
        eventually(lambda: "zones 3, behind" in cluster.say(0, "STATUS").out, 30, "its state")
        cluster.done(0, "ADD:", "www.two.example.", "A", "192.0.2.1")
        eventually(lambda: "zones 4, behind 0\n" in cluster.say(0, "STATUS").out, 30, "no lag")
    finally:
        follower.stop()


def test_rfc9432_5_4_a_member_with_another_label_is_copied_anew(
    cluster_of: ClusterOf, tmp_path: Path
) -> None:
    cluster = cluster_of(nodes=1, settings={"transfers": {"notify_ns": False}})
    primary = KnotPrimary(tmp_path / "knot", text=zone_text(9, "www A 192.0.2.9"))
    member, entry = f"{primary.zone}.", primary.entry(zone="list.invalid", own_catalog=True)
    primary.start()
    try:
        cluster.start_all(zones=False)
        cluster.done_with_keys(0, "ACCOUNT", KEY, "tsig", f"hmac-sha256:{SECRET}", "allow notify")

        def list_as(label: str) -> None:
            lines = 'version TXT "2"', f"{label}.zones PTR {member}"
            (tmp_path / "list").write_text(f"$ORIGIN list.invalid.\n{zone_text(1, *lines)}")
            cluster.done(0, "LOAD", str(tmp_path / "list"), "replace")

        list_as("first")
        cluster.done(0, "SETTINGS", "transfers.secondaries", json.dumps([entry]))
        eventually(lambda: cluster.values(0, f"www.{member}") == ["192.0.2.9"], 60, "the member")
        primary.begin_anew(zone_text(1, "www A 192.0.2.1"))
        list_as("second")
        eventually(lambda: cluster.values(0, f"www.{member}") == ["192.0.2.1"], 60, "the new one")
    finally:
        primary.stop()
