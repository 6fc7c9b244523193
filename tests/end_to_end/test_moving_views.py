"""Servers whose answers depend on the client move in.  Clients differ by loopback addresses."""

import contextlib
import json
import sqlite3
import threading
from collections.abc import Iterable
from functools import partial
from http.server import BaseHTTPRequestHandler, SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import dns.tsig
import dns.update
import dns.zone
import pytest

from tests.dns.answer.geo_files import write_database
from tests.end_to_end.dns_client import NOT_YET, values
from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.other_servers import OldServer, run
from tests.end_to_end.ports import free_ports
from tests.end_to_end.test_moving_in import PDNS_CONF, SECRET
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import Server

pytestmark = pytest.mark.long

INSIDE, ADMIN, GUEST, OUTSIDE = "127.1.0.1", "127.1.7.1", "127.1.9.1", "127.2.0.1"
KEY = dns.tsig.Key("inside-key", SECRET, "hmac-sha256")

NAMED_CONF = """key inside-key { algorithm hmac-sha256; secret "SECRET"; };
acl guests { 127.1.9.0/24; };
acl staff { !guests; 127.1.0.0/16; };
options { directory "FOLDER"; pid-file none; session-keyfile none;
  listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; };
  recursion no; dnssec-validation no; notify no; allow-transfer { none; };
};
controls { };
view "Internal" { match-clients { key inside-key; staff; }; include "FOLDER/internal.conf"; };
view "external" { match-clients { any; }; include "FOLDER/external.conf"; };
""".replace("SECRET", SECRET)

HEAD = """$TTL 300
@ SOA ns1 hostmaster 7 7200 900 1209600 60
@ NS ns1
ns1 A 192.0.2.53
"""
PUBLIC = f"""{HEAD}@ MX 10 mail
@ TXT "v=spf1 mx -all"
mail A 192.0.2.25
mail AAAA 2001:db8::25
www A 192.0.2.80
shop CNAME www
vpn A 192.0.2.1
only.far.outside TXT "public"
*.apps A 192.0.2.81
"""
INTERNAL = f"""{HEAD}@ MX 10 mail
@ TXT "dry-run" "a \\"quoted\\" word; view=external"
mail 60 A 192.0.2.25
www CNAME web.dept
shop A 10.0.0.81
web.dept A 10.0.0.80
web.dept A 10.0.1.80
*.dev A 10.0.0.99
_ldap._tcp SRV 0 0 389 web.dept
lab NS ns.lab
ns.lab A 10.0.9.53
"""
ABSENT = ("nothing", "x.apps", "x.dev", "far.outside", "outside", "dept", "x.lab", "x.www")
ZONES = [f"zone-{n}.example" for n in range(50)]


def ask(port: int, source: str, name: str, rrtype: str = "A", key=None, *, rd=False):
    """Return the reply that a client at *source* gets."""
    query = dns.message.make_query(name, rrtype, flags=dns.flags.RD | dns.flags.AD if rd else 0)
    if key:
        query.use_tsig(key)
    return dns.query.udp(query, "127.0.0.1", port=port, source=source, timeout=5)


def said(reply: dns.message.Message) -> tuple[object, ...]:
    """Return what counts of *reply*; serials differ, since a change in a view raises them."""
    rrsets = reply.answer or reply.authority
    records = {
        (str(rrset.name), rrset.ttl, rrset.rdtype, str(each.replace(serial=0) if is_soa else each))
        for rrset in rrsets
        for is_soa in [rrset.rdtype == dns.rdatatype.SOA]
        for each in rrset
    }
    return reply.rcode(), reply.flags & dns.flags.AA, sorted(records)


def questions(zones: Iterable[str]) -> list[tuple[str, str]]:
    """Return each name and type of either side, and absent ones."""
    found = {(name, "A") for name in ABSENT}
    for text in PUBLIC, INTERNAL:
        for name, rrset in dns.zone.from_text(text, "z").iterate_rdatasets():
            found |= {(str(name), dns.rdatatype.to_text(rrset.rdtype)), (str(name), "AAAA")}
    return [
        (f"{name}.{zone}".removeprefix("@."), kind)
        for zone in zones
        for name, kind in sorted(found)
    ]


