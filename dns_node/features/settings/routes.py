"""Actions on the resolver's routes (conditional forwarding), for all clients or for one view."""

import dataclasses
from collections.abc import Sequence
from functools import lru_cache
from typing import Any, Final, Literal

from msgspec import UNSET, Struct, UnsetType

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.recursion import RouteSection
from dns_node.config.route_names import ROUTES, SHORT_NAMES, is_set_name
from dns_node.config.stored_views import inherited_value
from dns_node.config.typed_values import ParseContext, Shape
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.settings.actions import change_list, value_in_force
from dns_node.features.settings.domain_sets import (
    SetEdit,
    count_domains,
    count_routes,
    edit_set,
    list_set,
    parse_domain,
)
from dns_node.features.settings.list_edits import Edited, EditView, edit_view, find_view
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer
from dns_node.store.domain_sets import find_set
from dns_node.store.rows import StoreSnapshot

SUFFIX: Final[Shape] = next(
    each.metadata["shape"] for each in dataclasses.fields(RouteSection) if each.name == "suffix"
)


class Route(Struct):
    """A route as it was written. Without a *view*, it belongs to `recursion.routes`. The route of
    a set has the number of its *domains*."""

    suffix: str
    servers: list[str] = []
    kind: str = "forward"
    tls: bool = False
    view: str | None = None
    validation: bool | UnsetType = UNSET
    domains: int | UnsetType = UNSET
    aliases: bool | UnsetType = UNSET


class Routes(Struct, omit_defaults=True):
    """A list of routes, and the number of domains in each of the *unused_sets*."""

    routes: list[Route]
    unused_sets: dict[str, int] = {}


class RouteQuery(Struct, frozen=True):
    """Selects routes by their *view* and their *suffix*."""

    view: str = ""
    suffix: str = ""


class RouteEdit(Struct, frozen=True):
    """A change of one route; *values* has its new JSON values by key."""

    operation: Literal["add", "set", "remove"]
    values: dict[str, object] = {}


def find_routes(api: NodeApi, snapshot: StoreSnapshot, view_name: str) -> list[Route]:
    """Return the routes that apply in the view *view_name* on this node, or for '', all routes.
    Raises InputError for an unknown view."""
    general = [Route(**each) for each in value_in_force(api, snapshot, ROUTES)]
    views = value_in_force(api, snapshot, VIEWS)
    if view_name:
        inherited = inherited_value(views, view_name.lower(), "routes")
        views = [{"routes": inherited} | views[find_view(views, view_name)]]
        general = general if views[0].get("routes") is None else []
    own = (Route(**each, view=view["name"]) for view in views for each in view.get("routes") or ())
    return [*general, *own]


@action(right=Need("read"))
async def show_routes(call: Call[RouteQuery, object]) -> Routes:
    """List the routes, or those for one suffix."""
    return await call.api.store.plan(call.actor.name, lambda snapshot: _list(call, snapshot))


def _list(call: Call[RouteQuery, object], snapshot: StoreSnapshot) -> Routes:
    found, counts = find_routes(call.api, snapshot, call.query.view), count_domains(snapshot)
    for each in found:
        if _is_set(each.suffix):
            each.domains = counts[each.suffix.lower()]
    known = [each.suffix for each in found]
    if suffix := call.query.suffix:
        wanted = {_parse(suffix), _parse(_set_of(snapshot, suffix) or suffix)}
        if not (found := [each for each in found if _parse(each.suffix) in wanted]):
            raise _missing(call.query, known)
    unused = () if suffix or call.query.view else counts.keys() - set(map(str.lower, known))
    return Routes(found, {name: counts[name] for name in sorted(unused)})


@action(right=Need("settings"))
async def change_route(call: Call[RouteQuery, RouteEdit]) -> Answer:
    """Add, change or remove a route."""
    if call.query.view:
        return await change_list(call, VIEWS, lambda draft: _edit_in_view(call, draft))
    return await change_list(call, ROUTES, lambda draft: _edit_general(call, draft))


def _edit_general(call: Call[RouteQuery, RouteEdit], draft: SettingsDraft) -> Edited:
    draft.require_stored(ROUTES)
    views = value_in_force(call.api, draft.snapshot, VIEWS)
    names = ", ".join(each["name"] for each in views if each.get("routes") is not None)
    notes = (
        [
            Message.note(
                "views_have_routes",
                "this does not apply in views with their own routes: {views}",
                views=names,
            )
        ]
        if names
        else []
    )
    return _edit_with_sets(call, draft, draft[ROUTES]), notes


