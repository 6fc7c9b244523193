"""``dns-node import --directdnsonly``: imports the gateway's credentials, settings and zones.

The zones are sent through the DirectAdmin listener, which also verifies that the DirectAdmin
servers will be able to use it.
"""

import base64
import io
import json
import os
from collections.abc import Iterator, Mapping
from operator import itemgetter
from pathlib import Path
from typing import Any, Final
from urllib.parse import parse_qs, urlencode

from dns_node.config.address import Address
from dns_node.config.load import read_yaml
from dns_node.config.nodes import NodeSettings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import counted, to_copy
from dns_node.integrations.directadmin.gateway import (
    Gateway,
    NameServer,
    plan_name_server,
    read_gateway,
)
from dns_node.integrations.directadmin.gateway_zones import StoredZone, read_zones
from dns_node.integrations.directadmin.requests import DNS_ADMIN
from dns_node.interfaces.console.ctl import ask_node, run_ctl
from dns_node.service.access.rules import TEMPLATES
from dns_node.system.world import World
from dns_node.transports.http.client import FetchError, fetch
from dns_node.wire.soa import is_later

SENT_AT_ONCE: Final = 8
ANSWER_S: Final = 60.0
REPLY_OCTETS_MAX: Final = 1 << 20
LISTS: Final = {"directadmin.servers": ("account", "hostname"), "backends.servers": ("name",)}
"""The settings that are lists, each with the keys that identify an entry."""
_PLAIN_HTTP: Final = "allow plain-http"

Serials = Mapping[tuple[str, str], int]
"""Maps (zone name, host name of the DirectAdmin server that sent it) to the zone's serial."""


def import_gateway(node: NodeSettings, file: str | None, *, world: World) -> Iterator[str]:
    """Import the gateway configured in *file* (None: in the environment only) into the running
    *node*. Yields messages for the user. Raises InputError."""
    if not node.directadmin_loc:
        hint = 'Add "directadmin_loc": "0.0.0.0:2222" to it, and restart the node.'
        raise InputError([Problem(f"node {node.id}", "does not listen for DirectAdmin.", hint)])
    gateway = read_gateway(None if file is None else read_yaml(file), os.environ)
    folder = Path() if file is None else Path(file).absolute().parent
    zones = read_zones(gateway.database, gateway.zone_files, (Path(), folder, folder.parent))
    yield from gateway.notes
    yield from _import_account(world, node.data_dir, gateway)
    for name, value in gateway.settings.items():
        if name in LISTS:
            value = _with_others(world, node.data_dir, name, value)
        _run(world, node.data_dir, f"SETTINGS {name} {json.dumps(value)}")
        yield f"Set: {name}"
    serials = _find_serials(world, node.data_dir, gateway.username)
    yield from _send_zones(world, node.directadmin_loc[0], gateway, zones, serials)
    if gateway.name_server is not None:
        yield _import_name_server(world, node, gateway.name_server)


def _import_name_server(world: World, node: NodeSettings, server: NameServer) -> str:
    backends = _entries(world, node.data_dir, "backends.servers")
    entry, message = plan_name_server(server, node.id, node.query_loc, backends)
    if entry is not None:
        _run(world, node.data_dir, f"SETTINGS backends.servers {json.dumps([*backends, entry])}")
    return message


def _import_account(world: World, data_dir: str, gateway: Gateway) -> Iterator[str]:
    rules = [*TEMPLATES["directadmin"], *([] if gateway.has_https else [_PLAIN_HTTP])]
    request = {"account": gateway.username, "password": gateway.password, "rules": rules}
    said = io.StringIO()
    if ask_node(data_dir, request, said, world=world):
        raise InputError([Problem("", said.getvalue().strip())])
    yield f"The DirectAdmin servers can still log in as {gateway.username}, with their password."
    if not gateway.has_https:
        yield (
            "They may use plain HTTP, as before. Switch them to SSL, then revoke this: "
            + to_copy(f'dns-node ctl ACCOUNT set {gateway.username} "{rules[0]}"')
        )


