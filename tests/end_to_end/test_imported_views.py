"""Differential test with generated views and secondary zones of BIND: after an import, a client
gets the same version of each zone, or the report explains why it gets none.

IMPORT_SEEDS is the number of generated configurations.
"""

import os
import re
import shlex
from contextlib import ExitStack
from itertools import product
from pathlib import Path
from random import Random

import pytest

from dns_node.integrations.importing.rights import SIGNED_REQUESTS
from tests.end_to_end.generated_access import KEYS, NETWORKS, OPEN_ZONE, SOURCES, match_list
from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.test_imported_access import Request, successful_reply
from tests.end_to_end.test_moving_in import SECRET
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("named")]

ZONES = tuple(f"zone{n}.example" for n in range(4))
SECONDARY = ZONES[-1]
OPTIONS = """controls { }; options { directory "FOLDER"; pid-file none; session-keyfile none;
listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; };
recursion no; dnssec-validation no; notify no; allow-transfer { 127.0.0.1; }; };
"""


def primary_zone(folder: Path, zone: str, version: str) -> str:
    """Write a zone file that names its *version*, and return the options that load it."""
    folder.mkdir(exist_ok=True)
    (folder / f"{version}.{zone}").write_text(
        f"$TTL 60\n@ SOA ns.invalid. a.invalid. 1 3600 600 86400 60\n@ NS ns.invalid.\n"
        f"@ TXT <{version}>\n"
    )
    return f'type primary; file "{version}.{zone}";'


def generate(rng: Random, folder: Path, primary_port: int) -> OldServer:
    """Return a BIND with two views for some clients, and a public one that 127.0.0.1 gets."""
    lines = [f'key {key} {{ algorithm hmac-sha256; secret "{SECRET}"; }};' for key in KEYS]
    for view, key in (("first", KEYS[0]), ("second", KEYS[1]), ("public", "")):
        network = rng.choice(NETWORKS[:3])
        clients = rng.choice((
            f"{network};", f"key {key}; {network};", f"key {key}; !key {KEYS[1]}; {network};",
            f"!{{ !{network}; any; }}; key {key};",
            f"!127.0.0.1; !{{ !127/8; any; }}; {match_list(rng)};",
        ) if key else ("any;", "any;", f"!{network}; any;"))  # fmt: skip
        lines.append(f"view {view} {{ match-clients {{ {clients} }};")
        for zone in (zone for zone in ZONES if rng.random() < 0.8):
            if zone == SECONDARY:
                options = f"type secondary; primaries {{ 127.0.0.1 port {primary_port}; }};"
            else:
                updaters = rng.choice((f"{{ key {rng.choice(KEYS)}; }}", match_list(rng)))
                options = f"{primary_zone(folder, zone, view)} allow-update {updaters};"
            if rng.random() < 0.2:
                options += f" allow-query {match_list(rng)};"
            lines.append(f"zone {zone} {{ {options} allow-transfer {match_list(rng)}; }};")
        lines.append(f"zone {OPEN_ZONE} {{ {primary_zone(folder, OPEN_ZONE, 'public')} }}; }};")
    return OldServer(folder, "named.conf", OPTIONS + "\n".join(lines), awaited=OPEN_ZONE)


def outcomes(port: int) -> dict[Request, str]:
    """Return the requests that succeed, each with the version in the reply ('' for updates)."""
    found = {}
    for each in product(ZONES, ("TXT", "AXFR", "www A"), SOURCES, ("", *KEYS)):
        if reply := successful_reply(port, Request(*each)):
            version = re.search(rb"<(first|second|public)>", reply)
            found[Request(*each)] = version[1].decode() if version else ""
    return found


def move(node: Newcomer, old: OldServer) -> str:
    """Import *old*, run the printed command for its secondary zone, and return the report."""
    done = node.bring(str(old.file))
    print(old.file.read_text(), done.stdout)
    assert done.returncode == 0, done.stderr
    for command in re.findall("SETTINGS transfers.secondaries .*", done.stdout):
        node.cluster.done(0, *shlex.split(command))
        eventually(lambda: SECONDARY in node.cluster.done(0, "ZONES").out, 20, "the transfer")
    # Keys and rules take effect together, so the imported ones are in force once a later key is.
    node.cluster.done(0, f"ACCOUNT last tsig hmac-sha256:{SECRET} allow transfer")
    last = Request(OPEN_ZONE, "AXFR", "127.0.0.1", "last")
    eventually(lambda: successful_reply(node.cluster.ports[0], last), 20, "the keys to be known")
    return done.stdout


def is_explained(request: Request, report: str, there: dict[Request, str]) -> bool:
    """Return whether the *report* accounts for the loss of *request*."""
    zone, key = request.zone, request.key
    reasons = [f"{zone}. is private"] if request.action != "TXT" else []
    if key:
        reasons += f"the key {key} selects", "not keys or places"
        if request.action != "TXT":
            reasons.append(f"the key {key} loses")
            if request._replace(key="") in there:
                reasons += SIGNED_REQUESTS, "since it needs no key"
    elif " " in request.action:
        reasons.append("since it needs no key")
    return any(reason in report for reason in reasons)


@pytest.mark.parametrize("seed", range(int(os.environ.get("IMPORT_SEEDS", "1"))))
def test_clients_get_no_other_view_and_losses_are_reported(newcomer, tmp_path, seed):
    zone = f"zone {SECONDARY} {{ {primary_zone(tmp_path / 'primary', SECONDARY, 'public')} }};"
    primary = OldServer(tmp_path / "primary", "named.conf", OPTIONS + zone, awaited=SECONDARY)
    old = generate(Random(seed), tmp_path / "old", primary.port)
    with ExitStack() as stack:
        for server in primary, old:
            server.start()
            stack.callback(server.stop)
        report = move(newcomer, old)
        there, here = outcomes(old.port), outcomes(newcomer.cluster.ports[0])

    def is_known(request: Request, version: str) -> bool:
        """Return whether *request* is a query whose answer the client got without its key."""
        return request.action == "TXT" and there.get(request._replace(key="")) == version

    gained = sorted(each for each in here.items() - there.items() if not is_known(*each))
    lost = [each for each, _ in there.items() - here.items()]
    silent = sorted(each for each in lost if not is_explained(each, report, there))
    assert here.items() & there.items()
    assert not gained and not silent, f"gained: {gained[:6]}\nlost silently: {silent[:6]}"


def test_a_public_zone_below_a_private_one_stays_public(newcomer, tmp_path):
    folder, parent, child = tmp_path / "old", ZONES[0], f"shop.{ZONES[0]}"
    shared = "".join(
        f"zone {zone} {{ {primary_zone(folder, zone, 'public')} }};" for zone in (child, OPEN_ZONE)
    )
    views = (
        f"view first {{ match-clients {{ 127.0.9.0/24; }}; {shared}"
        f"zone {parent} {{ {primary_zone(folder, parent, 'first')} }}; }};"
        f"view public {{ match-clients {{ any; }}; {shared} }};"
    )
    move(newcomer, OldServer(folder, "named.conf", OPTIONS + views, awaited=OPEN_ZONE))

    def is_answered(zone, source):
        return bool(successful_reply(newcomer.cluster.ports[0], Request(zone, "TXT", source, "")))

    assert is_answered(parent, "127.0.9.1") and is_answered(child, "127.0.9.1")
    assert is_answered(child, "127.0.0.1") and not is_answered(parent, "127.0.0.1")
