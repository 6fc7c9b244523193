"""Initial contents of new zones: configured templates, and default SOA and NS for zone files."""

from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from dns_node.config.schema import AutoZones, Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.record_template import ZoneTemplate, fill_template
from dns_node.service.requests.compose import zone_template
from dns_node.service.requests.host import Host
from dns_node.service.requests.name_servers import choose_for_file, must_choose
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import end_of_name, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS, SOA
from dns_node.wire.soa import with_serial

SETTING: Final = "zone_templates"
DEFAULT: Final = "default"
"""The template for zones that are created without a file or another template."""
_EXAMPLE = parse_name("example.com.")


def compose_zone_file(
    apex: WireName,
    lines: Sequence[str],
    settings: Settings,
    auto_zones: AutoZones,
    where: str = SETTING,
    serial: int = 1,
) -> str:
    """Return the zone file for a new zone at *apex*, built from a template's *lines*. Missing SOA
    and NS records come from *auto_zones*. Raises InputError with all problems, located at
    *where*."""
    start = zone_template(apex, auto_zones)
    start = replace(start, soa=with_serial(start.soa, serial))
    nodes = fill_template(lines, start, settings.default_ttl_s, where)
    found = [
        line
        for owner, node in nodes.items()
        for rrset in node.values()
        for line in rrset_lines(owner, rrset)
    ]
    return "\n".join([*found, ""])


def find_own_servers(
    apex: WireName, lines: Sequence[str], settings: Settings
) -> tuple[WireName, ...]:
    """Return the name servers that a template's *lines* give the zone at *apex*.  Raises InputError
    as `compose_zone_file` does."""
    start = zone_template(apex, settings.auto_zones)
    found = fill_template(lines, start, settings.default_ttl_s, SETTING)[apex][NS]
    return () if found is start.ns else found.rdatas


def file_template(
    snapshot: StoreSnapshot, apex: WireName, settings: Settings, host: Host
) -> ZoneTemplate:
    """Return the SOA and NS records for a zone file at *apex* that lacks them. Unless name servers
    are configured, an existing zone keeps its current ones, so that reloading the file does not
    change them."""
    if not must_choose(snapshot, settings):
        return zone_template(apex, settings.auto_zones)
    made = zone_template(apex, choose_for_file(snapshot, settings, host))
    header = snapshot.zone(apex)
    node = snapshot.node(header.zone_id, apex) if header else None
    if node is None or NS not in node:
        return made
    (old,), (new,) = node[SOA].rdatas, made.soa.rdatas
    soa = old[: end_of_name(old, 0)] + new[end_of_name(new, 0) :]
    return ZoneTemplate(
        apex, replace(made.soa, rdatas=(soa,)), replace(made.ns, rdatas=node[NS].rdatas)
    )


def find_bad_templates(settings: Settings) -> list[Problem]:
    """Return the problems of all invalid zone templates in *settings*."""
    problems: list[Problem] = []
    for name, lines in settings.zone_templates.items():
        try:
            compose_zone_file(_EXAMPLE, lines, settings, settings.auto_zones, f"{SETTING}.{name}")
        except InputError as error:
            problems += error.problems
    return problems