def compare(old: OldServer, newcomer: Newcomer, source: str, asked, key=None) -> None:
    """Assert that a client gets the same from both servers."""
    for name, rrtype in asked:
        there, here = (
            said(ask(port, source, name, rrtype, key))
            for port in (old.port, newcomer.cluster.ports[0])
        )
        assert here == there, (source, name, rrtype)


def bring(newcomer: Newcomer, *words: str) -> str:
    """Import without a problem; return what is printed."""
    done = newcomer.bring(*words)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr
    return done.stdout


def write_bind(folder: Path) -> OldServer:
    """Return a BIND with two views: 35 zones differ, 10 are shared, 5 are not for everybody."""
    folder.mkdir()
    (folder / "public").write_text(PUBLIC)
    (folder / "internal").write_text(INTERNAL)
    (folder / "hints").write_text(". 3600 NS root.invalid.\nroot.invalid. 3600 A 127.0.0.1\n")

    def zones(names: list[str], options: str) -> str:
        return "".join(f'zone "{name}" {{ {options}; }};\n' for name in names)

    public, internal = 'type primary; file "public"', 'type primary; file "internal"'
    defaults = zones(["."], 'type hint; file "hints"') + zones(["localhost"], public)
    (folder / "internal.conf").write_text(
        defaults + zones(ZONES[:35] + ZONES[45:48], internal) + zones(ZONES[35:45], public)
        + zones(ZONES[48:49], f"{internal}; allow-query {{ 127.1.7.0/24; }}")
    )  # fmt: skip
    (folder / "external.conf").write_text(
        defaults + zones(ZONES[35:45], "in-view Internal")
        + zones(ZONES[49:], f"{public}; allow-query {{ guests; }}") + zones(ZONES[:35], public)
    )  # fmt: skip
    return OldServer(folder, "named.conf", NAMED_CONF, awaited=ZONES[34])


class Validator(Server):
    """An Unbound that asks the node at *port* from *source*, and trusts *anchors*."""

    def __init__(self, folder: Path, port: int, source: str, anchors: dict[str, str], more: str):
        super().__init__(folder)
        (self.port,) = free_ports(1)
        (folder / "unbound.conf").write_text(
            f'server:\n interface: 127.0.0.1@{self.port}\n username: ""\n chroot: ""\n'
            f' pidfile: ""\n use-syslog: no\n do-ip6: no\n do-not-query-localhost: no\n {more}\n'
            f" outgoing-interface: {source}\n trust-anchor-signaling: no\n"
            + "".join(f' trust-anchor: "{ds}"\n' for ds in anchors.values())
            + "".join(
                f"stub-zone:\n name: {zone}\n stub-addr: 127.0.0.1@{port}\n"
                for zone in (".", *anchors)
            )
        )

    def command(self) -> list[str]:
        return ["unbound", "-d", "-c", str(self.folder / "unbound.conf")]

    def is_up(self) -> bool:
        with contextlib.suppress(*NOT_YET):
            return bool(dns.query.tcp(
                dns.message.make_query("localhost", "A"), "127.0.0.1", 1, self.port
            ))  # fmt: skip
        return False


