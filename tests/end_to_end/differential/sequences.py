"""Generates sequences of valid and invalid requests. A sequence depends only on its seed."""

import json
from collections.abc import Callable, Iterator
from random import Random
from typing import Any, NamedTuple
from urllib.parse import urlencode

from tests.end_to_end.powerdns_server import ZONES
from tests.interfaces.programs import rrset

SERVER = ZONES.removesuffix("/zones")
APEX = "a.test."
"""The zone that exists when a sequence begins."""
ZONE = f"{ZONES}/{APEX}"
COPIED = "copied.test."
"""The zone of a third server, whose address replaces `$primary` in requests."""
OTHER_ZONES = {
    "b.test.": "b.test.",
    "_x.b.test.": "=5Fx.b.test.",
    "0/25.2.0.192.in-addr.arpa.": "0=2F25.2.0.192.in-addr.arpa.",
}
"""Names of zones, with their ids."""
SOA = "ns1.a.test. hostmaster.a.test. 1 3600 600 86400 300"
PREFIXES = ("", "x.", "x.", "x.", "X.", "y.x.", "*.", "_s._tcp.", "w.")
TSIG_NAMES = ("one", "two.test")
SECRETS = ("MTEx" * 11, "MjIy" * 11)
LONG = "x" * 300
CONTENTS = {
    "A": ("192.0.2.1", "192.0.2.2", "192.0.2.3"),
    "AAAA": ("2001:db8::1", "2001:DB8:0::2"),
    "CAA": ('0 issue "ca.test"', '128 iodef "mailto:a@a.test"', '0 issuewild ";"'),
    "CNAME": ("w.a.test.", "Y.x.a.test.", "elsewhere.invalid."),
    "HINFO": ('"PC" "Linux"',),
    "HTTPS": ("0 w.a.test.", "1 . alpn=h2,h3", "2 w.a.test. port=8443 ipv4hint=192.0.2.1"),
    "LOC": ("52 22 23.000 N 4 53 32.000 E -2.00m 1.00m 10000.00m 10.00m",),
    "MX": ("10 Mail.Other.invalid.", "20 w.a.test.", "0 ."),
    "NAPTR": ('100 10 "u" "E2U+sip" "!^.*$!sip:a@a.test!" .',),
    "NS": ("ns1.a.test.", "ns.other.invalid."),
    "PTR": ("w.a.test.", "Host.invalid."),
    "SRV": ("1 2 3 w.a.test.", "0 0 0 ."),
    "SSHFP": (f"1 2 {'ab' * 32}",),
    "TLSA": (f"3 1 1 {'ab' * 32}",),
    "TXT": ('"a\\; b"', '"a;c" "d"', '"say \\"hi\\""', '""', '"ä"', '"\\195\\182"', f'"{LONG}"',
            f'"{LONG[:255]}" "y"'),
    "TYPE65280": ("\\# 2 abcd",),
    "URI": ('10 1 "https://a.test/"',),
}  # fmt: skip
TYPES = (*CONTENTS, *("A", "TXT") * 6, "CNAME", "CNAME", "MX")
LENIENT_CONTENTS = (
    ("A", " 192.0.2.1"), ("A", "192.0.2.1 ; office"), ("AAAA", "::ffff:192.0.2.1"),
    ("TXT", '"a" b'), ("MX", "10  w.a.test."), ("MX", "10 _w.a.test."), ("CAA", "0 issue ca.test"),
)  # fmt: skip
"""Contents that are valid in a zone file, but that PowerDNS refuses."""
ODD_CONTENTS = (
    *LENIENT_CONTENTS,
    ("A", "1.2.3"), ("A", "192.0.2.300"), ("A", ""), ("A", "192.0.2.1 192.0.2.2"),
    ("SSHFP", f"4 2 {'CD' * 32}"), ("AAAA", "192.0.2.1"),
    ("TXT", "without quotes"), ("TXT", '"open'), ("TXT", '"v=DKIM1"; p=abc'),
    ("MX", "10 mail"), ("MX", "w.a.test."), ("MX", "70000 w.a.test."),
    ("MX", "10 w.a.test.; 20 x.a.test."), ("CNAME", "192.0.2.1"),
    ("CNAME", "@"), ("CNAME", "a..test."), ("SRV", "1 2 w.a.test."),
    ("HTTPS", "1 . ipv4hint=auto"), ("SOA", SOA), ("SSHFP", "1 2 xyz"),
)  # fmt: skip
ODD_FIELDS = (
    ("name", "x.outside.test."), ("name", "x.a.test"), ("name", "x..a.test."), ("name", None),
    ("name", "x y.a.test."), ("name", "ä.a.test."), ("name", f"{LONG[:64]}.a.test."),
    ("name", "@.a.test."), ("name", " x.a.test."),
    ("type", "NONSENSE"), ("type", "ANY"), ("type", "a"), ("type", "TYPE1"), ("type", None),
    ("ttl", None), ("ttl", "60"), ("ttl", "soon"), ("ttl", -1), ("ttl", 60.0), ("ttl", True),
    ("changetype", "replace"), ("changetype", "MERGE"), ("changetype", None),
    ("records", None), ("records", [{}]), ("records", ["192.0.2.1"]), ("records", {}),
    ("comments", None), ("comments", [{"content": "no account"}]), ("comments", ["text"]),
    ("comments", [{"content": "c", "account": "", "modified_at": "7"}]),
    ("comments", [{"content": "c", "account": "", "modified_at": "today"}]), ("kind", "Master"),
)  # fmt: skip
ODD_RECORD_FIELDS = (
    ("disabled", None), ("disabled", "true"), ("disabled", 1), ("disabled", 0), ("content", 5),
    ("set-ptr", False), ("set-ptr", True), ("priority", 10), ("ttl", 5),
)  # fmt: skip
ZONE_FIELDS = (
    ("account", "customer"), ("account", ""), ("account", None), ("kind", "Native"),
    ("kind", "master"), ("kind", "Primary"), ("kind", "nonsense"), ("masters", []),
    ("masters", ["$primary"]), ("masters", ["no address"]), ("soa_edit_api", "INCREASE"),
    ("soa_edit_api", "EPOCH"), ("soa_edit_api", ""), ("soa_edit", "INCEPTION-INCREMENT"),
    ("soa_edit", ""), ("api_rectify", True), ("api_rectify", False), ("catalog", ""),
    ("catalog", "catalog.test."), ("dnssec", False), ("nsec3param", ""), ("nsec3narrow", False),
    ("presigned", False), ("serial", 0), ("id", ""), ("dnsssec", False),
)  # fmt: skip
METADATA = {
    "ALLOW-AXFR-FROM": ("127.0.0.1", "127.0.0.2/32", "127.0.0.0/8", "::1"),
    "ALLOW-DNSUPDATE-FROM": ("127.0.0.1", "127.0.0.2/32", "127.0.0.0/8"),
    "TSIG-ALLOW-DNSUPDATE": TSIG_NAMES,
    "TSIG-ALLOW-AXFR": TSIG_NAMES,
    "ALSO-NOTIFY": ("$primary",),
    "X-PANEL": ("red", "green"),
    "SOA-EDIT-API": ("INCREASE",),
    "NSEC3PARAM": ("1 0 0 -",),
    "PRESIGNED": ("1",),
    "NONSENSE": ("1",),
}


