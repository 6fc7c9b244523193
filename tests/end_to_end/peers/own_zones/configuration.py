"""Writes the set-ups of a scene for the node, BIND and Unbound.

The peers need trust anchors and insecure domains for what the node has to find out by itself.
"""

from pathlib import Path

import dns.name
from dns.name import Name
from dns.rdatatype import DS, NS, SOA, A

from tests.end_to_end.peers.own_zones.scene import OFFICE, Route, Scene, Setup
from tests.end_to_end.peers.resolvers import Additions
from tests.resolver.scenario import signed
from tests.resolver.scenario.zones import Zone

PRIMARY_PORT = 550
BIND_OPTIONS = """
# The generated Internet has the empty zones.
empty-zones-enable no;
# With these, BIND's answers would depend on the stray queries.
synth-from-dnssec no; qname-minimization off; servfail-ttl 0;
notify no;
"""


def primary_command(scene: Scene, folder: Path) -> list[str]:
    """Return the command for a primary server that has the copies of *scene*."""
    zones = "\n".join(
        f'zone "{zone.apex}" {{ type primary; file "{_write(zone, folder, "copy")}"; }};'
        for zone in scene.copies
    )
    path = folder / "primary.conf"
    path.write_text(f"""options {{
    directory "{folder}"; pid-file none; session-keyfile none;
    listen-on port {PRIMARY_PORT} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};
    recursion no; dnssec-validation no; notify no; allow-transfer {{ any; }};
}};
controls {{ }};
{zones}
""")
    return ["named", "-g", "-n", "1", "-c", str(path)]


def additions(scene: Scene, folder: Path) -> Additions:
    """Write the own zones into *folder*, and return the configuration of the resolvers."""
    own = [each for each in scene.setups if each.zone]
    routes = [each.route for each in scene.setups if each.route]
    shared_own = [each for each in own if each.is_for_all]
    shared_routes = [each for each in routes if each.is_for_all]
    view = {
        "name": "office",
        "networks": [OFFICE],
        "zones": [str(each.apex) for each in own if not each.is_for_all],
        "routes": _node_routes(routes),
    }
    secondaries = [
        {"zone": str(zone.apex), "primaries": [f"127.0.0.1:{PRIMARY_PORT}"]}
        for zone in scene.copies
    ]
    return Additions(
        {
            "views": [view],
            "recursion": {"routes": _node_routes(shared_routes)},
            "transfers": {"secondaries": secondaries},
        },
        tuple(_write(each.zone, folder, "own") for each in own),
        BIND_OPTIONS,
        (
            f"match-clients {{ {OFFICE}; }};\n" + _bind_view(scene, own, routes),
            _bind_view(scene, shared_own, shared_routes),
        ),
        _unbound(own, routes),
    )


def _write(zone: Zone, folder: Path, role: str) -> Path:
    rrsets = [each for node in zone.nodes.values() for each in node.values()]
    rrsets.sort(key=lambda each: each.rdtype != SOA)
    rrsets += [*zone.denial.rrsets(), *zone.signatures.values()]
    path = folder / f"{role}-{zone.apex}zone"
    path.write_text("".join(f"{each}\n" for each in rrsets))
    return path


def _node_routes(routes: list[Route]) -> list[dict]:
    return [{"suffix": str(r.domain), "kind": r.kind, "servers": [r.address]} for r in routes]


def _trust(own: list[Setup], routes: list[Route]) -> tuple[dict[Name, object], list[Name]]:
    """Return the DS records that a peer needs as trust anchors, and its insecure domains."""
    anchors, insecure = {}, [each.domain for each in routes if each.is_private]
    for zone in (each.zone for each in own):
        if "signed" in zone.options:
            anchors[zone.apex] = signed.ds_records(zone)[0]
            continue
        insecure.append(zone.apex)
        anchors |= {owner: node[DS][0] for owner, node in zone.nodes.items() if DS in node}
    return anchors, insecure


def _bind_view(scene: Scene, own: list[Setup], routes: list[Route]) -> str:
    anchors, insecure = _trust(own, routes)
    lines = []
    for zone in (each.zone for each in own):
        file = f"own-{zone.apex}zone"
        lines.append(f'zone "{zone.apex}" {{ type primary; file "{file}"; forwarders {{ }}; }};')
        cuts = list(filter(zone.is_cut, zone.nodes))
        if zone.apex in insecure:  # An exception would also cover the anchors below it.
            insecure.remove(zone.apex)
        else:  # A stub zone hides the parent's DS records from the validator.
            cuts = [each.domain for each in routes if each.kind == "stub" and each.domain in cuts]
        anchors |= {cut: ds[0] for cut in cuts if (ds := zone.find(cut, DS))}
        insecure += [cut for cut in cuts if cut not in anchors]
    for route in routes:
        stub = f"type static-stub; server-addresses {{ {route.address}; }};"
        how = f"{stub} forwarders {{ }};"
        if route.kind == "forward":
            # A zone that denies the domain would hide a forward zone, but not a stub zone.
            how = stub if route.is_private else "type forward;"
            how += f" forward only; forwarders {{ {route.address}; }};"
        lines.append(f'zone "{route.domain}" {{ {how} }};')
    for zone in scene.copies:
        primaries = f"primaries {{ 127.0.0.1 port {PRIMARY_PORT}; }};"
        lines.append(f'zone "{zone.apex}" {{ type mirror; {primaries} }};')
        if zone.apex != dns.name.root:
            anchors[zone.apex] = scene.internet.backbone.zones[0].find(zone.apex, DS)[0]
    for name, ds in anchors.items():
        fields, _, digest = str(ds).rpartition(" ")
        lines.append(f'trust-anchors {{ "{name}" static-ds {fields} "{digest}"; }};')
    exceptions = "".join(f'"{name}"; ' for name in insecure)
    return "\n".join([*lines, f"validate-except {{ {exceptions}}};"])


def _unbound(own: list[Setup], routes: list[Route]) -> str:
    """Return the configuration for the clients in the view. Unbound's views can't express more.

    Unbound gets no copies: with a tampered one, it refuses the true answers too.
    """
    anchors, insecure = _trust(own, routes)
    lines = ["server:", "unblock-lan-zones: yes", 'local-zone: "home.arpa." nodefault']
    lines += ["aggressive-nsec: no", "harden-below-nxdomain: no", "qname-minimisation: no"]
    lines += [f'trust-anchor: "{name} DS {ds}"' for name, ds in anchors.items()]
    lines += [f'domain-insecure: "{name}"' for name in insecure]
    servers = {}
    for zone in (each.zone for each in own):
        lines.append(f'auth-zone:\nname: "{zone.apex}"\nzonefile: "own-{zone.apex}zone"')
        lines.append("for-downstream: no")
        # Without stub zones, the upstream would win over the zone and its delegations.
        for cut in zone.apex, *filter(zone.is_cut, zone.nodes):
            servers[cut] = "stub", zone.find(zone.find(cut, NS)[0].target, A)[0]
    servers |= {each.domain: (each.kind, each.address) for each in routes}
    for name, (kind, address) in servers.items():
        lines.append(f'{kind}-zone:\nname: "{name}"\n{kind}-addr: {address}')
    return "\n".join(lines)
