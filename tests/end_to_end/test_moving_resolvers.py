"""Importing Pi-hole, AdGuard Home, dnsmasq, Unbound and hosts files into a running node."""

import json
import threading
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from itertools import product
from pathlib import Path
from typing import Any

import dns.message
import dns.query
import dns.rcode
import pytest

from dns_node.integrations.importing.import_state import (
    ImportedResolver,
    Remembered,
    save_remembered,
)
from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.resetting import reset
from tests.end_to_end.waiting import eventually
from tests.integrations.importing.resolver_files import (
    ADGUARD_HOME,
    LAPTOP,
    TABLET,
    TV,
    gravity,
    teleporter_6,
)
from tests.resolver.pipeline.upstream import Upstream

pytestmark = pytest.mark.long

RESOLVED, ROUTED = ("NOERROR", ["192.0.2.1"]), ("NOERROR", ["192.0.2.2"])
BLOCKED: tuple[str, list[str]] = "NXDOMAIN", []
DNSMASQ = """port=PORT
listen-address=127.0.0.1
bind-interfaces
no-resolv
no-hosts
pid-file=
user=root
bogus-priv
server=127.0.0.1#{upstream}
server=/office.example/127.0.0.1#{router}
server=/open.office.example/#
rev-server=192.168.7.0/24,127.0.0.1#{router}
domain=lan
local=/lan/
expand-hosts
addn-hosts=FOLDER/names
host-record=nas.lan,192.168.1.10,fd00::10
cname=photos.lan,nas.lan
address=/apps.lan/192.168.1.12
address=/ads.example/
mx-host=lan,nas.lan,5
srv-host=_ipp._tcp.lan,printer.lan,631,1,2
txt-record=nas.lan,"a, b",c
"""
UNBOUND = """server:
  interface: 127.0.0.1@PORT
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  module-config: "iterator"
  do-not-query-localhost: no
  access-control: 127.0.0.0/8 allow
  access-control: ::ffff:127.0.0.1 allow
  cache-min-ttl: 3600
  local-zone: "lan." static
  local-data: "lan. MX 5 nas.lan."
  local-data: "nas.lan. 300 IN A 192.168.1.10"
  local-data: "nas.lan. AAAA fd00::10"
  local-data: 'nas.lan. TXT "a, b" "c"'
  local-data: "printer.lan A 192.168.1.11"
  local-data: "_ipp._tcp.lan. SRV 1 2 631 printer.lan."
  local-data: "git.shop.example. A 192.168.1.13"
  local-data-ptr: "192.168.1.10 nas.lan"
  local-zone: "apps.lan." redirect
  local-data: "apps.lan. A 192.168.1.12"
  local-zone: "ads.example" always_nxdomain
forward-zone:
  name: "."
  forward-addr: 127.0.0.1@{upstream}
forward-zone:
  name: "office.example"
  forward-addr: 127.0.0.1@{router}
"""
NAMES = """lan nas.lan NAS.LAN printer.lan photos.lan missing.lan _ipp._tcp.lan ads.example
    x.ads.example shop.example www.shop.example git.shop.example pc.office.example
    pc.open.office.example below.git.shop.example"""
QUESTIONS = [
    *product(NAMES.split(), ("A", "AAAA", "MX", "TXT", "SRV")),
    # For other types, dnsmasq denies that these names exist; the node only denies the type.
    *((name, "A") for name in ("apps.lan", "a.b.apps.lan")),
    *((f"{host}.168.192.in-addr.arpa", "PTR") for host in ("10.1", "11.1", "99.1", "5.7")),
]


def ask(port: int, name: str, rrtype: str = "A", source: str = "127.0.0.1") -> tuple[str, Any]:
    """Return the response code, and the data of the answer's records of type *rrtype*."""
    query = dns.message.make_query(name, rrtype)
    reply = dns.query.udp(query, "127.0.0.1", 10, port, source)
    found = (rrset for rrset in reply.answer if rrset.rdtype == query.question[0].rdtype)
    data = sorted(each.to_text().lower() for rrset in found for each in rrset)
    return dns.rcode.to_text(reply.rcode()), data


