"""`If-Match` keeps a request from replacing values that somebody else has changed."""

from functools import reduce
from operator import getitem

import pytest

from tests.interfaces.http.conftest import Client

POOL, ZONE = "/v1/pools/www.example.com", "/v1/zones/example.com"
OBJECTS = {
    "pool": (f"PUT {POOL}", f"{POOL} version", lambda ip: {"members": [{"address": ip}]}),
    "device": ("PUT /v1/devices/TV", "/v1/devices versions TV", lambda ip: {"addresses": [ip]}),
    "primaries": (
        "PUT /v1/zones/example.net/primaries",
        "/v1/zones/example.net secondary version",
        lambda ip: {"primaries": [ip]},
    ),
    "reverse records": (
        f"PUT {ZONE}/reverse-records",
        f"{ZONE}/reverse-records version",
        lambda ip: {"enabled": True, "networks": [f"{ip}/32"]},
    ),
    "blocking mode": (
        "POST /v1/blocking/mode",
        "/v1/blocking mode_version",
        lambda ip: {"mode": "address", "addresses": [ip]},
    ),
}
"""The request that replaces each object, the path and keys of its version, and a body."""


def add(client, name):
    change = {"do": "add", "name": name, "type": "TXT", "records": ["here"]}
    assert client.ask("POST", "/v1/changes", {"changes": [change]})[0] == 200


@pytest.mark.parametrize("kind", OBJECTS)
def test_only_a_change_of_the_same_object_outdates_its_version(client, kind):
    request, place, body_for = OBJECTS[kind]
    path, *keys = place.split()

    def put(address, **headers):
        return client.ask(*request.split(), body_for(address), **headers)[0]

    def version():
        return f'"{reduce(getitem, keys, client.ask("GET", path)[1])}"'

    add(client, "example.com")
    assert put("192.0.2.1") == 200
    first = version()
    add(client, "other.example.com")
    assert client.ask("PUT", "/v1/devices/radio", {"addresses": ["192.0.2.9"]})[0] == 200
    assert put("192.0.2.2", if_match=first) == 200
    second = version()
    assert put("192.0.2.3", if_match=first) == 412 and version() == second
    assert put("192.0.2.3") == 200


@pytest.mark.parametrize("kind", ["pool", "device", "primaries"])
def test_a_missing_object_is_not_created_with_if_match(client, kind):
    request, _, body_for = OBJECTS[kind]
    add(client, "example.com")
    for headers, status in (("if_match", 412), ("if_none_match", 200), ("if_none_match", 412)):
        assert client.ask(*request.split(), body_for("192.0.2.1"), **{headers: "*"})[0] == status


def test_comparing_the_version_of_a_pool_takes_the_right_to_read_it(client, node):
    add(client, "example.com")
    writer = Client(node, "allow update on example.com", name="writer")
    assert writer.ask("PUT", POOL, {"members": [{"address": "192.0.2.1"}]}, if_match="*")[0] == 403


def test_an_outdated_version_of_the_certificate_is_refused(client):
    seen = client.ask("GET", "/v1/certificate")[1]["version"]
    add(client, "example.com")
    values = {"acme.names": ["example.com"], "acme.directory": "https://127.0.0.1:9/directory"}
    changes = [{"do": "set-setting", "name": name, "value": it} for name, it in values.items()]
    assert client.ask("POST", "/v1/changes", {"changes": changes})[0] == 200
    body = {"names": ["dns.example.com"], "directory": values["acme.directory"]}
    assert client.ask("PUT", "/v1/certificate", body, if_match=seen)[0] == 412
