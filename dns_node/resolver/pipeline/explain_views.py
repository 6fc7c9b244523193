"""The part of the WHY output that explains the client's view, private zones and pools."""

from collections.abc import Iterator
from dataclasses import replace
from ipaddress import ip_address, ip_network

import msgspec

from dns_node.config.devices_section import Sender, parse_reference
from dns_node.diagnostics.messages import Message
from dns_node.dns.answer.access import ANYONE, NOBODY
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.closest_zone import closest_zone, is_public_copy
from dns_node.dns.answer.internal_zones import is_internal
from dns_node.dns.answer.neighbours import NO_NEIGHBOURS
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.dns.answer.views import Views
from dns_node.dns.zone.differences import hidden_types, own_records
from dns_node.dns.zone.pool_choices import POOL, POOLS, Choice, parse_choices, parse_members
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.resolver.trace import trace_line
from dns_node.wire.names import ancestors
from dns_node.wire.netblock import address_octets
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, ANY, CNAME, NS, A

_LOCAL = "127.0.0.1"


class SimulatedClient(msgspec.Struct, frozen=True):
    """The *client* that WHY simulates, the *reason* why it is in its view (or in none), and the
    *settings* used to answer it. *sender* selects the rules of its device."""

    client: Client
    reason: str
    settings: AnswerSettings
    sender: Sender = Sender("")


def simulate_client_at(settings: AnswerSettings, address: str) -> SimulatedClient:
    """Return a simulated client with the source *address*."""
    return _simulate(settings, Sender(address, settings.neighbours.mac_of(address)))


def _simulate(settings: AnswerSettings, sender: Sender) -> SimulatedClient:
    address, mac, _ = sender
    found = settings.views.rules_of(sender)
    if mac != settings.neighbours.mac_of(address):  # Another host may have the address for now.
        settings = msgspec.structs.replace(settings, neighbours=NO_NEIGHBOURS)
    if settings.neighbours.mac_of(address) in settings.views.by_identifier:
        listed = f"the device {found.device}" if found.device else "that"
        reason = f"{address} has the MAC address {mac}, and the view lists {listed}"
    else:
        reason = _reason(settings.views, found.view_name, address)
    client = Client(address, 53, view_name=found.view_name, mac=mac, device=found.device)
    return SimulatedClient(client, reason, settings, client.sender)


def simulate_device(settings: AnswerSettings, reference: str) -> SimulatedClient | None:
    """Return a simulated client for the device with the name or the identifier *reference*; None if
    no setting lists it."""
    views = settings.views
    sender = views.senders_of(parse_reference(reference).lower(), settings.neighbours.macs)[0]
    found = views.rules_of(sender)
    is_listed = any(each in views.by_identifier for each in sender)
    if not (found.device or found.own or is_listed):
        return None
    if sender.address:
        return _simulate(settings, sender)
    asking, name = simulate_client_in(settings, found.view_name), found.device
    reason = f"it lists the device {name or reference}"
    if not is_listed:
        reason = (
            f"no view lists the device {name or reference}; its address may still put it into one"
        )
    return SimulatedClient(
        msgspec.structs.replace(asking.client, device=name), reason, asking.settings, sender
    )


def simulate_client_in(settings: AnswerSettings, view_name: str) -> SimulatedClient:
    """Return a simulated client in the view *view_name* ('' for no view).

    The client's address is not checked against the `access` lists. It is denied recursion only if
    the settings allow recursion to nobody.
    """
    alone = [
        replace(each, networks=(_LOCAL,) * (each.name == view_name), countries=(), continents=())
        for each in settings.views.sections
    ]
    recursion = ANYONE if settings.recursion.texts or not alone else NOBODY
    made = msgspec.structs.replace(settings, views=Views(alone), query=ANYONE, recursion=recursion)
    reason = "you named it" if view_name else "give client=ADDRESS or view=NAME to ask as another"
    return SimulatedClient(Client(_LOCAL, 53, view_name=view_name), reason, made)


def _reason(views: Views, view_name: str, address: str) -> str:
    section = views.section(view_name)
    if section is None:
        return f"no view has {address}"
    if address in views.by_identifier:
        device = views.devices.find(Sender(address))
        return f"it lists the device {device.name if device else address}"
    parsed = ip_address(address)
    for text in section.networks:
        if text == "any" or parsed in ip_network(text, strict=False):
            return f"{address} is in its network {text}"
    place = views.find_place(address_octets(address))
    if place.country in section.countries:
        return f"{address} is in its country {place.country}"
    return f"{address} is on its continent {place.continent}"


def client_lines(asking: SimulatedClient) -> Iterator[Message]:
    """Yield lines that name the client's view, if there are views, and report if `access.query`
    denies the client."""
    client, settings = asking.client, asking.settings
    if settings.views:
        where = f"the view {client.view_name}" if client.view_name else "no view"
        # The reason quotes networks and devices from the settings.
        short = "the client is in {where:public}"
        yield trace_line(short + ": {why}", where, asking.reason, fallback=short)
        if (section := settings.views.section(client.view_name)) and section.within:
            yield trace_line("it inherits records and rules from {view:word}", section.within)
    if not settings.query.lists(client.address):
        yield trace_line("{address:word} is not in access.query", client.address)


def refusal_lines(asking: SimulatedClient) -> Iterator[Message]:
    """Yield the reason why the client is denied recursion, if it is."""
    client, settings = asking.client, asking.settings
    if settings.may_recurse(client):
        return
    if client.view_name in settings.views.recursion:
        yield trace_line(
            "names are not resolved for the view {view:word}: its recursion is false",
            client.view_name,
        )
    else:
        yield trace_line("names are not resolved for this client: it is not in access.recursion")


