"""The names of a Kerberos machine that its ticket does not state: a long host name, and the reverse
names of its addresses. The stored records decide whether ``self`` and ``self-ptr`` cover them.

Windows cuts a host name to 15 characters for the computer account, so the account fits many names.
A machine gets one only if it is unused, and then holds it with a DHCID record, as a DHCP client
does (RFC 4703).
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from hashlib import sha256
from ipaddress import ip_address
from typing import Final

from dns_node.cluster.operations.conditions import Precondition
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.service.access.principals import is_long_name_of, own_name
from dns_node.service.access.rules import Rule
from dns_node.service.changes.update_message import ZoneBefore
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, PTR, A

DHCID: Final = 49
_CLIENT_ID_WITH_SHA256: Final = b"\0\1\1"
"""The identifier type and the digest type of a DHCID record (RFC 4701 section 3)."""

_Edit = Add | Remove | Replace


def extend_self(
    snapshot: StoreSnapshot, actor: Actor, edits: Edits, now_ms: int
) -> tuple[Actor, Edits]:
    """Return the principal *actor* with rules for the names in the update *edits* that are its own,
    and *edits* with the records and preconditions that this needs."""
    if not any(rule.has_own_name or rule.has_own_pointers for rule in actor.rules or ()):
        return actor, edits
    view_name = next((each.view_name for each in edits.operations if isinstance(each, InView)), "")
    machine, operations = _Machine(snapshot, actor.name, view_name), list(edits.operations)
    for (apex, owner), changes in _by_name(edits).items():
        zone, name = plain(apex), plain(owner)
        if all(actor.may(Need("update", zone, name, each.rrtype), now_ms) for each in changes):
            continue
        if machine.owns_pointer(apex, owner, changes):
            actor = replace(actor, rules=tuple(_rules_with(actor, name, is_pointer=True)))
        elif machine.may_hold(apex, owner):
            rules = tuple(_rules_with(actor, name, is_pointer=False))
            needs = (Need("update", zone, name, rrtype) for rrtype in (A, AAAA))
            if not any(replace(actor, rules=rules).may(need, now_ms) for need in needs):
                continue
            marking = Rule(frozenset({"update"}), (zone,), (name,), (DHCID,))
            actor = replace(actor, rules=(marking, *rules))
            if any(isinstance(each, Add) for each in changes):
                mark = Replace(owner, DHCID, None, (machine.dhcid(owner),), zone=apex)
                operations.append(InView(view_name, mark, is_as_seen=True) if view_name else mark)
    conditions = (*edits.preconditions, *machine.conditions())
    return actor, replace(edits, operations=tuple(operations), preconditions=conditions)


def _by_name(edits: Edits) -> dict[tuple[WireName, WireName], list[_Edit]]:
    """Group the record edits by apex and owner."""
    found: dict[tuple[WireName, WireName], list[_Edit]] = {}
    for operation in edits.operations:
        edit = operation.edit if isinstance(operation, InView) else operation
        if isinstance(edit, Add | Remove | Replace) and edit.zone is not None:
            found.setdefault((edit.zone, edit.owner), []).append(edit)
    return found


def _rules_with(actor: Actor, name: str, *, is_pointer: bool) -> Iterator[Rule]:
    """Yield the rules of *actor*, each that stands for *name* followed by a copy that lists it."""
    for rule in actor.rules or ():
        yield rule
        if rule.has_own_pointers if is_pointer else rule.has_own_name:
            types = (PTR,) if is_pointer else rule.types
            yield replace(rule, names=(name,), types=types, has_own_name=False)


class _Machine:
    """Looks up which names belong to *principal* in the view *view_name*."""

    def __init__(self, snapshot: StoreSnapshot, principal: str, view_name: str):
        self._snapshot, self._principal, self._view_name = snapshot, principal, view_name
        self._zones: dict[WireName, ZoneBefore] = {}

    def conditions(self) -> list[Precondition]:
        """Return preconditions that the records that were looked up stay unchanged."""
        return [each for zone in self._zones.values() for each in zone.conditions.values()]

    def dhcid(self, name: WireName) -> bytes:
        """Return the data of the record with which the machine holds *name*."""
        return _CLIENT_ID_WITH_SHA256 + sha256(self._principal.upper().encode() + name).digest()

    def may_hold(self, apex: WireName, name: WireName) -> bool:
        """Return whether *name* fits the machine's account, and is unused or already its own."""
        if not is_long_name_of(self._principal, plain(name)) or self._apex_of(name) != apex:
            return False
        return self._is_own(name) or not (self._reverse_names(name) or self._zone(apex).node(name))

    def owns_pointer(self, apex: WireName, owner: WireName, changes: Sequence[_Edit]) -> bool:
        """Return whether all old and new PTR records at *owner* name the machine, and the new ones
        match one of its addresses."""
        name = plain(owner)
        if not name.endswith(".arpa") or "*" in name or self._apex_of(owner) != apex:
            return False
        additions = (each for each in changes if not isinstance(each, Remove))
        new = [target for each in additions if each.rrtype == PTR for target in each.rdatas]
        targets = (*self._look_up(owner, PTR), *new)
        is_own = bool(targets) and all(map(self._is_own, targets))
        return is_own and all(name in self._reverse_names(each) for each in new)

    def _is_own(self, name: WireName) -> bool:
        if is_long_name_of(self._principal, plain(name)):
            return self._look_up(name, DHCID) == (self.dhcid(name),)
        return plain(name) == own_name(self._principal)

    def _reverse_names(self, name: WireName) -> set[str]:
        addresses = (*self._look_up(name, A), *self._look_up(name, AAAA))
        return {ip_address(each).reverse_pointer for each in addresses}

    def _look_up(self, name: WireName, rrtype: int) -> tuple[bytes, ...]:
        apex = self._apex_of(name)
        found = None if apex is None else self._zone(apex).look_up(name, rrtype)
        return () if found is None else found.rdatas

    def _apex_of(self, name: WireName) -> WireName | None:
        found = self._snapshot.enclosing_zone(name)
        return None if found is None else found[0]

    def _zone(self, apex: WireName) -> ZoneBefore:
        if apex not in self._zones:
            self._zones[apex] = ZoneBefore(self._snapshot, apex, self._view_name)
        return self._zones[apex]
