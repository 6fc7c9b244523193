"""Importing Pi-hole, AdGuard Home, dnsmasq, Unbound and hosts files into a running node."""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from itertools import product
from pathlib import Path

import pytest

from dns_node.__main__ import main
from dns_node.config.devices_section import hash_id
from dns_node.integrations.importing.import_state import (
    ImportedResolver,
    Remembered,
    read_remembered,
    save_remembered,
)
from dns_node.integrations.importing.model.differences import Gap, describe_gaps
from tests.end_to_end.old_resolvers.home import Home, OldResolver, ask, serve_folder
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
from tests.integrations.importing.test_protection import ADGUARD, adguard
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
domain-needed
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
ROOT_SERVER = """options {
    directory "FOLDER"; pid-file none; session-keyfile none; recursion no; notify no;
    listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; }; dnssec-validation no;
    allow-transfer { any; };
};
controls { };
zone "." { type primary; file "root"; };
"""
NAMES = """lan nas.lan NAS.LAN printer.lan photos.lan missing.lan _ipp._tcp.lan ads.example
    x.ads.example shop.example www.shop.example git.shop.example pc.office.example
    pc.open.office.example below.git.shop.example"""
QUESTIONS = [
    *product(NAMES.split(), ("A", "AAAA", "MX", "TXT", "SRV")),
    # For other types, dnsmasq denies that these names exist; the node only denies the type.
    *((name, "A") for name in ("apps.lan", "a.b.apps.lan")),
    ("kitchen-tablet", "A"),
    *((f"{host}.168.192.in-addr.arpa", "PTR") for host in ("10.1", "11.1", "99.1", "5.7")),
]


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
    with serve_folder(tmp_path) as url:
        yield url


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


@pytest.mark.needs("named")
def test_a_copy_of_the_root_joins_other_secondary_zones_and_hides_no_local_name(
    home: Home, tmp_path: Path
) -> None:
    root = OldServer(tmp_path / "root", "named.conf", ROOT_SERVER, awaited=".")
    (root.folder / "root").write_text(". 60 SOA a. a. 1 60 60 6000 60\n. NS a.\na. A 127.0.0.254\n")
    other = {"zone": "other.example", "primaries": [f"127.0.0.1:{root.port}"]}
    server = 'server:\n  module-config: iterator\n  local-data: "%s. A 192.168.1.10"\n'
    copy = f'auth-zone:\n  name: "."\n  primary: 127.0.0.1@{root.port}\n'
    with ExitStack() as stack:
        root.start()
        stack.callback(root.stop)
        home.cluster.done(0, "SETTINGS", "transfers.secondaries", json.dumps([other]))
        home.take("unbound.conf", server % "nas.lan" + copy)
        eventually(lambda: home.cluster.document(0, "ZONES")["zones"][0]["serial"], 60, "the copy")
        home.wait_for({("missing.org", "127.0.0.1"): ("NXDOMAIN", [])})
        home.take("unbound.conf", server % "tv.lan", "--server", "unbound")
        home.wait_for({("tv.lan", "127.0.0.1"): ("NOERROR", ["192.168.1.10"])})
        zones = home.cluster.document(0, "ZONES")["zones"]
        assert [zone["name"] for zone in zones] == [".", "other.example."]
        settings = home.cluster.document(0, "SETTINGS list")["settings"]
        (entries,) = (each["value"] for each in settings if each["name"] == "transfers.secondaries")
        assert [each["zone"] for each in entries] == [".", "other.example"]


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
    home.take("teleporter.zip", teleporter_6(tables, home.upstream.port), "--server", "pi-hole")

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


@pytest.mark.parametrize("options", [(), ("--replace",)])
def test_two_resolvers_with_the_same_file_name_are_merged(home: Home, options: tuple[str]) -> None:
    def export(*numbers: int) -> str:
        lines = [f"no-resolv\nno-hosts\nserver=127.0.0.1#{home.upstream.port}"]
        for n in numbers:
            lines += f"host-record=pc{n}.lan,192.168.1.{n}", f"address=/ads{n}.example/"
            lines.append(f"server=/office{n}.example/127.0.0.1#{home.upstream.port}")
        return "\n".join(lines)

    def check(*numbers: int) -> None:
        listed = home.cluster.done(0, "LOCAL", "list").out, home.cluster.done(0, "ROUTE list").out
        for n in range(1, 5):
            assert [f"pc{n}." in listed[0], f"office{n}." in listed[1]] == [n in numbers] * 2
        home.wait_for(
            {(f"ads{n}.example", TV): BLOCKED if n in numbers else RESOLVED for n in range(1, 5)}
        )

    home.take("dnsmasq.conf", export(1, 2))
    home.take("dnsmasq.conf", export(2, 3), *options)
    check(1, 2, 3)
    before = home.contents()
    home.take("dnsmasq.conf", export(1, 2))
    assert home.contents() == before
    home.take("dnsmasq.conf", export(1, 4))  # The user forgets the name, and then gives it.
    home.take("dnsmasq.conf", export(1, 4), "--server", "dnsmasq")
    home.take("dnsmasq.conf", export(4), "--server", "dnsmasq")
    check(2, 3, 4)


