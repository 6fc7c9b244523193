"""The API of PowerDNS: the same requests to a real server and to a node get the same replies.

What differs, because it has to:

- Serials: both raise them, PowerDNS also for a change that changes nothing.
- A new zone gets SOA and NS from the settings if the request has none.
- A zone keeps its SOA and a name server; TTLs are numbers of DNS.
- Errors say more: only their beginning is the same.
- The headers that let pages of other sites use the API are not sent.
"""

import json
import re
from collections.abc import Iterator
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns, ask
from tests.interfaces.programs import rrset

pytestmark = [pytest.mark.needs("pdns_server"), pytest.mark.long]

APEX = "a.test."
ZONE = f"{ZONES}/{APEX}"
SOA = "ns1.a.test. hostmaster.a.test. 1 3600 600 86400 300"
REASONS = re.compile(r"(Parsing record content|Unable to parse DNS Name '[^']*'|Conflicts with)?.*")


class Both:
    """A PowerDNS server and a node, which are asked the same."""

    def __init__(self, server: PowerDns, port: int, token: str):
        self.interfaces = (server.port, KEY), (port, token)

    def ask(self, method: str, target: str, body: Any = None) -> tuple[Any, Any]:
        """Return both replies without what differs."""
        theirs, ours = (
            _normal(ask(*interface, method, target, body)) for interface in self.interfaces
        )
        return theirs, ours

    def agree(self, method: str, target: str, body: Any = None) -> Any:
        """Return the one reply that both give; AssertionError for two."""
        theirs, ours = self.ask(method, target, body)
        assert ours == theirs, f"{method} {target} {json.dumps(body)}"
        return ours


def _normal(reply: tuple[int, str | None, Any]) -> tuple[int, str | None, Any]:
    status, kind, body = reply
    if status == 422:
        return status, kind, list(body)[0]
    return status, kind, _without_serials(body)


def _without_serials(value: Any) -> Any:
    if isinstance(value, list):
        return sorted(map(_without_serials, value), key=json.dumps)
    if not isinstance(value, dict):
        return value
    found = {
        name: _without_serials(each) for name, each in value.items()
        if name not in ("serial", "edited_serial", "modified_at", "version")
    }  # fmt: skip
    if found.get("type") == "SOA":
        found["records"] = [each["content"].split()[:2] for each in value["records"]]
    return found


@pytest.fixture(scope="module")
def both(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Both]:
    """A PowerDNS server, and a cluster of one node."""
    (port,) = free_ports(1)
    folder = tmp_path_factory.mktemp("powerdns")
    cluster = Cluster(folder, 1, node_settings={0: {"http_loc": f"127.0.0.1:{port}"}})
    server = PowerDns(folder / "pdns")
    try:
        cluster.start_all(zones=False)
        token = cluster.done(0, "ACCOUNT", "ops", "operator").lines[0]
        yield Both(server, port, token)
    finally:
        server.stop()
        cluster.stop()


def new_zone(apex: str, *rrsets: Any, **more: Any) -> dict[str, Any]:
    """Return the request for a zone with a SOA."""
    soa = rrset(apex, "SOA", SOA)
    body = {"name": apex, "kind": "Native", "nameservers": ["ns1.a.test."]}
    return {**body, "rrsets": [soa, *rrsets], **more}


@pytest.fixture
def zone(both: Both) -> Iterator[Both]:
    """Both have the zone `APEX`."""
    assert both.agree("POST", ZONES, new_zone(APEX))[0] == 201
    yield both
    assert both.agree("DELETE", ZONE)[0] == 204