@pytest.mark.needs("named", "unbound")
@pytest.mark.soak
def test_two_views_with_50_zones_are_answered_as_by_bind_and_validate(newcomer, tmp_path):
    old, cluster = write_bind(tmp_path / "bind"), newcomer.cluster
    assert "51 zones imported" in bring(newcomer, str(old.file), "--dry-run")
    assert not cluster.document(0, "ZONES")["zones"] and not cluster.document(0, "VIEWS")["views"]
    old.start()
    try:
        assert "51 zones imported, 0 unchanged" in bring(newcomer, str(old.file))
        for source in INSIDE, OUTSIDE:
            compare(old, newcomer, source, questions(ZONES))
        some = questions([ZONES[0], ZONES[40], *ZONES[47:]])
        for source in ADMIN, GUEST:
            compare(old, newcomer, source, some)
        compare(old, newcomer, OUTSIDE, questions([ZONES[0], ZONES[47]]), KEY)
    finally:
        old.stop()
    assert "0 zones imported, 51 unchanged" in bring(newcomer, str(old.file))

    signed = [ZONES[0], ZONES[1], ZONES[40], ZONES[47]]
    anchors = {
        zone: next(
            line
            for line in cluster.done_with_keys(0, "DNSSEC", zone, "on").lines
            if " 13 2 " in line
        ).strip()
        for zone in signed
    }
    cluster.done(0, "DNSSEC", ZONES[1], "nsec3")
    manners = ("aggressive-nsec: yes", "qname-minimisation-strict: yes", "use-caps-for-id: yes")
    for source, zones in (INSIDE, signed), (OUTSIDE, signed[:3]):
        for number, capabilities in enumerate(manners):
            folder = tmp_path / f"unbound-{source}-{number}"
            unbound = Validator(folder, cluster.ports[0], source, anchors, capabilities)
            unbound.start()
            try:
                # The server of lab is not here to be asked.
                for name, rrtype in (q for q in questions(zones) if "lab." not in q[0]):
                    reply = ask(unbound.port, "127.0.0.1", name, rrtype, rd=True)
                    direct = ask(cluster.ports[0], source, name, rrtype)
                    assert reply.flags & dns.flags.AD, (source, capabilities, name, rrtype)
                    assert reply.rcode() == direct.rcode()
                    assert values(reply, rrtype) == values(direct, rrtype)
            finally:
                unbound.stop()


def write_views(folder: Path, views: str, **files: str) -> str:
    """Write a `named.conf` with *views*, in which `Z(name, file)` is a zone; return its path."""
    folder.mkdir(exist_ok=True)
    for name, text in files.items():
        (folder / name).write_text(HEAD + text)
    for old, new in ("Z(", "zone "), (", ", " { type primary; file "), (")", "; };"):
        views = views.replace(old, new)
    (folder / "named.conf").write_text(f"options {{ recursion no; }}; {views}")
    return str(folder / "named.conf")


def test_a_further_import_follows_the_views_and_keeps_changes_made_here(newcomer, tmp_path):
    cluster, folder = newcomer.cluster, tmp_path / "bind"

    def address(source: str, name: str) -> list[str]:
        return values(ask(cluster.ports[0], source, name))

    views = """view in { match-clients { 127.1.0.0/16; }; Z(a.example, in) Z(b.example, in) };
        view out { Z(a.example, out) };"""
    files = {"out": "www A 192.0.2.1\nvpn A 192.0.2.2\n", "in": "www A 10.0.0.1\ndb A 10.0.0.2\n"}
    path = write_views(folder, views, **files)
    bring(newcomer, path)
    cluster.done(0, "ADD: mine.a.example A 10.0.0.9 view=in")
    write_views(folder, views, **{"in": "www A 10.0.0.3\nvpn A 192.0.2.2\n"})
    bring(newcomer, path)
    found = [address(INSIDE, f"{name}.a.example") for name in ("www", "db", "vpn", "mine")]
    assert found == [["10.0.0.3"], [], ["192.0.2.2"], ["10.0.0.9"]]
    bring(newcomer, path, "--replace")
    assert not address(INSIDE, "mine.a.example")
    assert "0 zones imported" in bring(newcomer, path, "--replace")

    # The zone of a view that is gone stays, and must not become public.
    write_views(folder, "view out { Z(a.example, out) };")
    bring(newcomer, path)
    eventually(lambda: address(INSIDE, "www.a.example") == ["192.0.2.1"], 10, "the view to go")
    assert not address(INSIDE, "www.b.example") and not address(OUTSIDE, "www.b.example")

    write_views(folder, "view out { Z(a.example, out) Z(b.example, out) };")
    assert newcomer.bring(path).returncode == 1
    assert not address(OUTSIDE, "www.b.example")
    bring(newcomer, path, "--force")
    assert eventually(lambda: address(OUTSIDE, "www.b.example"), 10, "the zone") == ["192.0.2.1"]