def zone_lines(
    snapshot: ZoneSnapshot, asking: SimulatedClient, name: WireName
) -> Iterator[Message]:
    """Yield lines that say which of our zones contains *name* for this client, and which private
    zones are hidden from it."""
    client, settings = asking.client, asking.settings
    views = settings.views
    seen = views.zones_for(snapshot, client.view_name)
    zone = closest_zone(seen, name)
    for apex in ancestors(name):
        if (header := seen.zone(apex)) and header.is_suspended:
            yield trace_line("zone {name:found} is suspended", apex)
        if apex in views.private and snapshot.zone(apex) is not None:
            owners = views.views_listing(apex)
            is_hidden = not views.is_visible(apex, client.view_name)
            effect = "; it does not exist for this client" * is_hidden
            yield trace_line(
                "zone {name:found} is private to {views:public}{effect:public}",
                apex,
                ", ".join(owners) or "no view",
                effect,
            )
        if zone is not None and apex == zone[0]:
            break
    if zone is None:
        yield trace_line("no zone of this cluster contains it")
        return
    if not (settings.may_recurse(client) and is_public_copy(seen, zone)):
        yield trace_line("zone {name:found} of this cluster contains it", zone[0])
    if is_internal(*zone, settings.internal):
        yield trace_line(
            "it is a catalog or a policy zone: only clients that may transfer it get answers"
        )


def record_lines(
    snapshot: ZoneSnapshot, asking: SimulatedClient, name: WireName, qtype: int
) -> Iterator[Message]:
    """Yield lines that say how the client's view or a pool affects the records of *name*."""
    view_name = asking.client.view_name
    seen = asking.settings.views.zones_for(snapshot, view_name)
    zone = closest_zone(seen, name)
    header = None if zone is None else snapshot.zone(zone[0])
    if zone is None or header is None or not header.overlays:
        return
    overlay = header.overlay(view_name)
    for owner in _sources(seen, zone, name):
        own = (overlay and snapshot.node(overlay.zone_id, owner)) or {}
        types = (NS,) if owner != name and owner[:2] != b"\1*" else (qtype, CNAME, NS)
        hidden = hidden_types(own)
        records = [rrtype for rrtype in own_records(own) if rrtype in types or qtype == ANY]
        for rrtype in records:
            yield trace_line(
                "the view {view:word} has {type:word} records of its own at {name:found}",
                view_name,
                type_text(rrtype),
                owner,
            )
        if ANY in hidden and qtype in types:
            yield trace_line(
                "the view {view:word} hides the base zone's records at {name:found}",
                view_name,
                owner,
            )
        for rrtype in sorted(hidden.intersection(types) - {ANY}):
            yield trace_line(
                "the view {view:word} hides the {type:word} records at {name:found}",
                view_name,
                type_text(rrtype),
                owner,
            )
        if qtype in (A, AAAA) and qtype in types and not (records or hidden & {qtype, ANY}):
            yield from _pool_lines(snapshot, header, asking, owner, qtype)


def _sources(
    seen: ZoneSnapshot, zone: tuple[WireName, ZoneHeader], name: WireName
) -> Iterator[WireName]:
    """Yield the owner names that can affect the answer for *name*: the name itself, the wildcards
    that could match it, and its ancestors, which may be delegations."""
    apex, header = zone
    yield name
    is_found = seen.node(header.zone_id, name) is not None
    for above in list(ancestors(name))[1:]:
        if len(above) < len(apex):
            return
        if not is_found:
            yield (wildcard := b"\1*" + above)
            is_found = any(seen.node(header.zone_id, each) for each in (wildcard, above))
        if above != apex:
            yield above


def _pool_lines(
    snapshot: ZoneSnapshot, header: ZoneHeader, asking: SimulatedClient, owner: WireName, qtype: int
) -> Iterator[Message]:
    overlay = header.overlay(POOLS)
    pool = None if overlay is None else snapshot.node(overlay.zone_id, owner)
    if overlay is None or not pool or POOL not in pool:
        return
    rrset = (snapshot.node(header.zone_id, owner) or {}).get(qtype)
    members = [
        one for one in parse_members(pool[POOL].rdatas[0]) if (len(one) == 4) == (qtype == A)
    ]
    count = sum(one in rrset.rdatas for one in members) if rrset else 0
    yield trace_line(
        "the pool at {name:found} publishes {count:number} of {all:number} members",
        owner,
        count,
        len(members),
    )
    row = snapshot.node(overlay.published_id, owner) or {}
    if choices := [each for each in parse_choices(row) if each.rrset.rrtype == qtype]:
        yield trace_line("the pool chooses {how:public}", _choice(choices, asking))


def _choice(choices: list[Choice], asking: SimulatedClient) -> str:
    """Describe how `pool_answer` picks among *choices* for this client."""
    client, which = asking.client, "all members"
    if any(each.view and each.view == client.view_name for each in choices):
        which = f"the members for the view {client.view_name}"
    elif any(each.location for each in choices):
        here = asking.settings.views.location_of(client.address)
        which = "all members, as the client's location is unknown"
        if here is not None:
            which = f"the members nearest to the client, at {here[0]:.2f}, {here[1]:.2f}"
    is_drawn = any(each.weight for each in choices)
    return f"one address by weight, for each query, from {which}" if is_drawn else which