def test_the_groups_of_two_pi_holes_keep_their_clients(home: Home, lists: str) -> None:
    first, second = gravity(lists), gravity(lists)
    second["client"][0] |= {"ip": "127.0.0.77", "comment": "Sam's tablet"}
    for tables in (first, second):
        archive, before = teleporter_6(tables, home.upstream.port), home.contents()
        home.take("teleporter.zip", archive, "--dry-run")
        assert home.contents() == before
        home.take("teleporter.zip", archive)
    kids = {("chat.example", client): BLOCKED for client in (TABLET, "127.0.0.77")}
    home.wait_for(kids | {("chat.example", TV): RESOLVED, ("ads.example", LAPTOP): RESOLVED})


def test_a_second_nameserver_does_not_overwrite_the_first(home: Home) -> None:
    def take(file: str, zones: str, host: str, *words: str, status: int = 0) -> None:
        data = home.cluster.folder / "db"
        data.write_text(f"$TTL 60\n@ SOA a. a. 1 60 60 60 60\n@ NS a.\n{host} A 192.0.2.9\n")
        text = "".join(f'zone {n}.example {{ type primary; file "{data}"; }};' for n in zones)
        home.take(file, text, *words, status=status)

    take("named.conf", "ab", "first")
    take("other.conf", "a", "second", status=1)
    take("named.conf", "ac", "second", status=78)
    take("named.conf", "de", "second")
    assert ask(home.port, "first.a.example") == ("NOERROR", ["192.0.2.9"])
    take("named.conf", "ab", "newer")
    assert ask(home.port, "newer.a.example") == ("NOERROR", ["192.0.2.9"])


def test_the_data_directory_alone_selects_the_node(home: Home, tmp_path: Path) -> None:
    (tmp_path / "db").write_text("$TTL 60\n@ SOA a. a. 1 60 60 60 60\n@ NS a.\n")
    file = tmp_path / "named.conf"
    file.write_text(f'zone a.example {{ type primary; file "{tmp_path}/db"; }};')
    assert main(["import", str(file), "--data-dir", str(home.cluster.data_dir(0))]) == 0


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
    routes = [f"server=/domain{n}.example/127.0.0.1#{home.upstream.port}" for n in range(500)]
    routes += (f"rebind-domain-ok=domain{n}.example" for n in range(2000))  # These are too many.
    for name, content in {
        "teleporter.zip": teleporter_6(gravity(lists), home.upstream.port),
        "named.conf": f"view kids {{ match-clients {{ ::1; }}; {zone} }}; view b {{ {zone} }};",
        "dnsmasq.conf": "\n".join(("no-resolv", "no-hosts", "address=/ads.example/", *routes)),
    }.items():
        assert "Not imported" in home.take(name, content, status=1)
        assert home.contents() == before
    assert "@" not in home.cluster.done(0, "ROUTE list").out


def test_the_zone_of_an_earlier_import_stays_and_the_names_it_hides_are_reported(
    home: Home,
) -> None:
    file = home.cluster.folder / "lan.zone"
    file.write_text(
        "$ORIGIN lan.\n$TTL 60\n@ SOA localhost. nobody.invalid. 1 3600 1200 604800 60\n"
        "@ NS localhost.\nnas A 192.168.1.10\n"
    )
    home.cluster.done(0, "LOAD", str(file))
    home.cluster.done(0, "ADD:", "tv.lan", "A", "192.168.1.20")
    state = Remembered(resolvers={"hosts": ImportedResolver(zones={"lan."})})
    save_remembered(str(home.cluster.data_dir(0)), state)
    text = "192.168.1.10 nas.lan\n192.168.1.11 printer.lan\n"
    home.take("hosts", text, status=78)  # The earlier release did not record enough to tell.
    assert "printer.lan" in home.take("hosts", text, "--server", "hosts", status=1)
    home.wait_for({("tv.lan", TV): ("NOERROR", ["192.168.1.20"])})
    home.cluster.done(0, "ZONE", "remove", "lan", "force")
    home.take("hosts", text, "--server", "hosts")
    home.wait_for({("printer.lan", TV): ("NOERROR", ["192.168.1.11"])})


def test_a_name_inside_a_hosted_zone_is_only_for_the_clients_of_the_resolver(home: Home) -> None:
    home.cluster.done(0, "ADD:", "git.example.org", "A", "192.0.2.80")
    home.cluster.done(0, "SETTINGS", "access.recursion", '["127.0.0.1"]')
    for address in ("192.168.1.10", "192.168.1.11"):
        text = "server:\n access-control: 127.0.0.0/8 refuse\n access-control: 127.0.0.1/32 allow\n"
        text += f' local-data: "git.example.org A {address}"\n'
        before = home.contents()
        home.take("unbound.conf", text, "--server", "router", "--dry-run")
        assert home.contents() == before
        home.take("unbound.conf", text, "--server", "router")
        home.wait_for({
            ("git.example.org", "127.0.0.1"): ("NOERROR", [address]),
            ("git.example.org", "127.0.1.1"): ("NOERROR", ["192.0.2.80"]),
        })  # fmt: skip


