"""The actions that list, add, replace and remove local names."""

from collections.abc import Collection, Iterator
from typing import Annotated, Any

from msgspec import Meta, Struct, structs

from dns_node.config.local_names import (
    DEFAULT_TTL_S,
    LOCAL_NAMES,
    LocalNameSection,
    canonical_record,
    canonical_type,
    read_local_name,
)
from dns_node.config.shared_settings import in_force
from dns_node.config.typed_values import ParseContext
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.local_names.unused import Obstacles
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.arguments import read_name
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.settings_draft import SettingsDraft, edit_settings
from dns_node.service.changes.answer import Answer
from dns_node.service.known_views import check_view, find_sections
from dns_node.service.slices import Slices
from dns_node.wire.names import ParseError, name_text


class NewLocalName(Struct, forbid_unknown_fields=True):
    """A record for the clients of *view*, or for all clients of the resolver. Without *type*, it is
    A or AAAA for an address, and otherwise CNAME. The types PASS and NXDOMAIN have no *value*."""

    name: str
    type: str | None = None
    value: str | None = None
    ttl_s: int = DEFAULT_TTL_S
    view: str | None = None
    reverse: bool = True


class NewLocalNames(Struct, forbid_unknown_fields=True):
    """Records to add. If one exists already, only its *ttl_s* and *reverse* are replaced."""

    names: Annotated[list[NewLocalName], Meta(min_length=1)]


class LocalName(NewLocalName):
    """One record of a local name. *problem* says why clients don't get it, if that is so."""

    problem: str | None = None


class LocalNameList(Struct):
    """Local names, in the order in which they were added."""

    names: list[LocalName]


class LocalNameFilter(Struct, forbid_unknown_fields=True):
    """Limits the list to the entries with this *name*, or to those of this *view*."""

    name: str | None = None
    view: str | None = None


class LocalNameRemoval(ChangeOptions, kw_only=True):
    """Limits a removal to one *type* or *value*. Without *view*, the entries of views stay."""

    type: str | None = None
    value: str | None = None
    view: str | None = None


@action("GET /v1/local-names", LocalNameList, right=Need("read"), query=LocalNameFilter)
async def list_local_names(call: Call[LocalNameFilter]) -> LocalNameList:
    """List the local names."""
    name = name_text(read_name(call.query.name)) if call.query.name else None
    found, slices, view = [], Slices(), call.query.view
    with call.api.store.snapshot() as snapshot:
        settings = in_force(call.api.settings, dict(snapshot.settings()))
        if view and all(each.view != view for each in settings.local_names):
            check_view(settings.views, view)
        obstacles = Obstacles(snapshot, settings)
        for each in settings.local_names:
            if name in (None, each.name) and view in (None, each.view):
                found.append(LocalName(**each.as_json(), problem=obstacles.explain(each) or None))
                await slices.rest()
    return LocalNameList(found)


@action(right=Need("read"))
async def show_local_name(call: Call[LocalNameFilter]) -> LocalNameList:
    """Show the entries of one local name."""
    found = await list_local_names(call)
    if not found.names:
        what = f"There is no local name {call.query.name}."
        raise ActionError.of(Code.NOT_FOUND, what, Hint("LOCAL list shows them."))
    return found


@action(
    "POST /v1/local-names", Changed, right=Need("settings"), query=ChangeOptions, body=NewLocalNames
)
async def add_local_names(call: Call[object, NewLocalNames]) -> Answer:
    """Add local names, in one change."""
    added = _parse([structs.asdict(each) for each in call.body.names])

    def add(draft: SettingsDraft) -> None:
        for view in {each.view for each in added if each.view}:
            check_view(find_sections(draft.snapshot, draft.settings), view)
        items = {entry.identity: item for entry, item in _stored(draft)}
        draft.notes += _doubts(added[0], items) if len(added) == 1 else ()
        items |= {each.identity: each.as_json() for each in added}
        draft[LOCAL_NAMES] = list(items.values())

    return await edit_settings(call, [LOCAL_NAMES], add)


@action(right=Need("settings"))
async def set_local_name(call: Call[object, NewLocalName]) -> Answer:
    """Make a record the only one of its type at a local name, in its view."""
    (new,) = _parse([structs.asdict(call.body)])

    def replace(draft: SettingsDraft) -> None:
        if new.view:
            check_view(find_sections(draft.snapshot, draft.settings), new.view)
        items = {
            entry.identity: item
            for entry, item in _stored(draft)
            if entry.identity == new.identity or entry.identity[:3] != new.identity[:3]
        }
        draft.notes += _doubts(new, items)
        items[new.identity] = new.as_json()
        draft[LOCAL_NAMES] = list(items.values())

    return await edit_settings(call, [LOCAL_NAMES], replace)


@action("DELETE /v1/local-names/{name}", Changed, right=Need("settings"), query=LocalNameRemoval)
async def remove_local_name(call: Call[LocalNameRemoval]) -> Answer:
    """Remove a local name, or some of its records."""
    name, query = name_text(read_name(call.path["name"])), call.query
    wanted: tuple[str | None, ...] = (name, query.view)
    try:
        if query.value is not None:
            wanted += canonical_record(query.type, query.value)
        elif query.type is not None:
            wanted += (canonical_type(query.type),)
    except ParseError as error:
        raise InputError([Problem("", f"{error}.".replace("?.", "?"))]) from None

    def remove(draft: SettingsDraft) -> None:
        stored = _stored(draft)
        kept = [item for entry, item in stored if entry.identity[: len(wanted)] != wanted]
        if len(kept) == len(stored):
            hint = Hint("LOCAL list shows the entries. To remove one of a view, name the view.")
            raise ActionError.of(Code.NOT_FOUND, f"{name[:-1]} has no such local entry.", hint)
        draft[LOCAL_NAMES] = kept

    return await edit_settings(call, [LOCAL_NAMES], remove)


def _doubts(new: LocalNameSection, old: Collection[tuple[str | None, ...]]) -> Iterator[Message]:
    """Yield notes on unexpected effects of *new*; *old* has the identities of the other entries."""
    name = new.name[:-1]
    if new.identity not in old and any(each[:3] == new.identity[:3] for each in old):
        yield Message.note(
            "other_values_kept",
            "note: {name:public} keeps its other {type:word} values",
            Hint(f"; LOCAL show {name} lists them"),
            name=name,
            type=str(new.type),
        )
    target = new.value or ""
    if new.type == "CNAME" and target.count(".") == 1 and all(each[0] != target for each in old):
        yield Message.warning(
            "short_alias",
            '{name:public} is now an alias of "{target:public}", which is taken as a complete name',
            name=name,
            target=target,
        )


def _stored(draft: SettingsDraft) -> list[tuple[LocalNameSection, Any]]:
    """Return each stored entry with its JSON value. Raises ActionError if a file overrides them."""
    draft.require_stored(LOCAL_NAMES)
    return list(zip(_parse(draft[LOCAL_NAMES]), draft[LOCAL_NAMES], strict=True))


def _parse(items: list[Any]) -> list[LocalNameSection]:
    reading = ParseContext("/")
    entries = [read_local_name(item, "", reading) for item in items]
    if reading.problems:
        raise InputError(reading.problems)
    return entries