class OldResolver(OldServer):
    """dnsmasq or Unbound."""

    def command(self) -> list[str]:
        if self.file.name == "dnsmasq.conf":
            return ["dnsmasq", "--keep-in-foreground", f"--conf-file={self.file}"]
        return ["unbound", "-d", "-c", str(self.file)]

    def is_up(self) -> bool:
        try:
            dns.query.tcp(dns.message.make_query(self.awaited, "A"), "127.0.0.1", 5, self.port)
        except OSError:
            return False
        return True


class Home(Newcomer):
    """A node that knows only a root server on this machine, and has no access list in its file."""

    def __init__(self, folder: Path, upstream: Upstream):
        super().__init__(folder, recursion={"root_hints": str(folder / "hints")})
        (folder / "hints").write_text(". 60 NS root.\nroot. 60 A 127.0.0.254\n")
        del self.cluster.config["access"]
        self.cluster.write_config()
        self.upstream, self.port = upstream, self.cluster.ports[0]

    def take(self, name: str, content: str | bytes, *words: str, status: int = 0) -> str:
        """Import a file with *content*, and return the report."""
        path = self.cluster.folder / name
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        done = self.bring(str(path), *words)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout

    def contents(self) -> list[str]:
        """Return the settings, and the zones with their serials.  The revision would also count
        the secrets that a new cluster makes for itself."""
        return [self.cluster.done(0, verb).out for verb in ("SETTINGS", "ZONES")]

    def wait_for(self, expected: dict[tuple[str, str], Any]) -> None:
        """Wait until each pair of a name and a client gets the *expected* answer."""

        def check() -> bool:
            assert {key: ask(self.port, key[0], "A", key[1]) for key in expected} == expected
            return True

        eventually(check, 40, "the answers", ignore=(AssertionError,))


@pytest.fixture(scope="module")
def shared_home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Home]:
    with Upstream() as upstream, ExitStack() as stack:
        made = Home(tmp_path_factory.mktemp("home"), upstream)
        stack.callback(made.cluster.stop)
        made.cluster.start_all(zones=False)
        yield made


@pytest.fixture
def home(shared_home: Home) -> Home:
    reset(shared_home.cluster)
    return shared_home


@pytest.fixture
def lists(tmp_path: Path) -> Iterator[str]:
    """The URL of a directory with block lists."""
    (tmp_path / "ads").write_text("0.0.0.0 ads.example\n0.0.0.0 cdn.shop.example\n")
    (tmp_path / "kids").write_text("||chat.example^\n||school.example^\n")
    handler = partial(SimpleHTTPRequestHandler, directory=str(tmp_path))
    with HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.parametrize(("file", "text"), [
    pytest.param("dnsmasq.conf", DNSMASQ, marks=pytest.mark.needs("dnsmasq"), id="dnsmasq"),
    pytest.param("unbound.conf", UNBOUND, marks=pytest.mark.needs("unbound"), id="unbound"),
])  # fmt: skip
def test_the_node_answers_like_the_old_resolver(
    home: Home, tmp_path: Path, file: str, text: str
) -> None:
    with Upstream() as router, ExitStack() as stack:
        router.address = "192.0.2.2"
        text = text.format(upstream=home.upstream.port, router=router.port)
        old = OldResolver(tmp_path / "old", file, text, awaited="nas.lan")
        (old.folder / "names").write_text("192.168.1.11 printer\n192.168.1.13 git.shop.example\n")
        old.start()
        stack.callback(old.stop)
        home.take(file, old.file.read_text())
        home.wait_for({("pc.office.example", TV): ROUTED, ("ads.example", TV): BLOCKED})
        answers = {each: (ask(old.port, *each), ask(home.port, *each)) for each in QUESTIONS}
        differences = [f"{each}: {pair}" for each, pair in answers.items() if pair[0] != pair[1]]
        assert not differences, "\n".join(differences)


