"""The actions that list, add, edit and remove local names."""

from collections.abc import Collection, Iterator, Sequence
from itertools import islice
from typing import Annotated, Any, Final

from msgspec import Meta, Struct, structs

from dns_node.config.cluster_settings import check_size
from dns_node.config.local_names import (
    DEFAULT_TTL_S,
    LOCAL_NAMES,
    LocalNameSection,
    canonical_record,
    canonical_type,
    read_local_name,
)
from dns_node.config.shared_settings import in_force, read_shared
from dns_node.config.typed_values import ParseContext, first_problems
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.features.local_names.alias_check import check_alias
from dns_node.features.local_names.unused import Obstacles
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.arguments import read_name
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.results import options_of
from dns_node.service.actions.settings_draft import SettingsDraft, edit_settings
from dns_node.service.known_views import check_view, find_sections
from dns_node.service.reports.answer import Answer, OverrideHint, Refused
from dns_node.service.requests.request import FORCE
from dns_node.service.slices import Slices
from dns_node.wire.names import ParseError, name_text

NOTES_MAX: Final = 20
_ENTRY_OCTETS_MIN: Final = len('{"name":"","type":"PASS"}')

_Identity = tuple[str | None, ...]
"""A `LocalNameSection.identity`, or its first fields."""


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
    """Local names, in the order in which they were added. *total* counts all that match, regardless
    of offset and limit."""

    names: list[LocalName]
    total: int = 0


class LocalNameFilter(Struct, forbid_unknown_fields=True):
    """Limits the list to the entries with this *name*, to those of this *view*, or to those with
    *search* in their name or value. It skips *offset* entries, and has at most *limit*."""

    name: str | None = None
    view: str | None = None
    search: str = ""
    offset: Annotated[int, Meta(ge=0)] = 0
    limit: Annotated[int, Meta(ge=1)] | None = None


class LocalNameRemoval(ChangeOptions, kw_only=True):
    """Limits a change to one *type* or *value*. Without *view*, the entries of views stay."""

    type: str | None = None
    value: str | None = None
    view: str | None = None


@action("GET /v1/local-names", LocalNameList, right=Need("read"), query=LocalNameFilter)
async def list_local_names(call: Call[LocalNameFilter]) -> LocalNameList:
    """List the local names."""
    name = name_text(read_name(call.query.name)) if call.query.name else None
    found, slices, view = [], Slices(call.api.reactor), call.query.view
    with call.api.store.snapshot() as snapshot:
        settings = in_force(call.api.settings, dict(snapshot.settings()))
        if view and all(each.view != view for each in settings.local_names):
            check_view(settings.views, view)
        obstacles = Obstacles(snapshot, settings)
        word = call.query.search.strip().lower()
        matching = [
            each
            for each in settings.local_names
            if name in (None, each.name)
            and view in (None, each.view)
            and (word in each.name or word in (each.value or "").lower())
        ]
        for each in matching[call.query.offset :][: call.query.limit]:
            found.append(LocalName(**each.as_json(), problem=obstacles.explain(each) or None))
            await slices.rest()
    return LocalNameList(found, len(matching))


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
    names = call.body.names
    # Parsing is slow, so first refuse what can't fit even in its shortest form.
    check_size(LOCAL_NAMES, sum(_ENTRY_OCTETS_MIN + len(each.name) for each in names))
    added, slices = list[LocalNameSection](), Slices(call.api.reactor)
    reading = ParseContext("/")
    for each in names:
        added.append(read_local_name(structs.asdict(each), "", reading))
        await slices.rest()
    if reading.problems:
        raise InputError(first_problems(reading.problems))
    return await edit_settings(call, [LOCAL_NAMES], lambda draft: _change(call, draft, added))


@action(right=Need("settings"))
async def set_local_name(call: Call[object, NewLocalName]) -> Answer:
    """Make a record the only one of its type at a local name, in its view."""
    (new,) = _parse([structs.asdict(call.body)])

    def replace(draft: SettingsDraft) -> Refused | None:
        return _change(call, draft, [new], _find(draft, new.identity[:3]), is_in_place=False)

    return await edit_settings(call, [LOCAL_NAMES], replace)


@action(
    "PUT /v1/local-names/{name}",
    Changed,
    right=Need("settings"),
    query=LocalNameRemoval,
    body=NewLocalName,
)
async def edit_local_name(call: Call[LocalNameRemoval, NewLocalName]) -> Answer:
    """Replace a local name, or some of its records, with one record."""
    return await _replace_selected(call, _parse([structs.asdict(call.body)]))


@action("DELETE /v1/local-names/{name}", Changed, right=Need("settings"), query=LocalNameRemoval)
async def remove_local_name(call: Call[LocalNameRemoval]) -> Answer:
    """Remove a local name, or some of its records."""
    return await _replace_selected(call, [])