@pytest.mark.parametrize("other_views", [0, 61], ids=["as views", "as device rules"])
def test_groups_follow_later_lists_and_keep_their_exceptions(
    home: Home, lists: str, tmp_path: Path, other_views: int
) -> None:
    views = [{"name": f"v{n}", "networks": [f"10.{n}.0.0/16"]} for n in range(other_views)]
    home.cluster.done(0, "SETTINGS", "views", json.dumps(views))
    tables = gravity(lists)
    tables["client"][0]["comment"] = "Kim's tablet, #2 | $5"
    tables["domainlist"].append({"id": 20, "type": 0, "domain": "ads.example", "enabled": 1})
    tables["domainlist_by_group"].append({"domainlist_id": 20, "group_id": 1})
    tables["client_by_group"][2]["group_id"] = 1  # The TV leaves the default group.
    home.take("teleporter.zip", teleporter_6(tables, home.upstream.port))
    (tmp_path / "later").write_text("||later.example^\n")
    home.cluster.done(0, "LIST", "add", f"{lists}/later")
    anybody = "127.0.0.1"
    blocked_for = {
        "later.example": (anybody, TABLET, TV), "ads.example": (anybody,),
        "telemetry.tv.example": (anybody, TABLET), "chat.example": (TABLET, TV),
        "games.example": (TABLET, TV), "www.school.example": (),
    }  # fmt: skip
    home.wait_for({
        (name, client): BLOCKED if client in clients else RESOLVED
        for name, clients in blocked_for.items()
        for client in (anybody, TABLET, TV, LAPTOP)
    })  # fmt: skip


@pytest.mark.parametrize("is_edited", [False, True])
def test_the_copied_lists_of_an_earlier_import_give_way_unless_they_were_edited(
    home: Home, lists: str, tmp_path: Path, is_edited: bool
) -> None:
    archive = teleporter_6(gravity(lists), home.upstream.port)
    home.take("teleporter.zip", archive)
    copy = ["pi-hole-kids.rpz", f"{lists}/ads", f"{lists}/kids", f"{lists}/old"]
    earlier = {"name": "kids", "devices": ["Kim's tablet"], "block_lists": copy}
    state = read_remembered(str(home.cluster.data_dir(0)))
    state.views["pi-hole"] = {"kids": earlier}
    save_remembered(str(home.cluster.data_dir(0)), state)
    present = earlier | {"extra_block_lists": [f"{lists}/mine"]}
    if is_edited:
        present["block_lists"] = [each for each in copy if each != f"{lists}/ads"]
    for name in ("mine", "later"):
        (tmp_path / name).write_text(f"||{name}.example^\n")
    home.cluster.done(0, "SETTINGS", "views", json.dumps([present]))
    home.cluster.done(0, "LIST", "add", f"{lists}/later")
    home.take("teleporter.zip", archive)
    common = RESOLVED if is_edited else BLOCKED
    home.wait_for({
        ("later.example", TV): BLOCKED, ("later.example", TABLET): common,
        ("ads.example", TV): BLOCKED, ("ads.example", TABLET): common,
        ("mine.example", TABLET): BLOCKED, ("telemetry.tv.example", TABLET): BLOCKED,
    })  # fmt: skip


def test_a_later_import_replaces_a_roaming_id_and_remembers_only_its_hash(home: Home) -> None:
    for device_id in ("an-id-of-some-length", "another-id-of-some-length"):
        text = adguard(dns={"allowed_clients": ["127.0.0.1", device_id]})
        home.take(ADGUARD, text, "--server", "home")
        assert hash_id(device_id) in home.cluster.done(0, "SETTINGS", "devices").out
        assert device_id not in repr(read_remembered(str(home.cluster.data_dir(0))))


def test_the_report_begins_and_ends_with_lost_protection(home: Home) -> None:
    home.cluster.done(0, "SETTINGS", "access.recursion", "add", "10.9.0.0/16")
    access = {"allowed_clients": ["127.0.0.1", "an-id-of-some-length"]}
    first, *_, last = home.take(
        ADGUARD, adguard("||*^", "|.^", r"/\bads/", dns=access), status=1
    ).splitlines()
    assert describe_gaps(set(Gap)) in first and describe_gaps(set(Gap)) in last
    home.wait_for({("shop.example", "127.0.0.1"): BLOCKED, (".", "127.0.0.1"): BLOCKED})
    # The roaming device needs answers everywhere.
    assert '"any"' in home.cluster.done(0, "SETTINGS", "access.query").out