def test_a_household_moves_from_pi_hole_and_adds_a_hosts_file(home: Home, lists: str) -> None:
    tables, before = gravity(lists), home.contents()
    archive = teleporter_6(tables, home.upstream.port)
    home.take("teleporter.zip", archive, "--dry-run")
    assert home.contents() == before
    home.take("teleporter.zip", archive)
    for_all = {"photos.lan": ("NOERROR", ["192.168.1.10"]), "cdn.shop.example": RESOLVED}
    for_all["ad7.shop.example"] = RESOLVED
    blocked = "ads.example", "telemetry.tv.example", "ad1.shop.example", "files.example.zip"
    expected = {(n, client): a for n, a in for_all.items() for client in (TV, TABLET, LAPTOP)}
    for name in (*blocked, "www.games.example", "chat.example"):
        expected[name, TV] = BLOCKED if name in blocked else RESOLVED
        expected[name, TABLET], expected[name, LAPTOP] = BLOCKED, RESOLVED
    expected["www.school.example", TABLET] = RESOLVED
    expected["v4.shop.example", TV] = "NOERROR", []
    home.wait_for(expected)
    assert "pi-hole-rules.rpz" in home.cluster.done(0, "POLICY").out
    assert "NXDOMAIN" in home.cluster.say(0, "WHY", "ads.example").out
    for name in ("access.recursion", "access.query"):
        home.cluster.done(0, "SETTINGS", name, "add", "192.168.20.0/24")
        assert '"any"' not in home.cluster.done(0, "SETTINGS", name).lines[0]

    # A second import brings what has changed there, and keeps what was changed here.
    home.cluster.done(0, "SETTINGS", "recursion.policy.block_lists", "remove", f"{lists}/ads")
    before = home.contents()
    home.take("teleporter.zip", archive)
    assert home.contents() == before
    del tables["domainlist"][1]
    home.take("teleporter.zip", teleporter_6(tables, home.upstream.port))

    # A hosts file with --replace keeps the upstreams, and the other source's names.
    hosts = "192.168.1.11 printer.lan\n192.168.1.99 nas.lan\n"
    assert "pi-hole" in home.take("hosts", hosts, status=1)
    assert ask(home.port, "nas.lan") == ("NOERROR", ["192.168.1.10"])
    home.take("hosts", hosts, "--replace")
    home.wait_for({
        ("nas.lan", TV): ("NOERROR", ["192.168.1.99"]), ("ads.example", TV): RESOLVED,
        ("telemetry.tv.example", TV): RESOLVED, ("new.shop.example", TV): RESOLVED,
        ("ad1.shop.example", TV): BLOCKED,
    })  # fmt: skip
    assert ask(home.port, "11.1.168.192.in-addr.arpa", "PTR") == ("NOERROR", ["printer.lan."])
    assert ask(home.port, "99.1.168.192.in-addr.arpa", "PTR") == ("NOERROR", ["nas.lan."])