def test_the_rule_of_one_server_does_not_open_the_zones_of_the_next(newcomer, tmp_path):
    for name, rights in ("a", "allow-transfer { any; };"), ("b", ""):
        views = f"view out {{ {rights} Z({name}1.example, out) Z({name}2.example, out) }};"
        bring(newcomer, write_views(tmp_path / name, views, out=""))
    assert "allow transfer on a1.example, a2.example" in (
        newcomer.cluster.done(0, "SETTINGS", "transfers.rules").out
    )


def test_nothing_is_imported_if_a_view_has_other_clients_here(newcomer, tmp_path):
    newcomer.cluster.done(0, "SETTINGS", "views", '[{"name": "in", "networks": ["127.2.0.0/16"]}]')
    views = """view in { match-clients { 127.1.0.0/16; }; Z(a.example, in) Z(b.example, in)
        zone c.example { type secondary; primaries { 127.0.0.1; }; }; };
        view out { Z(a.example, out) };"""
    files = {"out": "www A 192.0.2.1\n", "in": "www A 10.0.0.1\n"}
    done = newcomer.bring(write_views(tmp_path / "bind", views, **files))
    assert done.returncode == 1 and "Not imported: b.example." in done.stdout
    assert "transfers.secondaries" not in done.stdout
    assert ".example" not in newcomer.cluster.done(0, "ZONES").out


def test_updates_stay_in_their_view_and_no_key_is_made_without_it(newcomer, tmp_path):
    cluster, port = newcomer.cluster, newcomer.cluster.ports[0]
    cluster.done(0, "SETTINGS", "views", '[{"name": "office", "networks": ["127.1.0.0/16"]}]')
    views = f"""key inside-key {{ algorithm hmac-sha256; secret "{SECRET}"; }};
        view in {{ match-clients {{ key inside-key; !127.1.9.0/24; 127.1.0.0/16; }};
            allow-update {{ key inside-key; }}; Z(a.example, in) }};
        view out {{ Z(a.example, out) }};"""
    path = write_views(tmp_path / "bind", views, **{"out": "", "in": "www A 10.0.0.1\n"})
    done = newcomer.bring(path)
    assert done.returncode == 1 and done.stdout.count("Not imported") == 1
    assert "inside-key" not in cluster.done(0, "ACCOUNT").out
    cluster.done(0, "SETTINGS", "views", "remove", "office")
    bring(newcomer, path)
    update = dns.update.UpdateMessage("a.example", keyring=KEY)
    update.add("pc", 60, "A", "10.0.0.2")
    eventually(
        lambda: not dns.query.tcp(update, "127.0.0.1", 30, port, source=INSIDE).rcode(),
        60,
        "the key",
    )
    assert eventually(lambda: values(ask(port, INSIDE, "pc.a.example")), 10, "the address")
    assert not values(ask(port, OUTSIDE, "pc.a.example"))


def answers(port: int, source: str, name: str, rrtype: str = "A") -> set[tuple[str, ...]]:
    """Return the different answers that many queries get."""
    return {tuple(values(ask(port, source, name, rrtype), rrtype)) for _ in range(80)}


