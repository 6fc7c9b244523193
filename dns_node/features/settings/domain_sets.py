"""Actions on domain sets, which give one route many domains."""

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from msgspec import Struct

from dns_node.cluster.operations.settings import changed_settings
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.route_names import ROUTES, SHORT_NAMES, is_set_name
from dns_node.config.shared_settings import read_shared
from dns_node.config.spellings import name_hint
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.settings.actions import value_in_force
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import Changed, ChangeOptions
from dns_node.service.actions.settings_draft import SettingsDraft, edit_settings
from dns_node.service.changes.validation import AcceptedChange, Occasion, warning
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done
from dns_node.store.domain_sets import compose_row, parse_row, read_sets, row_name_of
from dns_node.store.rows import VALUE_OCTETS_MAX, StoreSnapshot
from dns_node.wire.names import ROOT, ParseError, name_text, parse_name

DOMAINS_MAX: Final = 300_000
"""The maximum number of domains in all sets together."""
MANY_ROUTES: Final = 1000


class DomainSet(Struct):
    """The *domains* of a set, in alphabetical order."""

    domains: list[str]


class SetEdit(Struct, forbid_unknown_fields=True):
    """The domains to *add* to a set, which leave any other set, and those to *remove* from it."""

    add: list[str] = []
    remove: list[str] = []


@action("GET /v1/domain-sets/{name}", DomainSet, right=Need("read"))
async def show_set(call: Call) -> DomainSet:
    """List the domains of a set."""
    name = _read_name(call.path["name"])
    found = await call.api.store.plan(call.actor.name, lambda snapshot: list_set(snapshot, name))
    return DomainSet(found)


@action(
    "PATCH /v1/domain-sets/{name}",
    Changed,
    right=Need("settings"),
    query=ChangeOptions,
    body=SetEdit,
)
async def change_set(call: Call[ChangeOptions, SetEdit]) -> Answer:
    """Add domains to a set, or remove them. The route whose suffix is `@NAME` applies to them."""
    name, edit = _read_name(call.path["name"]), call.body

    def assign(draft: SettingsDraft) -> Done | None:
        if absent := edit_set(draft, name, edit):
            what = "{domain:public} is not in the set. An exception needs a route of its own."
            draft.notes.append(Message.warning("not_in_set", what, domain=min(absent)))
        if edit.add and not count_routes(call.api, draft.snapshot, name):
            hint = Hint(f"Add one: ROUTE add {name} SERVER")
            what = "{name:word} has no route yet."
            draft.notes.append(Message.warning("set_without_route", what, hint, name=name))
        if draft.rows:
            return None
        return Done(draft.snapshot.revision(), has_changed=False, notes=tuple(draft.notes))

    return await edit_settings(call, (ROUTES,), assign)


@warning(Occasion.SETTINGS_CHANGED)
def warn_of_many_routes(change: AcceptedChange) -> Iterator[Message]:
    """Recommend sets if *change* leaves a long list of routes."""
    stored = changed_settings(change.command.operations).get(ROUTES)
    if len(read_shared(ROUTES, stored)) > MANY_ROUTES:
        what = "so many routes take much memory, and delay queries whenever a setting changes."
        hint = Hint("ROUTE include puts domains with the same servers into a set.")
        yield Message.warning("many_routes", what, hint)


def list_set(snapshot: StoreSnapshot, name: str) -> list[str]:
    """Return the sorted domains of the set *name*."""
    return sorted(one for each, part in read_sets(snapshot.setting) if each == name for one in part)


def count_domains(snapshot: StoreSnapshot) -> Counter[str]:
    """Return the number of domains in each set."""
    counts: Counter[str] = Counter()
    for name, part in read_sets(snapshot.setting):
        counts[name] += len(part)
    return counts


def count_routes(api: NodeApi, snapshot: StoreSnapshot, name: str) -> int:
    """Return the number of routes for the set *name*, including those of views."""
    lists = [each.get("routes") or () for each in value_in_force(api, snapshot, VIEWS)]
    lists.append(value_in_force(api, snapshot, ROUTES))
    return sum(each["suffix"].lower() == name for routes in lists for each in routes)


def edit_set(draft: SettingsDraft, name: str, edit: SetEdit) -> list[str]:
    """Apply *edit* to the set *name*, once in a *draft*. Return the domains to remove that the set
    does not have. Raises ActionError."""
    what = f"The domain sets would exceed {DOMAINS_MAX:,} domains, or about 12 MiB of names."
    too_large = ActionError.of(Code.INVALID, what)
    if max(len(edit.add), len(edit.remove)) > DOMAINS_MAX:
        raise too_large
    added, removed = _by_row(edit.add), _by_row(edit.remove)
    total, absent = count_domains(draft.snapshot).total(), list[str]()
    for row_name in sorted(added.keys() | removed.keys()):
        old, gone = parse_row(draft.snapshot.setting(row_name)), removed.get(row_name, ())
        absent += (one for one in gone if old.get(one) != name)
        new = {one: each for one, each in old.items() if each != name or one not in gone}
        new |= dict.fromkeys(added.get(row_name, ()), name)
        total += len(new) - len(old)
        if new != old:
            row = draft.rows[row_name] = compose_row(new)
            if len(row or "") > VALUE_OCTETS_MAX:
                raise too_large
    if edit.add and total > DOMAINS_MAX:
        raise too_large
    return absent


def parse_domain(text: str) -> str | None:
    """Return the domain *text* as a set stores it, or None if a set can't have it."""
    try:
        name = parse_name(text)
    except ParseError:
        return None
    return None if name == ROOT or name_hint(text) else name_text(name)[:-1]


def _by_row(texts: Iterable[str]) -> dict[str, set[str]]:
    found: dict[str, set[str]] = {}
    for text in texts:
        if (domain := parse_domain(text)) is None:
            raise ActionError.of(Code.INVALID, f'"{text[:80]}" is not a domain.', name_hint(text))
        found.setdefault(row_name_of(domain), set()).add(domain)
    return found


def _read_name(text: str) -> str:
    name = "@" + text.lower().removeprefix("@")
    if not is_set_name(name) or name == SHORT_NAMES:
        what = f'"{text[:80]}" can\'t be the name of a set.'
        raise ActionError.of(Code.INVALID, what, "Choose a name like @regional.")
    return name
