"""Applies the read filter to the arguments of messages."""

from collections.abc import Collection, Iterable, Mapping
from itertools import accumulate, takewhile
from typing import Any, Final

from msgspec import structs

from dns_node.cluster.operations.needs import find_holder
from dns_node.config.cluster_settings import parse_stored
from dns_node.config.shared_settings import ALL
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Kind, Message, Value, split_template
from dns_node.dns.zone.owner import anonymize_owner
from dns_node.service.access.read_filter import ReadFilter
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, ParseError, ancestors, parse_name
from dns_node.wire.rdata import parse_type
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, DS

HIDDEN: Final = "(hidden)"
HIDDEN_NAME: Final = "(hidden name)"
_STORED_MISTAKE: Final = (
    "the stored value has a mistake. Ask somebody who may read the settings to correct it."
)
_NAME_KINDS: Final = (Kind.NAME, Kind.FOUND, Kind.ZONE)


class MessageFilter:
    """Hides the arguments that *shown* does not pass, and those of an unknown kind.

    *snapshot* is None while the store is closed; names and records are hidden then. *changed* are
    the zones of the change, which may not exist yet, or not any more.
    """

    def __init__(
        self, shown: ReadFilter, snapshot: StoreSnapshot | None, changed: Collection[WireName] = ()
    ):
        self.shown, self._snapshot, self._changed = shown, snapshot, changed

    def filter(self, message: Message) -> Message:
        """Return the readable part of *message*, which is the same object if nothing is hidden."""
        if self.shown.may_read_all:
            return message
        values = message.values
        kinds = {name: kind for _, name, kind in split_template(message.template) if name}
        kept = {name: self._reduce(values[name], kind, values) for name, kind in kinds.items()}
        names = [
            values[key]
            for key, kind in kinds.items()
            if kind in _NAME_KINDS and kept[key] == values[key]
        ]
        for key, kind in kinds.items():
            if kind == Kind.NAME and _is_part_of_any(values[key], names):
                kept[key] = values[key]
        if all(kept[key] == values[key] for key in kept):
            return message
        template = message.fallback or message.template
        return message.replace(template=template, arguments=tuple(kept.items()), hint="")

    def filter_problem(self, problem: Problem) -> Problem:
        """Return *problem* filtered. Plain text quotes only the request, and stays as it is."""
        if self.shown.may_read_all:
            return problem
        if not problem.code and (setting := self._find_flawed_setting(problem)):
            return structs.replace(problem, where=setting, what=_STORED_MISTAKE, hint="")
        what, hint = problem.what, problem.hint
        if isinstance(what, Message):
            what = self.filter(what)
        if problem.code and what is not problem.what:
            hint = ""  # The hint for a message with a code may repeat its arguments.
        elif isinstance(hint, Message) and (reduced := self.filter(hint)) is not hint:
            hint = reduced.text if hint.fallback else ""
        return structs.replace(problem, what=what, hint=hint)

    def _find_flawed_setting(self, problem: Problem) -> str:
        """Return the setting whose stored value *problem* may quote, or ''. An edit of one entry
        validates the whole list, in which an earlier release may have left mistakes."""
        paths = accumulate(problem.where.split("."), "{}.{}".format)
        name = next((each for each in paths if each in ALL), "")
        if not name or self._snapshot is None or not (stored := self._snapshot.setting(name)):
            return ""
        try:
            known = parse_stored(ALL[name], stored).findings
        except ValueError, RecursionError:
            return ""
        is_old = any(each.what == problem.what for each in known.warnings)
        return name if known.problems or is_old else ""

    def _reduce(self, value: Value, kind: str, values: Mapping[str, Any]) -> Value:
        if kind in (Kind.OWNER, Kind.SENDER):
            return anonymize_owner(str(value), keeps_host=kind == Kind.SENDER)
        hidden = HIDDEN_NAME if kind in _NAME_KINDS else HIDDEN
        try:
            if isinstance(value, tuple):
                return tuple(each for each in value if self._may_see(each, kind, values)) or hidden
            return value if self._may_see(str(value), kind, values) else hidden
        except ParseError, KeyError:
            return hidden

    def _may_see(self, value: str, kind: str, values: Mapping[str, Any]) -> bool:
        match kind:
            case Kind.PUBLIC | Kind.WORD | Kind.NUMBER:
                return True
            case Kind.NAME:
                return self.may_name(parse_name(value), "read", "update")
            case Kind.FOUND:
                return self.may_name(parse_name(value), "read")
            case Kind.ZONE:
                return self.shown.may_name_zone(parse_name(value))
            case Kind.KEY:
                return self.shown.may_read_key(values["key"])
            case Kind.VIEW if self._snapshot is not None:
                name = parse_name(values.get("zone") or values["owner"])
                zone = self._snapshot.enclosing_zone(name)
                return zone is not None and self.shown.may_read_in_zone(zone[0])
            case Kind.DATA if self._snapshot is not None:
                owner, rrtype = parse_name(values["owner"]), parse_type(values["type"])
                if "zone" in values:
                    return self.shown.may_read(parse_name(values["zone"]), owner, rrtype)
                zone = find_holder(self._snapshot.enclosing_zone, owner, rrtype, set())
                return self.shown.may_read(zone[0] if zone else owner, owner, rrtype)
        return False

    def may_name(self, name: WireName, *verbs: str) -> bool:
        """Return whether *name* is outside the cluster's zones, or one of *verbs* covers it."""
        snapshot, shown = self._snapshot, self.shown
        if snapshot is None:
            return False
        zone = find_holder(snapshot.enclosing_zone, name, ANY, set())
        below = list(takewhile(lambda each: not zone or each != zone[0], ancestors(name)))
        apex = next((each for each in below if each in self._changed), zone and zone[0])
        if apex is None or shown.has_right_at(apex, name, *verbs):
            return True
        if name == apex:
            above = find_holder(snapshot.enclosing_zone, name, DS, set())
            is_cut = above is not None and snapshot.node(above[1].zone_id, name) is not None
            return shown.may_name_zone(apex) or bool(
                above and is_cut and shown.has_right_at(above[0], name, *verbs)
            )
        if zone is None or snapshot.node(zone[1].zone_id, name):
            return False
        # A root zone encloses all names. Other names may belong to a refused new zone.
        return apex == ROOT or (
            "update" in verbs and any(shown.has_right_at(each, name, "create") for each in below)
        )


def _is_part_of_any(name: Value, others: Iterable[Value]) -> bool:
    """Return whether the domain *name* is a suffix of one of *others*, which reveal it anyway."""
    return any(f".{other}".endswith(f".{name}") for other in others)
