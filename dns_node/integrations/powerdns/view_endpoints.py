"""The PowerDNS API endpoints for views and their networks.

A variant always belongs to the view with the same name, and to no other.
"""

import ipaddress
import json
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Any, Final

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.note_keys import is_view, variant_text, zone_key
from dns_node.cluster.operations.record_notes import write
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.cluster_settings import VIEWS, parse_setting
from dns_node.config.network_ranges import spans_of
from dns_node.config.shared_settings import find_setting, is_in_file
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.views import Views
from dns_node.dns.zone.node_row import owner_key
from dns_node.features.transfers.processes.current_views import views_in_force
from dns_node.integrations.powerdns import replies
from dns_node.integrations.powerdns.changes import make, make_planned
from dns_node.integrations.powerdns.lookup import (
    AnyQuery,
    check_view,
    find_variant_names,
    find_zone,
    may_see,
    parse_variant,
)
from dns_node.integrations.powerdns.notes import ZoneNote, read_zone_note
from dns_node.interfaces.http.router import HttpReply
from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.errors import ActionError
from dns_node.service.requests.request import Edits
from dns_node.service.requests.resources import Resource
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.service.slices import in_slices
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text

Listed = dict[str, Any]
"""One entry of the setting `views`, as parsed JSON."""

_ANY: Final = ("0.0.0.0/0", "::/0")


# Maps PowerDNS's table of networks onto the `views` setting. In PowerDNS the narrowest network
# wins, whereas here the first matching view wins, so the views are reordered accordingly.
def networks_of(texts: Sequence[str]) -> Iterator[str]:
    """Yield the networks of a view as PowerDNS writes them."""
    for text in texts:
        yield from _ANY if text == "any" else (text,)


def with_network(views: Sequence[Listed], network: str, view_name: str) -> list[Listed]:
    """Return *views* with *network* assigned to the view *view_name* ('': to no view), which is
    created if it is missing. A view that loses its last network is deleted unless it has other
    settings. Raises InputError if no order of the views lets the narrowest network win."""
    found = []
    if view_name and all(each["name"] != view_name for each in views):
        found.append({"name": view_name, "networks": [network], "within": False})
    for each in views:
        networks = list(networks_of(each.get("networks", ())))
        if (network in networks) != (each["name"] == view_name):
            kept = [text for text in networks if text != network]
            each = each | {"networks": kept if network in networks else [*kept, network]}
        if any(value not in (None, []) for key, value in each.items() if key != "name"):
            found.append(each)
    return _in_order(found)


def _in_order(views: list[Listed]) -> list[Listed]:
    """Sort *views* so that narrower networks come before the networks that contain them; otherwise
    keep the order."""
    inner, left, found = _find_inner(views), dict(enumerate(views)), []
    while left:
        number = next((each for each in left if not inner[each] & left.keys()), None)
        if number is None:
            names = ", ".join(left[each]["name"] for each in left)
            hint = "Here the first matching view wins, so split the wider network."
            what = Message.quoting(
                "The views {views} can't be ordered: each contains a network of another.",
                "Some views would each contain a network of another.",
                views=names,
            )
            raise InputError([Problem("", what, hint)])
        found.append(left.pop(number))
    return found


def _find_inner(views: list[Listed]) -> list[set[int]]:
    """For each of *views*, return the indexes of the other views that have a network inside one of
    its networks."""
    spans = sorted(
        (size, first, -end, number)
        for number, each in enumerate(views)
        for text in each.get("networks", ())
        for size, first, end in spans_of(text)
    )
    inner: list[set[int]] = [set() for _ in views]
    around: list[tuple[tuple[int, int], int]] = []
    for size, first, minus_end, number in spans:
        around = [each for each in around if each[0] > (size, first)]
        for _, outer in around:
            inner[outer] |= {number} - {outer}
        around.append(((size, -minus_end), number))
    return inner


def _read_views(call: Call) -> Views:
    call.require(Need("read"))
    with call.api.store.snapshot() as snapshot:
        return views_in_force(snapshot, call.api.settings)


async def list_views(call: Call) -> HttpReply:
    """List the names of the views."""
    return replies.reply({"views": sorted(each.name for each in _read_views(call).sections)})


async def show_view(call: Call) -> HttpReply:
    """List the variants of a view, its private zones, and the zones that were added to it."""
    view_name, found = call.path["view"], {}
    with call.api.store.snapshot() as snapshot:
        views = views_in_force(snapshot, call.api.settings)
        if views.section(view_name) is None:
            raise ActionError.of(Code.NOT_FOUND, "Not Found")
        private = views.private_zones_of(view_name)
        listed = ((apex, header) for apex in private if (header := snapshot.zone(apex)))
        zones = chain(search_view_zones(snapshot), listed)
        async for apex, header in in_slices(zones, call.api.reactor):
            in_view = read_zone_note(snapshot, apex, view_name).in_view
            is_variant = in_view == "variant" or header.overlay(view_name) is not None
            if (is_variant or in_view or apex in private) and may_see(call, apex):
                found[owner_key(apex)] = variant_text(apex, view_name if is_variant else "")
    return replies.reply({"zones": [found[key] for key in sorted(found)]})


