"""Background task that compares zones with the domain lists of the DirectAdmin servers that sent
them.

It runs on the leader. The first check of a new leader only reports, so that two of its own checks
must agree before it removes a zone.
"""

import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from twisted.internet.defer import ensureDeferred, gatherResults

from dns_node.cluster.operations.conditions import ZoneIs, ZoneIsFrom
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.directadmin_section import DirectAdminServer
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.diagnostics.printable import counted, first_few
from dns_node.dns.zone.owner import DIRECTADMIN, Panel, owner_of
from dns_node.features.alarms.refused_changes import RefusedChanges, refusal_key
from dns_node.integrations.directadmin.domain_list import ListError
from dns_node.service.alarms import AlarmKind, Audience, Place
from dns_node.service.held_removals import HeldRemoval
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, refusal_text
from dns_node.service.requests.mass_removal import NO_LOSS, Loss, check_mass_removal
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.requests.sealed_settings import find_password
from dns_node.service.scheduler import task
from dns_node.service.slices import in_slices
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
lazy from dns_node.integrations.directadmin.client import PanelClient

NOT_COMPARED: Final = AlarmKind("directadmin", Audience.CLUSTER, Place("setting", "directadmin"))

SHOWN_MAX: Final = 20

ListDomains = Callable[[DirectAdminServer, str], Awaitable[frozenset[WireName]]]
"""Fetches the domains of a server, given its password; raises ListError."""

_log = logging.getLogger("dns_node.directadmin")
Version = tuple[int, int]
"""The (zone id, serial) of a zone."""
Owned = Mapping[WireName, Version]