def _run(world: World, data_dir: str, line: str, output: str = "text") -> str:
    """Run the console command *line* on the node, and return its output. Raises InputError if the
    command fails."""
    out, err = io.StringIO(), io.StringIO()
    if run_ctl(data_dir, [line], out, err, output=output, world=world):
        raise InputError([Problem("", (out.getvalue() + err.getvalue()).strip())])
    return out.getvalue()


def _entries(world: World, data_dir: str, setting: str) -> list[dict[str, Any]]:
    """Return the cluster's current entries of the list *setting*."""
    reply = json.loads(_run(world, data_dir, f"SETTINGS {setting}", "json"))
    return list(reply["settings"][0]["value"])


def _with_others(
    world: World, data_dir: str, setting: str, entries: list[dict[str, Any]]
) -> list[dict[str, Any]]:
    """Return the cluster's current entries of the list *setting*, followed by *entries*. Current
    entries that *entries* replace are dropped."""
    found = _entries(world, data_dir, setting)
    name_of = itemgetter(*LISTS[setting])
    names = {name_of(entry) for entry in entries}
    return [*(one for one in found if name_of(one) not in names), *entries]


def _find_serials(world: World, data_dir: str, account: str) -> Serials:
    """Return the serials of the zones that servers with this *account* have sent already."""
    zones = json.loads(_run(world, data_dir, "ZONES", "json"))["zones"]
    sent = [zone for zone in zones if zone["sender"]]
    return {
        (zone["name"], zone["sender"]["hostname"]): zone["serial"]
        for zone in sent
        if zone["sender"]["account"] == account
    }


def _is_here(zone: StoredZone, serials: Serials) -> bool:
    """Return whether the cluster already has this version of *zone* or a newer one."""
    here = serials.get((f"{zone.domain.lower()}.", zone.hostname.lower()))
    if here is None:
        return False
    return not zone.text or (zone.serial is not None and not is_later(zone.serial, here))


def _send_zones(
    world: World, place: Address, gateway: Gateway, zones: list[StoredZone], serials: Serials
) -> Iterator[str]:
    new = [zone for zone in zones if not _is_here(zone, serials)]
    stored = [zone for zone in new if zone.text]
    with world.new_pool("zone-sender", SENT_AT_ONCE) as pool:
        problems = list(pool.map(lambda zone: _send(world, place, gateway, zone), stored))
    refused = [why for why in problems if why]
    yield f"{counted(len(stored) - len(refused), 'zone')} taken over."
    if old := len(zones) - len(new):
        yield f"{counted(old, 'zone')} left alone: the cluster has the same contents or later ones."
    yield from (f"Not taken over: {why}" for why in refused)
    if missing := [zone.domain for zone in new if not zone.text]:
        yield f"No contents are stored; DirectAdmin has to send them again: {', '.join(missing)}"


def _send(world: World, place: Address, gateway: Gateway, zone: StoredZone) -> str:
    """Send one zone to the node; return the error message, or '' on success."""
    fields = {
        "action": "rawsave", "domain": zone.domain, "hostname": zone.hostname,
        "username": zone.username,
    }  # fmt: skip
    credentials = base64.b64encode(f"{gateway.username}:{gateway.password}".encode()).decode()
    headers = {"Authorization": f"Basic {credentials}", "Content-Type": "text/plain"}
    url = f"{_node_url(place)}/{DNS_ADMIN}?{urlencode(fields)}"
    try:
        # The address belongs to this machine, so nobody can intercept the connection.
        response = fetch(
            url, headers, zone.text.encode(errors="surrogateescape"), timeout_s=ANSWER_S,
            size_octets_max=REPLY_OCTETS_MAX, verifies_certificate=False, world=world,
        )  # fmt: skip
    except FetchError as error:
        return f"{zone.domain}: {error}"
    reply = parse_qs(response.body.decode())
    return "" if reply.get("error") == ["0"] else f"{zone.domain}: {_text(reply)}"


def _text(reply: Mapping[str, list[str]]) -> str:
    return " ".join(reply.get("text", ["it was refused"]))


def _node_url(place: Address) -> str:
    """Return the URL of the node that listens at *place* on this machine."""
    if place.is_wildcard:
        place = Address("::1" if place.is_ipv6 else "127.0.0.1", place.port)
    scheme = "http" if place.is_loopback else "https"
    return f"{scheme}://{str(place).replace('%', '%25')}"