async def add_zone(call: Call) -> HttpReply:
    """Record that a zone or variant belongs to a view. This changes no DNS answers: the request
    succeeds only if the view's clients already get that zone or variant."""
    given = call.body.get("name") if isinstance(call.body, dict) else None
    if not isinstance(given, str):
        raise ActionError.of(Code.INVALID, "Key 'name' not present or not a String")
    view_name, (apex, variant) = call.path["view"], parse_variant(given)
    with call.api.store.snapshot() as snapshot:
        check_view(call, snapshot, view_name)
        own = variant_text(apex, view_name)
        if variant not in ("", view_name):
            raise ActionError.of(
                Code.INVALID, f"A variant belongs to the view of its name; use {own}"
            )
        try:
            _, header = find_zone(call, snapshot, given)
        except ActionError as error:
            if error.code is not Code.NOT_FOUND:
                raise
            raise ActionError.of(Code.INVALID, f"Create the zone {given} first") from None
        if variant:
            return replies.NO_CONTENT
        if view_name in find_variant_names(snapshot, apex, header):
            raise ActionError.of(
                Code.INVALID, f"The view has a variant of this zone; delete {own} first"
            )
        if not views_in_force(snapshot, call.api.settings).is_visible(apex, view_name):
            what = f"Only other views may query {name_text(apex)}"
            raise ActionError.of(
                Code.INVALID, f"{what}; list it in this view's `zones` in the setting views"
            )
        operations = tuple(write(snapshot, zone_key(apex, view_name), ZoneNote(in_view="base")))
    if operations:
        await make(call, operations)
    return replies.NO_CONTENT


async def remove_zone(call: Call) -> HttpReply:
    """Undo adding a zone to a view. A variant can't be removed from its view; delete the variant
    instead."""
    view_name = call.path["view"]
    apex, variant = parse_variant(replies.parse_id(call.path["zone"]))
    with call.api.store.snapshot() as snapshot:
        if snapshot.zone(apex) is None or variant not in ("", view_name) or not is_view(view_name):
            return replies.NO_CONTENT
        _, header = find_zone(call, snapshot, name_text(apex))
        if view_name in find_variant_names(snapshot, apex, header):
            what = "A variant is served for as long as it exists"
            raise ActionError.of(
                Code.INVALID, f"{what}; delete the zone {variant_text(apex, view_name)}"
            )
        views = views_in_force(snapshot, call.api.settings)
        if apex in views.private_zones_of(view_name):
            what = f"{name_text(apex)} is private to this view"
            raise ActionError.of(
                Code.INVALID, f"{what}; change the view's `zones` in the setting views"
            )
        operations = tuple(write(snapshot, zone_key(apex, view_name), ZoneNote()))
    if operations:
        await make(call, operations)
    return replies.NO_CONTENT


def _find_networks(call: Call) -> list[dict[str, str]]:
    return [
        {"network": text, "view": each.name}
        for each in _read_views(call).sections
        for text in networks_of(each.networks)
    ]


def _network_in(call: Call) -> str:
    """Return the network in the request path. Host bits are ignored, as in PowerDNS."""
    text = f"{call.path['address']}/{call.path['prefix']}"
    try:
        return str(ipaddress.ip_network(text, strict=False))
    except ValueError:
        raise ActionError.of(
            Code.INVALID, f"Unable to convert '{text[:100]}' to a netmask"
        ) from None


async def list_networks(call: Call) -> HttpReply:
    """List the networks of all views."""
    return replies.reply({"networks": _find_networks(call)})


async def show_network(call: Call) -> HttpReply:
    """Return the view that lists exactly this network."""
    network = _network_in(call)
    for found in _find_networks(call):
        if found["network"] == network:
            return replies.reply(found)
    raise ActionError.of(Code.NOT_FOUND, "Not Found")


async def put_network(call: Call) -> HttpReply:
    """Assign a network to a view; an empty view name removes the assignment."""
    call.require(Need("settings"))
    network = _network_in(call)
    view_name = call.body.get("view") if isinstance(call.body, dict) else None
    if not isinstance(view_name, str):
        raise ActionError.of(Code.INVALID, "Key 'view' not present or not a String")
    if is_in_file(call.api.settings, VIEWS):
        raise ActionError.of(
            Code.INVALID, "The views are in the configuration file; change them there"
        )

    def plan(snapshot: LmdbReader) -> Edits:
        stored = snapshot.setting(VIEWS)
        views = with_network(json.loads(stored or "[]"), network, view_name)
        value = parse_setting(find_setting(VIEWS), json.dumps(views))
        return Edits((PutSetting(VIEWS, value),), (SettingIs(VIEWS, stored),))

    await make_planned(call, Resource.setting(VIEWS), plan)
    return replies.NO_CONTENT


_ALL_VIEWS: Final = "/api/v1/servers/localhost/views"
_NETWORKS: Final = "/api/v1/servers/localhost/networks"
_NETWORK: Final = f"{_NETWORKS}/{{address}}/{{prefix}}"
ENDPOINTS: Final = (
    Endpoint("GET", _ALL_VIEWS, list_views, None, AnyQuery),
    Endpoint("GET", f"{_ALL_VIEWS}/{{view}}", show_view, None, AnyQuery, is_search=True),
    Endpoint("POST", f"{_ALL_VIEWS}/{{view}}", add_zone, None, AnyQuery, Any),
    Endpoint("DELETE", f"{_ALL_VIEWS}/{{view}}/{{zone}}", remove_zone, None, AnyQuery),
    Endpoint("GET", _NETWORKS, list_networks, None, AnyQuery),
    Endpoint("GET", _NETWORK, show_network, None, AnyQuery),
    Endpoint("PUT", _NETWORK, put_network, None, AnyQuery, Any),
)