# Decides which zones to remove because their DirectAdmin server no longer lists them. No I/O. A
# zone is removed only if two consecutive checks agree, and the first check of a server only
# reports.
@dataclass(frozen=True, slots=True)
class Memory:
    """The state carried between checks: the *missing* zones with their versions at the last check.
    *is_reviewed* is true once the first check has run."""

    is_reviewed: bool = False
    missing: Owned = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check: the zones to *remove*, and the zones that are *missing* for the
    first time. *problem* explains why missing zones are not removed, by this check or the next.
    *held* is the number of zones that the guard against mass deletion keeps."""

    memory: Memory
    remove: Owned = field(default_factory=dict)
    missing: tuple[WireName, ...] = ()
    problem: str = ""
    held: int = 0


def compare(memory: Memory, owned: Owned, listed: frozenset[WireName], percent: int) -> Finding:
    """Compare the zones that a server has sent (*owned*) with the domains that it reports
    (*listed*).

    A zone that was sent again since the previous check is not removed yet. While more than
    *percent* of the zones are missing, none is removed.
    """
    if not listed:
        problem = "it has no domains at all, which is probably an error" if owned else ""
        return Finding(memory, problem=problem)
    missing = {apex: version for apex, version in owned.items() if apex not in listed}
    if not memory.is_reviewed:
        return Finding(Memory(is_reviewed=True), missing=tuple(missing))
    agreed = {apex: at for apex, at in missing.items() if memory.missing.get(apex) == at}
    new = tuple(apex for apex in missing if apex not in agreed)
    now = Memory(is_reviewed=True, missing=missing)
    # Guard even a single zone: the list may have come from the wrong server.
    if guarded := check_mass_removal(Loss(len(missing), len(owned)), percent, zones_min=1):
        return Finding(now, missing=new, problem=str(guarded.what).rstrip("."), held=len(missing))
    return Finding(now, agreed, new)


@dataclass(slots=True)
class _Watched:
    """The state for one server: the results of earlier checks, the time of the last request, and
    the removal that the last check has *held* back."""

    memory: Memory = field(default_factory=Memory)
    asked_s: float = float("-inf")
    held: HeldRemoval | None = None


class PanelComparison:
    """Periodically compares the domains of each DirectAdmin server with the zones here, while
    *is_leading()* is true. Tests can replace the HTTP client with *ask*."""

    def __init__(
        self,
        reactor: Any,
        api: NodeApi,
        refused: RefusedChanges,
        is_leading: Callable[[], bool],
        ask: ListDomains | None = None,
    ):
        self._reactor, self._api, self._is_leading = reactor, api, is_leading
        self._refused, self._ask = refused, ask or self._ask_by_client
        self._watched: dict[DirectAdminServer, _Watched] = {}

    @task(
        "comparing zones with DirectAdmin",
        interval_s=1.0,
        has_work=lambda self: self._api.settings.directadmin.servers,
        is_leader_only=True,
        on_step_down=lambda self: self._watch(()),
    )
    async def look(self) -> None:
        """Check all servers that are due, at the same time."""
        settings = self._api.settings.directadmin
        self._watch(() if self._api.quiet_reason() else settings.servers)
        now_s = self._reactor.seconds()
        checks = [
            ensureDeferred(self._check(server, watched))
            for server, watched in self._watched.items()
            if now_s - watched.asked_s >= settings.look_every_s
            or (watched.held and watched.held.is_approved(self._api))
        ]
        await gatherResults(checks, consumeErrors=True)

    def _watch(self, servers: Sequence[DirectAdminServer]) -> None:
        polled = {server.hostname for server in servers}
        for gone in {server.hostname for server in self._watched} - polled:
            self._api.alarms.note(NOT_COMPARED.about(gone), "", f"{gone} is no longer polled")
        self._watched = {server: self._watched.get(server) or _Watched() for server in servers}

    async def _check(self, server: DirectAdminServer, watched: _Watched) -> None:
        watched.asked_s, watched.held = self._reactor.seconds(), None
        try:
            text = await self._compare(server, watched)
        except Exception as error:
            text = AlarmText.of(error)
            if not isinstance(error, DnsNodeError):
                _log.exception("internal error")
        about = f"the zones of {server.hostname} can't be compared with its domains"
        text = text and AlarmText.of(f"{about}: ", text, ". Nothing is removed.")
        if text and watched.held:
            text = AlarmText.of(text, " ", watched.held.remedy)
        self._api.alarms.note(
            NOT_COMPARED.about(server.hostname), text, f"{server.hostname} lists its domains again"
        )

    async def _compare(self, server: DirectAdminServer, watched: _Watched) -> str:
        """Check *server* once. Return the reason why zones that it no longer lists were not
        removed, or '' if there was no problem. Raises ListError if its domain list can't be
        retrieved."""
        panel = Panel(server.account.lower(), server.hostname.lower().rstrip("."))
        with self._api.store.snapshot() as snapshot:
            password = find_password(snapshot, server, self._api.store.keys())
        if not password:
            raise ListError("its password is not set, or can't be read on this node")
        owned = {apex: version async for apex, version, _ in find_owned(self._api, panel)}
        listed = await self._ask(server, password)
        percent = self._api.settings.limits.mass_delete_percent
        found = compare(watched.memory, owned, listed, percent)
        held = HeldRemoval.of("directadmin", panel.account, panel.hostname, size=found.held)
        if found.held and held.is_approved(self._api):
            found = compare(watched.memory, owned, listed, 100)
        elif found.held:
            watched.held = held
        if found.missing:
            what = f"{counted(len(found.missing), 'zone')} missing from its domain list"
            if not watched.memory.is_reviewed:
                what += " (the first check only reports)"
            elif not found.problem:
                what += ", to be removed by the next check"
            _log.warning("%s: %s: %s", server.hostname, what, _names(found.missing))
        watched.memory = found.memory
        problem = found.problem or await self._remove(panel, found)
        if found.remove and not problem:
            await held.end(self._api)
        return problem

    async def _ask_by_client(self, server: DirectAdminServer, password: str) -> frozenset[WireName]:
        client = PanelClient(self._reactor, server, password, world=self._api.world)
        return await client.list_domains()

    async def _remove(self, panel: Panel, found: Finding) -> str:
        """Remove the zones in ``found.remove``, provided that they have not changed since the
        check. Return the reason for a failure, or '' on success."""
        if not found.remove or not self._is_leading():
            return ""
        conditions = [
            condition
            for apex, version in found.remove.items()
            for condition in (ZoneIs(apex, *version), ZoneIsFrom.of(apex, panel))
        ]
        reason = f"no longer on {panel.hostname}"
        edits = Edits(tuple(map(DropZone, found.remove)), tuple(conditions), reason, NO_LOSS)
        answer = await self._api.store.change(Actor.of_node(DIRECTADMIN, self._api.node_id), edits)
        if isinstance(answer, Done):
            for apex in found.remove:
                self._refused.end(refusal_key(DIRECTADMIN, panel.account, plain(apex)))
            what = counted(len(found.remove), "zone")
            _log.warning("%s: %s removed: %s", panel.hostname, what, _names(found.remove))
            return ""
        return refusal_text(answer)


async def find_owned(api: NodeApi, panel: Panel) -> AsyncIterator[tuple[WireName, Version, Panel]]:
    """Yield the apex, the version and the owner of each zone that the server *panel* has sent."""
    with api.store.snapshot() as snapshot:
        async for apex, header in in_slices(snapshot.zones(), api.reactor):
            match owner_of(header):
                case Panel(panel.account, panel.hostname) as owner:
                    yield apex, (header.zone_id, header.serial), owner


def _names(apexes: Iterable[WireName]) -> str:
    return first_few(sorted(map(name_text, apexes)), SHOWN_MAX)