LUA_RECORDS = """random LUA A "pickrandom({'192.0.2.1', '192.0.2.2'})"
weighted LUA A "pickwrandom({{2, '192.0.2.1'}, {1, '192.0.2.2'}})"
sides LUA A ( "view({{{'127.1.7.0/24'}, {'10.0.7.1'}}, {{'127.1.0.0/16'}, {'10.0.0.1'}},"
              "{{'0.0.0.0/0'}, {'192.0.2.1'}}})" )
sides LUA TXT "view({{{'127.1.9.0/24'}, {'guest'}}, {{'0.0.0.0/0'}, {'not a guest'}}})"
config LUA LUA "options={stringmatch='Directory listing', interval=1} spare={'127.3.0.2'}"
port LUA A "ifportup(WEB, {'127.3.0.1', '127.3.0.2'}, {selector='all', interval=1})"
url LUA A ( ";include('config') return ifurlup('http://www.example:WEB/',"
            "{{'127.3.0.1'}, spare}, options)" )
other LUA TXT "os.date()"
"""


@pytest.mark.needs("pdns_server", "pdnsutil")
@pytest.mark.parametrize("way", ["api", "transfer"])
def test_lua_records_of_powerdns_are_answered_the_same(newcomer, tmp_path, web_port, way):
    folder, (api,) = tmp_path / "pdns", free_ports(1)
    text = PDNS_CONF.replace("API", str(api)) + "enable-lua-records=yes\nsecurity-poll-suffix=\n"
    old = OldServer(
        folder, "pdns.conf", text + "lua-health-checks-interval=1\n", awaited="a.example"
    )
    schema = Path("/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql").read_text()
    with contextlib.closing(sqlite3.connect(folder / "zones.db")) as database:
        database.executescript(schema)
    (folder / "zone").write_text(HEAD + LUA_RECORDS.replace("WEB", str(web_port)))
    run("pdnsutil", f"--config-dir={folder}", "load-zone", "a.example", str(folder / "zone"))
    (folder / "key").write_text("of-the-tests\n")
    words = f"http://127.0.0.1:{api}", "--key", str(folder / "key")
    words = words if way == "api" else (f"@127.0.0.1:{old.port}", "a.example")
    ports = old.port, newcomer.cluster.ports[0]
    old.start()
    try:
        done = newcomer.bring(*words)
        assert done.returncode == 1 and "other.a.example. LUA TXT" in done.stdout
        for source in INSIDE, ADMIN, GUEST, OUTSIDE:
            compare(old, newcomer, source, [("sides.a.example", "A"), ("sides.a.example", "TXT")])
        for name in "random.a.example", "weighted.a.example":
            there, here = (answers(port, OUTSIDE, name) for port in ports)
            assert there == here == {("192.0.2.1",), ("192.0.2.2",)}
        for port, name in ((port, name) for port in ports for name in ("port", "url")):
            eventually(
                lambda port=port, name=name: (
                    answers(port, OUTSIDE, f"{name}.a.example") == {("127.3.0.2",)}
                ),
                60, f"the member that is down to leave {name}",
            )  # fmt: skip
        assert "0 zones imported" in newcomer.bring(*words).stdout
        (folder / "zone").write_text(HEAD + "url A 127.3.0.1\n")
        run("pdnsutil", f"--config-dir={folder}", "load-zone", "a.example", str(folder / "zone"))
        bring(newcomer, *words, "--force")
    finally:
        old.stop()
    found = [
        values(ask(ports[1], INSIDE, f"{name}.a.example")) for name in ("url", "port", "sides")
    ]
    assert found == [["127.3.0.1"], [], []]
    assert "a.example" not in newcomer.cluster.done(0, "POOLS").out
    assert not newcomer.cluster.document(0, "VIEWS")["views"]


