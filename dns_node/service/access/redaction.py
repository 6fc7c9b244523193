"""Applies the read filter to messages that exist only as text.

The notes and reasons of a command are stored as text, and are the same for every reader. So are the
steps of the resolver. The names in them are therefore checked when the reply is made.
"""

import re
from collections.abc import Collection
from contextlib import suppress
from itertools import takewhile
from typing import Final

from dns_node.cluster.operations.needs import find_holder
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.access.read_filter import ReadFilter
from dns_node.wire.names import ROOT, ParseError, ancestors, parse_name
from dns_node.wire.rdata import parse_type
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, DS

HIDDEN_NAME: Final = "(hidden name)"

_WORD: Final = re.compile(r"(?:\\.|[^\s,;:()=\"'\\])+")
# The wording of these messages is part of the storage format.
_ECHO: Final = re.compile(r"(?:change \d+: )?(?:exists already|not there): ")
_RRSET_CONFLICT: Final = re.compile(r"(\S+\.) (\S+) is (?:absent|\d+ ).*")
_KEY_CONFLICT: Final = re.compile(r"key (.*?) is (?:absent|['\"].*) by now, not .*", re.DOTALL)
_OLD_TTL: Final = re.compile(r"(.*the TTL of (\S+) (\S+) is now \d+), was \d+")
_BELOW_DNAME: Final = " below the DNAME at "


class Redactor:
    """Removes from messages the names and records in *snapshot* that *shown* does not pass.
    *changed* are the zones of the change, which may not exist yet, or not any more."""

    def __init__(
        self, shown: ReadFilter, snapshot: ZoneSnapshot, changed: Collection[WireName] = ()
    ):
        self._shown, self._snapshot, self._changed = shown, snapshot, changed

    def redact(self, text: str) -> str:
        """Return *text* without the names that the account may not read."""
        return self._hide_names(text, "read")

    def redact_outcome(self, text: str) -> str:
        """Return a note or a reason about the account's own edits without the records that it may
        not read. The names that it may change stay, because the message is about them."""
        if _ECHO.match(text):
            return text
        if found := _KEY_CONFLICT.fullmatch(text):
            return text if self._shown.may_read_key(found[1]) else "a key has changed since"
        if found := _RRSET_CONFLICT.fullmatch(text):
            if self._may_read(found[1], found[2]):
                return text
            text = f"{found[1]} {found[2]} has changed since"
        elif (found := _OLD_TTL.fullmatch(text)) and not self._may_read(found[2], found[3]):
            text = found[1]
        # A new DNAME conflicts with names that its author did not give.
        before, separator, rest = text.rpartition(_BELOW_DNAME)
        return self.redact(before) + separator + self._hide_names(rest, "read", "update")

    def _may_read(self, name: str, type_name: str) -> bool:
        try:
            owner, rrtype = parse_name(name), parse_type(type_name)
        except ParseError:
            return False
        zone = find_holder(self._snapshot.enclosing_zone, owner, rrtype, set())
        return self._shown.may_read(zone[0] if zone else owner, owner, rrtype)

    def _hide_names(self, text: str, *verbs: str) -> str:
        names: dict[str, WireName] = {}
        for word in (each for each in _WORD.findall(text) if "." in each):
            with suppress(ParseError):
                names[word] = parse_name(word)
        passed = (name for name in names.values() if self.may_name(name, *verbs))
        known = {suffix for name in passed for suffix in ancestors(name)}
        hidden = {word for word, name in names.items() if name not in known}
        return _WORD.sub(lambda word: HIDDEN_NAME if word[0] in hidden else word[0], text)

    def may_name(self, name: WireName, *verbs: str) -> bool:
        """Return whether *name* is outside the cluster's zones, or one of *verbs* covers it."""
        snapshot, shown = self._snapshot, self._shown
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
        # Every word with a dot is below the root. Other names may belong to a refused new zone.
        return apex == ROOT or (
            "update" in verbs and any(shown.has_right_at(each, name, "create") for each in below)
        )