def _edit_in_view(call: Call[RouteQuery, RouteEdit], draft: SettingsDraft) -> Edited:
    draft.require_stored(VIEWS)
    views, name, notes = draft[VIEWS], call.query.view, []
    routes = views[find_view(views, name)].get("routes")
    if routes is None:
        routes = inherited_value(views, name.lower(), "routes")
        routes = value_in_force(call.api, draft.snapshot, ROUTES) if routes is None else routes
        notes.append(
            Message.note(
                "view_has_routes",
                "the view {view:word} has its own routes now, starting from a copy of those that "
                "it has followed",
                Hint(f"; to follow those again, write VIEW set {name} routes default"),
                view=name,
            )
        )
    edit = EditView(name, "routes", _edit_with_sets(call, draft, routes))
    return edit_view(views, edit, {})[0], notes


def _edit_with_sets(
    call: Call[RouteQuery, RouteEdit], draft: SettingsDraft, routes: list[dict[str, Any]]
) -> list[Any]:
    """Return *routes* after the edit. A domain in a set is edited as if it had its own route. A
    set is deleted with its last route."""
    suffix, edit, snapshot = call.query.suffix.lower(), call.body, draft.snapshot
    by_key = {_parse(each["suffix"]): each for each in routes}
    is_listed = _parse(suffix) in by_key
    if _is_set(suffix) and edit.operation == "remove" and not call.query.view:
        if count_routes(call.api, snapshot, suffix) == int(is_listed):
            edit_set(draft, suffix, SetEdit(remove=list_set(snapshot, suffix)))
        if draft.rows and not is_listed:
            return routes
    elif not is_listed and (name := _set_of(snapshot, suffix)) and _parse(name) in by_key:
        routes = [*routes, by_key[_parse(name)] | {"suffix": suffix}]
        if not call.query.view and count_routes(call.api, snapshot, name) == 1:
            edit_set(draft, name, SetEdit(remove=[suffix]))
        elif edit.operation == "remove" or "suffix" in edit.values:
            what = f"{suffix} is in a domain set, which all views share."
            hint = Message.private(f"To remove it for all: ROUTE exclude {name} {suffix}")
            raise ActionError.of(Code.CONFLICT, what, hint)
    return _edited(routes, call.query, edit)


def _is_set(suffix: str) -> bool:
    return is_set_name(suffix.lower()) and suffix.lower() != SHORT_NAMES


def _set_of(snapshot: StoreSnapshot, suffix: str) -> str | None:
    domain = parse_domain(suffix)
    return domain and find_set(snapshot.setting, domain)


def _edited(routes: Sequence[dict[str, Any]], wanted: RouteQuery, edit: RouteEdit) -> list[Any]:
    if edit.operation == "add":
        _require_unused(routes, wanted.suffix)
        return [*routes, {"suffix": wanted.suffix, **edit.values}]
    others = [each for each in routes if not _is_same(each["suffix"], wanted.suffix)]
    if len(others) == len(routes):
        raise _missing(wanted, [each["suffix"] for each in routes])
    if edit.operation == "remove":
        return others
    _require_unused(others, str(edit.values.get("suffix", wanted.suffix)))
    return [
        each | edit.values if _is_same(each["suffix"], wanted.suffix) else each for each in routes
    ]


def _require_unused(routes: Sequence[dict[str, Any]], suffix: str) -> None:
    if any(_is_same(each["suffix"], suffix) for each in routes):
        what = f"There is a route for {suffix} already."
        raise ActionError.of(
            Code.ALREADY_EXISTS, what, Hint("ROUTE set changes its servers.", page="Edit that one.")
        )


def _is_same(one: str, other: str) -> bool:
    return _parse(one) == _parse(other)


@lru_cache(maxsize=1 << 15)
def _parse(suffix: str) -> object:
    return SUFFIX.read(suffix.lower(), "", ParseContext("/"))


def _missing(wanted: RouteQuery, known: Sequence[str]) -> ActionError:
    near = did_you_mean(wanted.suffix, known)
    what = f"There is no route for {wanted.suffix}"
    if wanted.view:
        return ActionError.of(
            Code.NOT_FOUND, f"{what} in the view {wanted.view}.", Message.private(near)
        )
    hint = near or Hint("ROUTE list shows them; the route of a view needs view=NAME.")
    return ActionError.of(Code.NOT_FOUND, f"{what}.", Message.private(hint))