def test_local_names_stay_private_in_a_cluster_with_public_zones(home: Home, lists: str) -> None:
    stranger, port = "127.0.1.1", home.upstream.port
    home.cluster.done(0, "ADD:", "www.example.org", "A", "192.0.2.80")
    home.cluster.done(0, "SETTINGS", "access.recursion", json.dumps(["127.0.0.1"]))
    text = ADGUARD_HOME
    for old, new in {
        "https://dns.example/dns-query": f"127.0.0.1:{port}",
        "tls://dns.example": f"tcp://127.0.0.1:{port}",
        "192.168.7.1": f"127.0.0.1:{port}",
        "192.0.2.9\n    - 2001:db8::9": f"127.0.0.1:{port}",
        "https://lists.example/allowed": f"{lists}/kids",
        "https://lists.example": lists,
        "  allowed_clients: []": "  allowed_clients: [127.0.0.0/24]",
        "192.168.1.23": TABLET,
        "enable_dnssec: true": "enable_dnssec: false",
    }.items():
        text = text.replace(old, new)
    home.take("AdGuardHome.yaml", text)
    local = "NOERROR", ["192.168.1.10"]
    home.wait_for({
        ("www.example.org", stranger): ("NOERROR", ["192.0.2.80"]),
        ("git.apps.lan", stranger): ("REFUSED", []), ("shop.example", stranger): ("REFUSED", []),
        ("tracker.example.adguard-home-rules.rpz", stranger): ("REFUSED", []),
        ("git.apps.lan", TV): local, ("git.apps.lan", TABLET): local,
        ("ads.example", TV): BLOCKED, ("tracker.example", TABLET): BLOCKED,
        ("cdn.shop.example", TV): RESOLVED,
        ("games.example", TV): RESOLVED, ("games.example", TABLET): BLOCKED,
    })  # fmt: skip


def test_a_plan_that_is_refused_in_part_changes_nothing(home: Home, lists: str) -> None:
    home.cluster.done(0, "SETTINGS", "views", '[{"name": "kids", "networks": ["10.0.0.0/8"]}]')
    before, folder = home.contents(), home.cluster.folder
    (folder / "db").write_text("$TTL 60\n@ SOA a.invalid. a. 1 60 60 60 60\n@ NS a.invalid.\n")
    zone = f'zone example.org {{ type primary; file "{folder}/db"; }};'
    routes = (f"server=/domain{n}.example/127.0.0.1#{home.upstream.port}" for n in range(500))
    for name, content in {
        "teleporter.zip": teleporter_6(gravity(lists), home.upstream.port),
        "named.conf": f"view kids {{ match-clients {{ ::1; }}; {zone} }}; view b {{ {zone} }};",
        "dnsmasq.conf": "\n".join(("no-resolv", "no-hosts", "address=/ads.example/", *routes)),
    }.items():
        assert "Not imported" in home.take(name, content, status=1)
        assert home.contents() == before


def test_local_names_replace_the_zones_of_an_earlier_import_with_their_edits(home: Home) -> None:
    file = home.cluster.folder / "lan.zone"
    file.write_text(
        "$ORIGIN lan.\n$TTL 60\n@ SOA localhost. nobody.invalid. 1 3600 1200 604800 60\n"
        "@ NS localhost.\nnas A 192.168.1.10\n"
    )
    home.cluster.done(0, "LOAD", str(file))
    home.cluster.done(0, "ADD:", "tv.lan", "A", "192.168.1.20")
    state = Remembered(resolvers={"hosts": ImportedResolver(zones={"lan."})})
    save_remembered(str(home.cluster.data_dir(0)), state)
    home.take("hosts", "192.168.1.10 nas.lan\n192.168.1.11 printer.lan\n")
    assert "lan." not in home.cluster.done(0, "ZONES").out
    hosts = {"nas.lan": 10, "printer.lan": 11, "tv.lan": 20}
    home.wait_for({(name, TV): ("NOERROR", [f"192.168.1.{n}"]) for name, n in hosts.items()})


def test_a_name_inside_a_hosted_zone_is_only_for_the_clients_of_the_resolver(home: Home) -> None:
    home.cluster.done(0, "ADD:", "git.example.org", "A", "192.0.2.80")
    home.cluster.done(0, "SETTINGS", "access.recursion", '["127.0.0.1"]')
    for address in ("192.168.1.10", "192.168.1.11"):
        text = "server:\n access-control: 127.0.0.0/8 refuse\n access-control: 127.0.0.1/32 allow\n"
        text += f' local-data: "git.example.org A {address}"\n'
        home.take("unbound.conf", text)
        home.wait_for({
            ("git.example.org", "127.0.0.1"): ("NOERROR", [address]),
            ("git.example.org", "127.0.1.1"): ("NOERROR", ["192.0.2.80"]),
        })  # fmt: skip