class Request(NamedTuple):
    """A request to the API. A *body* that is a string is sent as it is."""

    method: str
    target: str
    body: Any = None

    @property
    def fields(self) -> dict[str, Any]:
        """The body, if it is an object."""
        return self.body if isinstance(self.body, dict) else {}

    @property
    def rrsets(self) -> list[dict[str, Any]]:
        """The RRsets in the body."""
        return [each for each in self.fields.get("rrsets") or () if isinstance(each, dict)]

    def __str__(self) -> str:
        body = "" if self.body is None else json.dumps(self.body)
        return f"{self.method} {self.target.removeprefix(SERVER)} {body}"


def new_zone(apex: str, *rrsets: Any, **fields: Any) -> Request:
    """Return the request that creates a zone with a SOA record and a name server."""
    body = {"name": apex, "kind": "Native", "nameservers": ["ns1.a.test."]}
    return Request("POST", ZONES, {**body, "rrsets": [rrset(apex, "SOA", SOA), *rrsets], **fields})


def _some(rng: Random, values: tuple[Any, ...], least: int = 1, most: int = 3) -> list[Any]:
    return rng.sample(values, min(len(values), rng.randint(least, most)))


def _rrset(rng: Random, apex: str) -> dict[str, Any]:
    kind = rng.choice(TYPES)
    contents = _some(rng, CONTENTS[kind], most=1 if kind == "CNAME" and rng.random() < 0.8 else 3)
    found = rrset(rng.choice(PREFIXES) + apex, kind, *contents, ttl=rng.choice((0, 60, 86400)))
    for record in found["records"]:
        record["disabled"] = rng.random() < 0.2
    if rng.random() < 0.3:
        found["comments"] = [
            {"content": text, "account": rng.choice(("", "me")), "modified_at": rng.randint(1, 9)}
            for text in _some(rng, ("office", "Büro", "", "two\nlines"), least=0)
        ]
    return found