LONG = "x" * 300
PATCHES = (
    [rrset("x.a.test.", "A", "192.0.2.2", "192.0.2.1")],
    [rrset("X.A.test.", "a", "192.0.2.1")],
    [rrset("x.a.test.", "AAAA", "2001:DB8:0::1")],
    [rrset("x.a.test.", "TXT", f'"{LONG}"')],
    [rrset("x.a.test.", "TXT", f'"{LONG[:255]}" "{LONG[255:]}"')],
    [rrset("x.a.test.", "TXT", '"a\\; b"', '"a;c" "d"', '"say \\"hi\\""', '""', '"ä"')],
    [rrset("x.a.test.", "TXT", "without quotes")],
    [rrset("x.a.test.", "MX", "10 Mail.Example.org.")],
    [rrset("x.a.test.", "MX", "10 mail")],
    [rrset("x.a.test.", "CAA", '0 issue "ca.example"')],
    [rrset("_x._tcp.a.test.", "SRV", "1 2 3 srv.a.test.")],
    [rrset("x.a.test.", "SRV", "1 2 srv.a.test.")],
    [rrset("*.a.test.", "CNAME", "x.a.test.")],
    [rrset("x.a.test.", "CNAME", "192.0.2.1")],
    [rrset("x.a.test.", "A", "1.2.3")],
    [rrset("x.a.test.", "A", "192.0.2.1", "192.0.2.1")],
    [rrset("x.a.test.", "A", "192.0.2.1"), rrset("x.a.test.", "CNAME", "y.a.test.")],
    [rrset("x.a.test.", "A", "192.0.2.1")] * 2,
    [rrset("x.a.test.", "NONSENSE", "1")],
    [rrset("x.b.test.", "A", "192.0.2.1")],
    [rrset("x.a.test", "A", "192.0.2.1")],
    [rrset("x.a.test.", "A", "192.0.2.1", changetype="replace")],
    [rrset("x.a.test.", "A", "192.0.2.1", changetype="MERGE")],
    [rrset("x.a.test.", "A", "192.0.2.1", changetype=None)],
    [rrset("x.a.test.", "A", "192.0.2.1", type=None)],
    [rrset("x.a.test.", "A", "192.0.2.1", name=None)],
    [rrset("x.a.test.", "A", "192.0.2.1", ttl=None)],
    [rrset("x.a.test.", "A", "192.0.2.1", ttl="60")],
    [rrset("x.a.test.", "A", "192.0.2.1", kind="Master", comments=None)],
    [rrset("x.a.test.", "A", records=[{}])],
    [rrset("x.a.test.", "A", records=None)],
    [rrset("x.a.test.", "A", records=[{"content": "192.0.2.1", "disabled": True}])],
    [rrset("x.a.test.", "A", records=[{"content": "192.0.2.1", "ttl": 5, "type": "A"}])],
    [rrset("x.a.test.", "A", "192.0.2.1", comments=[{"content": "ours", "account": "me"}])],
    [rrset("x.a.test.", "A", records=None, comments=[{"content": "ours", "account": "me"}])],
    [rrset("x.a.test.", "A", "192.0.2.1", comments=[{"content": "nobody's"}])],
    [rrset("x.a.test.", "A")],
    [{"name": "x.a.test.", "type": "A", "changetype": "DELETE"}],
    [1],
    [],
)


@pytest.mark.parametrize("rrsets", PATCHES, ids=lambda rrsets: json.dumps(rrsets)[:90])
def test_a_change_of_records_comes_to_the_same(zone: Both, rrsets: Any) -> None:
    zone.agree("PATCH", ZONE, {"rrsets": rrsets})
    zone.agree("GET", ZONE)
    gone = [{"name": "x.a.test.", "type": "A", "changetype": "DELETE", "records": []}]
    zone.agree("PATCH", ZONE, {"rrsets": gone})
    zone.agree("GET", ZONE)


def test_comments_stay_until_they_are_changed(zone: Both) -> None:
    comments = [{"content": "ours", "account": "me", "modified_at": 5}]
    for changed in ({"comments": comments}, {}, {"comments": None}, {"comments": []}):
        zone.agree("PATCH", ZONE, {"rrsets": [rrset("x.a.test.", "A", "192.0.2.1", **changed)]})
        zone.agree("GET", ZONE)


NEW = (
    {"name": "b.test.", "kind": "Native", "nameservers": ["ns1.k.example"]},
    {"name": "b.test", "kind": "Native"},
    {"name": "b.test."},
    {"kind": "Native"},
    [],
    new_zone("b.test.", rrset("b.test.", "NS", "ns1.a.test.")),
    new_zone("b.test.", rrset("x.c.test.", "A", "192.0.2.1")),
    new_zone("b.test.", rrset("b.test.", "CNAME", "x.c.test.")),
    new_zone("b.test.", rrset("x.b.test.", "A", "192.0.2.300")),
    new_zone("b.test.", rrset("x.b.test.", "TXT", '"a\\; b"'), account="admin", kind="master"),
    new_zone("b.test.", soa_edit_api="DEFAULT", id="", url="", serial=0, dnsssec=False),
    new_zone("0/25.2.0.192.in-addr.arpa."),
    new_zone("_x.b.test."),
)


@pytest.mark.parametrize("body", NEW, ids=lambda body: json.dumps(body)[:90])
def test_a_new_zone_comes_to_the_same(both: Both, body: Any) -> None:
    made = both.agree("POST", ZONES, body)
    if made[0] == 201:
        path = f"{ZONES}/{made[2]['id']}"
        assert both.agree("POST", ZONES, body)[0] == 409
        both.agree("GET", path)
        both.agree("GET", f"{path}?rrsets=false")
        both.agree("PUT", path, {"account": "other", "kind": "Native", "masters": ["192.0.2.1"]})
        both.agree("GET", ZONES)
        both.agree("DELETE", path)
    both.agree("GET", ZONES)


