"""Checks whether the Internet can reach a zone: its delegation, its name servers, their serials."""

from collections.abc import Iterator

from dns_node.dns.zone.owner import is_secondary, primary_serial
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.dnssec.signing_state import describe_signing
from dns_node.features.zone_checks.chain_of_trust import check_ds, usable_ds
from dns_node.features.zone_checks.contents import recent_serials
from dns_node.features.zone_checks.findings import (
    Finding,
    FindingKind,
    UncheckedError,
    finding,
    host_text,
    hosts_text,
)
from dns_node.features.zone_checks.internet import Internet
from dns_node.features.zone_checks.lookups import Lookups
from dns_node.features.zone_checks.name_servers import NameServers, Probe
from dns_node.features.zone_checks.parent_zone import Delegation, find_delegation
from dns_node.service.node import NodeApi
from dns_node.wire.names import is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS
from dns_node.wire.soa import is_later


async def check_reachability(
    apex: WireName, api: NodeApi, lookups: Lookups, internet: Internet, account: str
) -> list[Finding]:
    """Return the findings about the delegation and the name servers of the zone at *apex*.
    *account* is charged for slow reads. Raises InputError if the zone is deleted meanwhile."""
    findings, subject = [], f"The delegation of {host_text(apex)}"
    try:
        delegation = await find_delegation(apex, lookups, internet)
    except UncheckedError as error:
        findings.append(error.as_finding(FindingKind.PARENT_UNCHECKED, "delegation", apex, subject))
        delegation = None
    node = lookups.node_at(apex, apex)
    ours = frozenset(node[NS].rdatas if NS in node else ())
    known = delegation or Delegation(apex)
    lookups.allow(known.servers or ())
    servers = NameServers(apex, usable_ds(known.ds), lookups, internet)
    await servers.ask_all(ours, known)
    await _check_serials(apex, [each for each in servers.probes if each.name in ours], api, account)
    _check_access(servers.probes, api, internet)
    of_servers = servers.findings + [each for probe in servers.probes for each in probe.findings]
    if delegation is not None:
        findings += _compare_servers(apex, ours, delegation)
        findings += _compare_glue(apex, delegation, servers.addresses)
    if delegation is not None and delegation.servers != frozenset():
        with api.store.snapshot() as snapshot:
            now_s = api.store.now_ms() // 1000
            signing = describe_signing(snapshot, apex, api.store.keys(), now_s)
        delegated = (each for each in servers.probes if delegation.leads_to(each.name))
        answering = [each for each in delegated if each.serial is not None]
        is_valid = bool(answering) and all(each.is_valid for each in answering)
        findings += check_ds(apex, node, signing, delegation, is_valid)
    if any(each.kind is FindingKind.DS_MISMATCH for each in findings):  # It is the cause of these.
        of_servers = [each for each in of_servers if each.kind is not FindingKind.SERVER_BOGUS]
    if len(ours) == 1:
        text = f"{host_text(apex)} has only one name server."
        hint = "Add an NS record for a second server; most registries require two."
        findings.append(finding(FindingKind.ONE_NAME_SERVER, "delegation", apex, text, hint))
    return findings + of_servers


def _compare_servers(
    apex: WireName, ours: frozenset[WireName], delegation: Delegation
) -> Iterator[Finding]:
    zone, parent, theirs = host_text(apex), host_text(delegation.parent), delegation.servers
    place = delegation.place
    if theirs is None:
        reason = f"the servers of {parent} also serve {zone}, so they don't show the delegation"
        error = UncheckedError(reason, f"Compare the NS records with those {place}.")
        what = f"The delegation of {zone}"
        yield error.as_finding(FindingKind.DELEGATION_HIDDEN, "delegation", apex, what)
    elif not theirs:
        text = f"{zone} is not delegated: {parent} has no NS records for it."
        hint = f"Enter the name servers {hosts_text(ours)} {place}."
        yield finding(FindingKind.NOT_DELEGATED, "delegation", apex, text, hint)
    elif theirs.isdisjoint(ours):
        text = f"{zone} is delegated to {hosts_text(theirs)}, not to the servers in its NS records."
        hint = f"Enter {hosts_text(ours)} {place}, or correct the zone's NS records."
        yield finding(FindingKind.DELEGATED_ELSEWHERE, "delegation", apex, text, hint)
    else:
        for name in sorted(theirs - ours):
            text = f"{parent} lists the name server {host_text(name)}, but {zone} does not."
            hint = f"Remove it {place}, or add an NS record for it to the zone."
            yield finding(FindingKind.NS_ONLY_IN_PARENT, "delegation", name, text, hint)
        for name in sorted(ours - theirs):
            text = f"{zone} lists the name server {host_text(name)}, but {parent} does not."
            hint = f"Add it {place}, or remove its NS record from the zone."
            yield finding(FindingKind.NS_ONLY_IN_ZONE, "delegation", name, text, hint)