def _edit(rng: Random) -> dict[str, Any]:
    changes = {}, {"changetype": "DELETE"}, {"records": []}, {"records": None}
    return _rrset(rng, APEX) | rng.choices(changes, (14, 4, 1, 1))[0]


def _patch(*rrsets: Any) -> Request:
    return Request("PATCH", ZONE, {"rrsets": list(rrsets)})


def _change_records(rng: Random) -> Request:
    return _patch(*(_edit(rng) for _ in range(rng.choice((1, 1, 2, 3)))))


def _odd_rrsets() -> Iterator[Any]:
    name, record = f"x.{APEX}", {"content": "192.0.2.1"}
    yield from (rrset(name, kind, content) for kind, content in ODD_CONTENTS)
    yield from (rrset(name, "A", "192.0.2.1") | dict([field]) for field in ODD_FIELDS)
    yield from (rrset(name, "A", records=[record | dict([each])]) for each in ODD_RECORD_FIELDS)
    for flags in (False, False), (False, True), (True, False), (True, True):
        yield rrset(name, "A", records=[record | {"disabled": flag} for flag in flags])
    yield from (rrset(APEX, kind, changetype="DELETE") for kind in ("SOA", "NS"))
    yield rrset(APEX, "SOA", "ns2.a.test. Admin.a.test. 5 1 2 3 4")
    yield rrset(APEX, "SOA", SOA, SOA.replace("ns1", "ns2"))
    yield rrset(name, "A", "192.0.2.1", comments=[{"content": "no time", "account": "me"}])
    yield rrset(name, "A", ttl=None)
    yield 1


ODD_REQUESTS = (
    *map(_patch, _odd_rrsets()),
    _patch(),
    _patch(*[rrset(f"x.{APEX}", "A", "192.0.2.1")] * 2),
    *(Request(method, ZONE, body) for method in ("PATCH", "PUT") for body in ("{", {}, [])),
    *(Request("POST", ZONES, body) for body in ("{", [], {"name": "b.test."}, {"kind": "Native"})),
    new_zone(APEX),
    new_zone("b.test"),
    new_zone("b c.test."),
    new_zone("b.test.", nameservers=["ns1.a.test"]),
    new_zone("b.test.", rrset("b.test.", "NS", "ns1.a.test.")),
    new_zone("b.test.", rrset("b.test.", "CNAME", APEX)),
    new_zone("b.test.", rrset("x.c.test.", "A", "192.0.2.1")),
    new_zone("b.test.", rrset("x.b.test.", "A", "192.0.2.300")),
    *(Request("GET", f"/api{path}") for path in ("", "/v1", "/v1/servers", "/v1/nothing")),
    *(Request("GET", f"{SERVER}{path}") for path in ("", "2", "/autoprimaries", "/search-data")),
    *(Request("GET", f"{ZONES}/{name}") for name in ("a.test", "A.Test.", "a..b.")),
    *(Request("GET", f"{ZONES}/c.test./{path}") for path in ("export", "cryptokeys", "metadata")),
    *(Request(method, f"{ZONES}/c.test.", {"rrsets": []}) for method in ("PATCH", "PUT", "DELETE")),
    *(Request("PUT", f"{ZONE}/{verb}") for verb in ("notify", "rectify", "axfr-retrieve")),
    Request("DELETE", "/api/v1/servers"),
)
"""Invalid and unusual requests."""