REQUESTS = (
    ("GET", "/api"),
    ("GET", "/api/v1"),
    ("GET", "/api/v1/servers"),
    ("GET", "/api/v1/servers/localhost"),
    ("GET", "/api/v1/servers/other"),
    ("GET", "/api/v1/nothing"),
    ("DELETE", "/api/v1/servers"),
    ("GET", "/api/v1/servers/localhost/tsigkeys"),
    ("GET", "/api/v1/servers/localhost/autoprimaries"),
    ("GET", f"{ZONES}/a.test"),
    ("GET", f"{ZONES}/A.Test."),
    ("GET", f"{ZONES}?zone=a.test."),
    ("GET", f"{ZONES}?zone=b.test."),
    ("GET", f"{ZONES}/a..b."),
    ("GET", f"{ZONES}/b.test."),
    ("PATCH", f"{ZONES}/b.test.", {"rrsets": []}),
    ("PUT", f"{ZONES}/b.test.", {"kind": "Native"}),
    ("DELETE", f"{ZONES}/b.test."),
    ("PATCH", ZONE, "{"),
    ("PATCH", ZONE, {}),
    ("PUT", f"{ZONE}/notify"),
    ("PUT", f"{ZONE}/rectify"),
    ("PUT", f"{ZONE}/axfr-retrieve"),
    ("PUT", f"{ZONES}/b.test./notify"),
    ("GET", f"{ZONES}/b.test./export"),
    ("GET", f"{ZONE}/metadata"),
    ("GET", f"{ZONE}/metadata/ALLOW-AXFR-FROM"),
    ("GET", f"{ZONE}/cryptokeys"),
    ("GET", f"{ZONE}/cryptokeys/5"),
    ("GET", f"{ZONES}/b.test./cryptokeys"),
)


@pytest.mark.parametrize("request_", REQUESTS, ids=lambda request: " ".join(map(str, request)))
def test_other_requests_get_the_same(zone: Both, request_: tuple[Any, ...]) -> None:
    zone.agree(*request_)


def test_a_key_has_the_same_members_and_its_zone_the_same_records(zone: Both) -> None:
    zone.agree("PATCH", ZONE, {"rrsets": [rrset("x.a.test.", "A", "192.0.2.1")]})
    order = {"keytype": "csk", "active": True, "published": True}
    theirs, ours = zone.ask("POST", f"{ZONE}/cryptokeys", order)
    assert ours[:2] == theirs[:2] == (201, "application/json")
    known = ("active", "algorithm", "bits", "flags", "keytype", "published", "type")
    assert [ours[2][name] for name in known] == [theirs[2][name] for name in known]
    assert set(ours[2]) == set(theirs[2]) - {"privatekey"}
    zone.agree("GET", ZONE)


def test_a_zone_file_has_the_same_lines(zone: Both) -> None:
    rrsets = [rrset("x.a.test.", "TXT", '"a;b" "c"'), rrset("x.a.test.", "MX", "1 x.a.test.")]
    zone.agree("PATCH", ZONE, {"rrsets": rrsets})
    theirs, ours = zone.ask("GET", f"{ZONE}/export")
    assert ours[:2] == theirs[:2] == (200, "text/plain; charset=us-ascii")
    lines = [
        {line for line in text.splitlines() if "SOA" not in line} for _, _, text in (theirs, ours)
    ]
    assert lines[0] == lines[1]


def test_a_wrong_key_is_refused_as_there(both: Both) -> None:
    replies = [ask(port, "wrong", "GET", ZONES) for port, _ in both.interfaces]
    assert replies[0] == replies[1] == (401, "text/plain; charset=utf-8", "Unauthorized")


DATA = {
    "A": ("192.0.2.1", "192.0.2.2"), "TXT": ('"1"', '"\\;"'), "CNAME": ("z.a.test.", "Y.a.test."),
}  # fmt: skip
edits = st.builds(
    lambda name, kind, which, is_gone: (
        {"name": name, "type": kind, "changetype": "DELETE"}
        if is_gone
        else rrset(name, kind, *[DATA[kind][n] for n in sorted(which)])
    ),
    st.sampled_from(("x.a.test.", "y.x.a.test.")),
    st.sampled_from(tuple(DATA)),
    st.sets(st.integers(0, 1), min_size=1, max_size=2),
    st.booleans(),
)
requests = st.lists(edits, max_size=4, unique_by=lambda edit: (edit["name"], edit["type"])).map(
    lambda found: sorted(found, key=lambda edit: edit["changetype"])
)


@settings(max_examples=15, suppress_health_check=list(HealthCheck))
@given(changes=st.lists(requests, min_size=1, max_size=6))
def test_any_sequence_of_changes_comes_to_the_same(both: Both, changes: list[Any]) -> None:
    both.agree("POST", ZONES, new_zone(APEX))
    try:
        for rrsets in changes:
            both.agree("PATCH", ZONE, {"rrsets": rrsets})
            both.agree("GET", ZONE)
    finally:
        both.agree("DELETE", ZONE)