async def _replace_selected(
    call: Call[LocalNameRemoval, object], added: Sequence[LocalNameSection]
) -> Answer:
    name, query = name_text(read_name(call.path["name"])), call.query
    wanted: _Identity = (name, query.view)
    try:
        if query.value is not None:
            wanted += canonical_record(query.type, query.value)
        elif query.type is not None:
            wanted += (canonical_type(query.type),)
    except ParseError as error:
        raise InputError([Problem("", f"{error}.")]) from None

    def replace(draft: SettingsDraft) -> Refused | None:
        if not (removed := _find(draft, wanted)):
            hint = Hint("LOCAL list shows the entries. For an entry of a view, name the view.")
            raise ActionError.of(Code.NOT_FOUND, f"{name[:-1]} has no such local entry.", hint)
        return _change(call, draft, added, removed)

    return await edit_settings(call, [LOCAL_NAMES], replace)


def _find(draft: SettingsDraft, wanted: _Identity) -> list[int]:
    """Return the indexes of the stored entries whose identity begins with *wanted*."""
    entries = _stored_at(draft, {wanted[0]})
    return [index for index, each in entries.items() if each[: len(wanted)] == wanted]


def _change(
    call: Call[object, object],
    draft: SettingsDraft,
    added: Sequence[LocalNameSection],
    removed: Sequence[int] = (),
    *,
    is_in_place: bool = True,
) -> Refused | None:
    """Store the entries *added*, and delete the others at the indexes *removed*. New entries go to
    the end, or with *is_in_place* to those indexes. Unless *call* is forced, a new entry is refused
    if a zone or a route would answer in its place."""
    for view in {each.view for each in added if each.view}:
        check_view(find_sections(draft.snapshot, draft.settings), view)
    related = _stored_at(draft, {name for each in added for name in (each.name, each.value)})
    new = {each.identity: each for each in added}
    removed = [index for index in removed if related.get(index) not in new]
    kept = {identity: index for index, identity in related.items() if index not in removed}
    if not options_of(
        call, call.query if isinstance(call.query, ChangeOptions) else None
    ).is_forced:
        settings = in_force(draft.settings, dict(draft.snapshot.settings()))
        obstacles = Obstacles(draft.snapshot, settings)
        for entry in (each for identity, each in new.items() if identity not in kept):
            if reason := obstacles.explain_precedence(entry, [entry.view or PUBLIC]):
                text = "clients would not get {name:public}"
                what = Message.quoting(
                    text + ", because {why}", text + ".", name=entry.name, why=reason
                )
                return Refused(
                    Code.NEEDS_FORCE, (Problem("", what),), (OverrideHint(FORCE, "add it anyway"),)
                )
    draft.notes += islice(_doubts(new.values(), kept), NOTES_MAX)
    items, free = draft.unparsed(LOCAL_NAMES), list(removed)
    for identity, entry in new.items():
        if identity in kept:
            items[kept[identity]] = entry.as_json()
        elif free and is_in_place:
            items[free.pop(0)] = entry.as_json()
        else:
            items.append(entry.as_json())
    for index in reversed(free):
        del items[index]
    draft[LOCAL_NAMES] = items
    return None


def _doubts(added: Collection[LocalNameSection], old: Collection[_Identity]) -> Iterator[Message]:
    """Yield notes on unexpected effects of *added*. *old* has the identities of the entries that
    stay at their names and targets."""
    unmentioned = {each[:3] for each in set(old) - {new.identity for new in added}}
    names = {each[0] for each in old} | {each.name for each in added}
    for new in added:
        name = new.name[:-1]
        if new.identity not in old and new.identity[:3] in unmentioned:
            unmentioned.remove(new.identity[:3])
            yield Message.note(
                "other_values_kept",
                "note: {name:public} keeps its other {type:word} values",
                Hint(f"; LOCAL show {name} lists them"),
                name=name,
                type=str(new.type),
            )
        if new.type == "CNAME":
            yield from check_alias(name, new.value or "", names)


def _stored_at(draft: SettingsDraft, names: Collection[str | None]) -> dict[int, _Identity]:
    """Return the identities of the stored entries at *names*, by their indexes. Raises ActionError
    if a file overrides them."""
    draft.require_stored(LOCAL_NAMES)
    entries = read_shared(LOCAL_NAMES, draft.snapshot.setting(LOCAL_NAMES))
    if len(entries) != len(draft.unparsed(LOCAL_NAMES)):  # Invalid entries were skipped.
        entries = _parse(draft[LOCAL_NAMES])
    return {index: each.identity for index, each in enumerate(entries) if each.name in names}


def _parse(items: list[Any]) -> list[LocalNameSection]:
    reading = ParseContext("/")
    entries = [read_local_name(item, "", reading) for item in items]
    if reading.problems:
        raise InputError(reading.problems)
    return entries