def _odd_request(rng: Random) -> Request:
    return rng.choice(ODD_REQUESTS)


def _read_zone(rng: Random) -> Request:
    name = f"?rrset_name={rng.choice(PREFIXES)}{APEX}"
    endings = "/export", "?rrsets=false", name, f"{name}&rrset_type={rng.choice(TYPES)}"
    return Request("GET", ZONE + rng.choice(endings))


def _search(rng: Random) -> Request:
    patterns = "*", "x.a.test", "X.*", "?.a.test", "a.test", "192.0.2.?", "*off*", "_s*", "*w.a*"
    query = {"q": rng.choice(patterns), "max": 1000}
    if rng.random() < 0.5:
        query["object_type"] = rng.choice(("all", "zone", "record", "comment", "nonsense"))
    return Request("GET", f"{SERVER}/search-data?{urlencode(query)}")


def _create_zone(rng: Random) -> Request:
    apex = rng.choice(list(OTHER_ZONES))
    rrsets = [_rrset(rng, apex) for _ in range(rng.randrange(3))]
    fields = dict(_some(rng, ZONE_FIELDS, least=0))
    text = f"{apex} 60 IN SOA {SOA}\nx.{apex} 60 IN A 192.0.2.1\n"
    changes = {}, {"rrsets": rrsets}, {"nameservers": []}, {"rrsets": None, "zone": text}
    return new_zone(apex, *rrsets, **fields, **rng.choices(changes, (9, 1, 1, 1))[0])


def _manage_zone(rng: Random) -> Request:
    name, zone_id = rng.choice(list(OTHER_ZONES.items()))
    path, fields = f"{ZONES}/{zone_id}", dict(_some(rng, ZONE_FIELDS))
    return rng.choice((
        Request("PUT", ZONE, fields), Request("PUT", path, fields), Request("DELETE", path),
        Request("GET", ZONES), Request("GET", f"{ZONES}?{urlencode({'zone': name})}"),
    ))  # fmt: skip


def _new_tsig_key(name: str, /, **fields: Any) -> Request:
    body = {"name": name, "algorithm": "hmac-sha256", "key": SECRETS[0]}
    return Request("POST", f"{SERVER}/tsigkeys", body | fields)


def _create_tsig_key(rng: Random) -> Request:
    changes = {}, {"algorithm": "hmac-sha512"}, {"algorithm": "none"}, {"key": "!"}, {"name": None}
    return _new_tsig_key(rng.choice((*TSIG_NAMES, "third")), **rng.choice(changes))


def _manage_tsig_key(rng: Random) -> Request:
    path = f"{SERVER}/tsigkeys/{rng.choice(TSIG_NAMES)}."
    changes = {"key": rng.choice(SECRETS)}, {"algorithm": "hmac-sha256"}, {"name": TSIG_NAMES[0]}
    return rng.choice((
        Request("GET", f"{SERVER}/tsigkeys"), Request("GET", path), Request("DELETE", path),
        Request("PUT", path, rng.choice(changes)),
    ))  # fmt: skip


def _allow_tsig_keys(rng: Random) -> Request:
    ids = [f"{name}." for name in _some(rng, TSIG_NAMES, 0, 2)]
    return Request("PUT", ZONE, {"master_tsig_key_ids": ids})


