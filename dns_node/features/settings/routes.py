"""Actions on the resolver's routes (conditional forwarding), for all clients or for one view."""

import dataclasses
from collections.abc import Sequence
from typing import Any, Final, Literal

from msgspec import Struct

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.recursion import RouteSection
from dns_node.config.typed_values import ParseContext, Shape
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.settings.actions import change_list, value_in_force
from dns_node.features.settings.list_edits import Edited, EditView, edit_view, find_view
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.changes.answer import Answer
from dns_node.service.node import NodeApi
from dns_node.store.rows import StoreSnapshot

ROUTES: Final = "recursion.routes"
SUFFIX: Final[Shape] = next(
    each.metadata["shape"] for each in dataclasses.fields(RouteSection) if each.name == "suffix"
)


class Route(Struct):
    """A route as it was written. Without a *view*, it belongs to `recursion.routes`."""

    suffix: str
    servers: list[str]
    kind: str = "forward"
    tls: bool = False
    view: str | None = None


class Routes(Struct):
    """A list of routes."""

    routes: list[Route]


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
        views = [views[find_view(views, view_name)]]
        general = general if views[0].get("routes") is None else []
    own = (Route(**each, view=view["name"]) for view in views for each in view.get("routes") or ())
    return [*general, *own]


@action(right=Need("read"))
async def show_routes(call: Call[RouteQuery, object]) -> Routes:
    """List the routes, or those for one suffix."""
    with call.api.store.snapshot() as snapshot:
        found = find_routes(call.api, snapshot, call.query.view)
    if suffix := call.query.suffix:
        known = [each.suffix for each in found]
        found = [each for each in found if _is_same(each.suffix, suffix)]
        if not found:
            raise _missing(call.query, known)
    return Routes(found)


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
    return _edited(draft[ROUTES], call.query, call.body), notes


def _edit_in_view(call: Call[RouteQuery, RouteEdit], draft: SettingsDraft) -> Edited:
    draft.require_stored(VIEWS)
    views, name, notes = draft[VIEWS], call.query.view, []
    routes = views[find_view(views, name)].get("routes")
    if routes is None:
        routes = value_in_force(call.api, draft.snapshot, ROUTES)
        notes.append(
            Message.note(
                "view_has_routes",
                "the view {view:word} has its own routes now, starting from a copy of the general "
                "ones",
                Hint(f"; to follow those again, write VIEW set {name} routes default"),
                view=name,
            )
        )
    edit = EditView(name, "routes", _edited(routes, call.query, call.body))
    return edit_view(views, edit, {})[0], notes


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
    return [each if each in others else each | edit.values for each in routes]


def _require_unused(routes: Sequence[dict[str, Any]], suffix: str) -> None:
    if any(_is_same(each["suffix"], suffix) for each in routes):
        what = f"There is a route for {suffix} already."
        raise ActionError.of(
            Code.ALREADY_EXISTS, what, Hint("ROUTE set changes its servers.", page="Edit that one.")
        )


def _is_same(one: str, other: str) -> bool:
    return len({SUFFIX.read(each.lower(), "", ParseContext("/")) for each in (one, other)}) == 1


def _missing(wanted: RouteQuery, known: Sequence[str]) -> ActionError:
    near = did_you_mean(wanted.suffix, known)
    what = f"There is no route for {wanted.suffix}"
    if wanted.view:
        return ActionError.of(
            Code.NOT_FOUND, f"{what} in the view {wanted.view}.", Message.private(near)
        )
    hint = near or Hint("ROUTE list shows them; the route of a view needs view=NAME.")
    return ActionError.of(Code.NOT_FOUND, f"{what}.", Message.private(hint))