@pytest.fixture
def web_port(tmp_path):
    """The port of a web server at 127.3.0.2; nothing listens at 127.3.0.1."""
    (port,) = free_ports(1)
    (tmp_path / "web").mkdir()
    handler = partial(SimpleHTTPRequestHandler, directory=tmp_path / "web")
    with ThreadingHTTPServer(("127.3.0.2", port), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield port
        server.shutdown()


KNOT_CONF = """server:
    rundir: FOLDER
    listen: 127.0.0.1@PORT
database:
    storage: FOLDER
mod-geoip:
  - id: near
    config-file: FOLDER/near.conf
    ttl: 20
  - id: drawn
    config-file: FOLDER/drawn.conf
    mode: weighted
  - id: places
    config-file: FOLDER/places.conf
    mode: geodb
    geodb-file: FOLDER/city.mmdb
    geodb-key: [ continent/code, country/iso_code ]
zone:
  - domain: a.example
    file: FOLDER/zone
    module: [ mod-geoip/near, mod-geoip/drawn, mod-geoip/places ]
"""
KNOT_FILES = {
    "zone": HEAD + 'www A 192.0.2.80\nwww TXT "public"\neu A 192.0.2.81\nown.x.w A 192.0.2.82\n',
    "near.conf": """www.a.example:
  - net: 127.1.0.0/16
    A: [ 10.0.0.1, 10.0.0.2 ]
  - net: 127.1.7.0/24  # They get the zone's address.
    TXT: "for\\ admins"
*.w.a.example:
  - net: 127.1.0.0/16
    A: 10.0.0.3
listed.w.a.example:
  - net: 127.1.0.0/16
    A: 10.0.0.4
new.a.example:
  - net: 127.1.9.0/24
    CNAME: elsewhere.example.
""",
    "drawn.conf": "drawn.a.example:\n  - weight: 1\n    A: 192.0.2.1\n"
    "  - weight: 2\n    A: 192.0.2.2\n",
    "places.conf": """eu.a.example:
  - geo: "EU;*"
    A: 192.0.2.10
de.a.example:
  - geo: "EU;DE"
    A: 192.0.2.11
  - geo: "*;*"
    A: 192.0.2.12
""",
}
PLACES = {
    "127.4.0.0/16": ("DE", "EU", 52.5, 13.4),
    "127.5.0.0/16": ("FR", "EU", 48.9, 2.4),
    "127.0.0.0/14": ("NZ", "OC", -41.3, 174.8),
}


@pytest.mark.needs("knot-geoip")
def test_the_geoip_module_of_knot_is_answered_the_same(tmp_path):
    old = OldServer(tmp_path / "knot", "knot.conf", KNOT_CONF, awaited="a.example")
    for name, text in KNOT_FILES.items():
        (old.folder / name).write_text(text)
    database = write_database(old.folder / "city.mmdb", PLACES)
    node = Newcomer(tmp_path / "cluster", geo_database=str(database))
    old.start()
    try:
        node.cluster.start_all(zones=False)
        bring(node, str(old.file))
        port = node.cluster.ports[0]
        eventually(lambda: "192.0.2.10" in values(ask(port, "127.5.0.1", "eu.a.example")), 20, "EU")
        asked = [(f"{name}.a.example", "A") for name in ("www", "new", "eu", "de")]
        below_wildcard = "any", "x", "own.x", "any.own.x", "listed", "any.listed"
        asked += [(f"{name}.w.a.example", "A") for name in below_wildcard]
        for source in INSIDE, ADMIN, GUEST, OUTSIDE, "127.4.0.1", "127.5.0.1":
            compare(old, node, source, [*asked, ("www.a.example", "TXT")])
        there, here = (answers(each, OUTSIDE, "drawn.a.example") for each in (old.port, port))
        assert there == here == {("192.0.2.1",), ("192.0.2.2",)}
    finally:
        old.stop()
        node.cluster.stop()


def test_variants_of_powerdns_5_move_in(newcomer):
    # Debian has PowerDNS 4, so these are replies in the form that the manual of version 5 shows.
    soa = "a.example. 60 IN SOA ns. h. 1 2 3 4 5\na.example. 60 IN NS ns.\n"
    texts = {
        "a.example.": f"{soa}www.a.example. 60 IN A 192.0.2.1\n",
        "a.example..in": f"{soa}www.a.example. 60 IN LUA A \"'10.0.0.1'\"\n",
        "b.example..in": f"{soa}www.a.example. 60 IN A 10.0.0.2\n".replace("a.ex", "b.ex"),
    }
    networks = {"127.1.0.0/16": "in", "127.1.9.0/24": "guests"}
    replies = {
        "config": [{"name": "views", "value": "yes"}],
        "zones": [{"id": name, "name": name, "kind": "Native"} for name in texts],
        "tsigkeys": [],
        "networks": {"networks": [{"network": n, "view": v} for n, v in networks.items()]},
        "views": {"views": ["in"]},
        "views/in": {"zones": ["a.example..in", "b.example..in"]},
    }
    bodies = {path: json.dumps(reply) for path, reply in replies.items()}
    for name, text in texts.items():
        bodies |= {f"zones/{name}/export": text, f"zones/{name}/metadata": "[]"}
        bodies[f"zones/{name}"] = "{}"

    class Api(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(bodies[self.path.removeprefix("/api/v1/servers/localhost/")].encode())

    with ThreadingHTTPServer(("127.0.0.1", *free_ports(1)), Api) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            bring(newcomer, f"http://127.0.0.1:{server.server_port}")
        finally:
            server.shutdown()
    found = [
        [values(ask(newcomer.cluster.ports[0], source, f"www.{zone}.example")) for zone in "ab"]
        for source in (INSIDE, GUEST, OUTSIDE)
    ]
    assert found == [[["10.0.0.1"], ["10.0.0.2"]], [["192.0.2.1"], []], [["192.0.2.1"], []]]


def test_a_transfer_replaces_a_zone_with_views_only_by_force(newcomer, tmp_path):
    views = """view in { match-clients { 127.0.0.1; }; allow-transfer { any; }; Z(a.example, in) };
        view out { Z(a.example, out) };"""
    files = {"out": "www A 192.0.2.1\n", "in": "www A 10.0.0.1\n"}
    bring(newcomer, write_views(tmp_path / "bind", views, **files))
    port = newcomer.cluster.ports[0]
    # The node also plays the old server, which transfers the inner view to this machine.
    words = f"@127.0.0.1:{port}", "a.example", "--replace"
    eventually(lambda: not newcomer.bring(*words, "--force", "--dry-run").returncode, 10, "AXFR")
    assert newcomer.bring(*words).returncode == 1
    assert values(ask(port, OUTSIDE, "www.a.example")) == ["192.0.2.1"]


def test_zones_that_a_view_lacks_are_hidden_from_it_and_work_for_the_others(newcomer, tmp_path):
    cluster, port = newcomer.cluster, newcomer.cluster.ports[0]
    zones = " ".join(f"Z(zone-{n}.example, out)" for n in range(500))
    views = f"""view guests {{ match-clients {{ 127.1.9.0/24; }}; }};
        view in {{ match-clients {{ 127.1.0.0/16; }}; Z(zone-1.example, in) }};
        view out {{ allow-transfer {{ any; }}; {zones} }};"""
    files = {"out": "www A 192.0.2.1\n", "in": "www A 10.0.0.1\n"}
    bring(newcomer, write_views(tmp_path / "bind", views, **files))
    cluster.done_with_keys(0, "DNSSEC", "zone-1.example", "on")
    # The base zone is the public version, so a change without a view reaches the public.
    cluster.done(0, "REPLACE: www.zone-1.example A 192.0.2.2")

    def transferred() -> bool:
        messages = dns.query.xfr("127.0.0.1", "zone-1.example", port=port, source=OUTSIDE)
        with contextlib.suppress(dns.query.TransferError):
            text = dns.zone.from_xfr(messages).to_text()
            return "192.0.2.2" in text and "RRSIG" in text and "10.0.0.1" not in text
        return False

    eventually(transferred, 20, "the signed public version")
    found = [
        [values(ask(port, source, f"www.zone-{n}.example")) for n in (1, 499)]
        for source in (GUEST, INSIDE, OUTSIDE)
    ]
    assert found == [[[], []], [["10.0.0.1"], []], [["192.0.2.2"], ["192.0.2.1"]]]