def _manage_metadata(rng: Random) -> Request:
    kind = rng.choice([*METADATA, *list(METADATA)[:3] * 4])
    path = f"{ZONE}/metadata"
    values = _some(rng, METADATA[kind], most=2)
    body = {"kind": kind, "metadata": rng.choices((values, [], None, [5]), (16, 2, 1, 1))[0]}
    return rng.choices((
        Request("POST", path, body), Request("PUT", f"{path}/{kind}", body), Request("GET", path),
        Request("GET", f"{path}/{kind}"), Request("DELETE", f"{path}/{kind}"),
    ), (3, 3, 1, 1, 1))[0]  # fmt: skip


def _add_key(rng: Random) -> Request:
    body = {"keytype": rng.choice(("csk", "ksk", "zsk")), "active": rng.random() < 0.7}
    secret = f"{rng.getrandbits(128):042d}A="
    private = f"Private-key-format: v1.2\nAlgorithm: 13 (ECDSAP256SHA256)\nPrivateKey: {secret}\n"
    changes = (
        *[{"privatekey": private}] * 5, {}, {"algorithm": "ecdsa256", "bits": 256},
        {"algorithm": "ED25519"}, {"algorithm": 13}, {"published": False}, {"keytype": "none"},
        {"algorithm": "none"}, {"privatekey": "none"}, {"bits": 100}, {"active": None},
    )  # fmt: skip
    return Request("POST", f"{ZONE}/cryptokeys?force=true", body | rng.choice(changes))


def _manage_key(rng: Random) -> Request:
    path = f"{ZONE}/cryptokeys/$key{rng.choice((0, 0, 1, 2))}?force=true"  # There is no parent.
    bodies = {"active": True}, {"active": False}, {"active": False, "published": False}, {}
    change = Request("PUT", path, rng.choice(bodies))
    return rng.choice((change, change, Request("GET", path), Request("DELETE", path)))


def _change_signing(rng: Random) -> Request:
    parameters = rng.choice(("", "1 0 0 -", "1 0 0 -", "1 0 1 ab", "1 1 0 -", "none"))
    bodies = {"dnssec": True}, {"dnssec": False}, {"nsec3param": parameters}
    return Request("PUT", ZONE, rng.choices(bodies, (2, 1, 4))[0])


def _manage_secondary(rng: Random) -> Request:
    path, fields = f"{ZONES}/{COPIED}", {"kind": "Slave", "masters": ["$primary"]}
    changes = {"kind": "Native"}, fields, {"account": "customer"}, {"masters": ["no address"]}
    return rng.choices((
        Request("POST", ZONES, {"name": COPIED, **fields}),
        Request("PUT", path, rng.choice(changes)),
        Request("PUT", f"{path}/axfr-retrieve"),
        Request("PATCH", path, {"rrsets": [rrset(f"w.{COPIED}", "A", "192.0.2.2")]}),
        Request("GET", ZONES),
        Request("DELETE", path),
    ), (4, 4, 1, 1, 1, 1))[0]  # fmt: skip


TOPICS: dict[str, dict[Callable[[Random], Request], int]] = {
    "records": {_change_records: 10, _odd_request: 1, _read_zone: 2, _search: 3},
    "zones": {_create_zone: 4, _manage_zone: 8, _search: 1},
    "access": {_create_tsig_key: 2, _manage_tsig_key: 2, _allow_tsig_keys: 2, _manage_metadata: 8},
    "signing": {_add_key: 4, _manage_key: 5, _change_signing: 2, _change_records: 1},
    "secondaries": {_manage_secondary: 1},
}
"""The generators of requests for each topic, with their weights."""
PREPARATIONS = {
    "access": tuple(map(_new_tsig_key, TSIG_NAMES)),
    "signing": (Request("POST", f"{ZONE}/cryptokeys", {"keytype": "csk", "active": True}),),
}
"""The requests that precede the sequences of a topic."""


def generate(topic: str, seed: int, length: int = 25) -> list[Request]:
    """Return a sequence of *length* requests on *topic*."""
    rng, weights = Random(f"{topic} {seed}"), TOPICS[topic]
    return [each(rng) for each in rng.choices(list(weights), list(weights.values()), k=length)]