def _compare_glue(
    apex: WireName, delegation: Delegation, addresses: dict[WireName, list[str]]
) -> Iterator[Finding]:
    parent = host_text(delegation.parent)
    for name in sorted(delegation.servers or ()):
        glue, real = delegation.glue.get(name, set()), set(addresses.get(name, ()))
        if not real:
            continue  # The name server has a finding of its own.
        server, wanted = host_text(name), ", ".join(sorted(real))
        hint = f"Set its addresses to {wanted} {delegation.place}."
        # Glue is required only for a name server within the zone (RFC 9471).
        is_required = is_subdomain(name, apex)
        if is_required and not glue:
            text = f"{parent} has no address (glue) for the name server {server}."
            yield finding(FindingKind.GLUE_MISSING, "delegation", name, text, hint)
        elif glue - real or (is_required and real - glue):
            text = f"{parent} has the glue {', '.join(sorted(glue))} for {server}, not {wanted}."
            yield finding(FindingKind.GLUE_DIFFERS, "delegation", name, text, hint)


async def _check_serials(apex: WireName, probes: list[Probe], api: NodeApi, account: str) -> None:
    """Add findings to those *probes* whose serial is not the zone's."""
    store, now_ms = api.store, api.store.now_ms()
    await store.catch_up()  # A server may have a change that was made while it was being asked.
    with store.snapshot() as snapshot:
        header = snapshot.zone(apex)
    if header is None:
        return
    current = (None, header.serial, primary_serial(header))
    if differing := [each for each in probes if each.serial not in current]:
        recent = await store.plan(account, lambda each: recent_serials(each, apex, now_ms))
        for probe in differing:
            _describe_serial(probe, header, recent)


def _describe_serial(probe: Probe, header: ZoneHeader, recent: set[int]) -> None:
    assert probe.serial is not None
    has = f"has the serial {probe.serial}, and this cluster has {header.serial}"
    if probe.serial in recent:
        hint = "The zone was changed within its refresh interval. NOTIFY makes transfers prompt."
        probe.add(FindingKind.SERIAL_IN_TRANSIT, has, hint)
    elif not is_later(probe.serial, header.serial):
        hint = "Find out in its log why it does not transfer the zone."
        probe.add(FindingKind.SERIAL_BEHIND, has, hint)
    elif is_secondary(header):
        hint = "This secondary zone follows at its next transfer; an alarm tells if that fails."
        probe.add(FindingKind.SERIAL_IN_TRANSIT, has, hint)
    else:
        hint = "It takes no changes from here. Raise the zone's serial above it, or reset its copy."
        probe.add(FindingKind.SERIAL_AHEAD, has, hint)


def _check_access(probes: list[Probe], api: NodeApi, internet: Internet) -> None:
    """Add a finding if this node is a name server that answers itself, but not everybody."""
    if {"any", "0.0.0.0/0", "::/0"}.isdisjoint(api.settings.access.query):
        for probe in probes:
            if probe.serial is not None and internet.is_own(probe.address):
                predicate = "is this node, which answers only the clients in access.query"
                probe.add(FindingKind.SERVER_RESTRICTED, predicate, 'Set access.query to "any".')
