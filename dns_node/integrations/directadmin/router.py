"""Handles the requests of DirectAdmin servers.

A reply with ``error=0`` means that the change is committed, and survives any later failure.
DirectAdmin never repeats a request, so a zone that is not saved raises an alarm.
"""

import base64
import binascii
import logging
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import partial
from io import BytesIO
from itertools import batched
from typing import Final

from twisted.internet.defer import DeferredLock
from twisted.internet.task import deferLater

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.zones import DropZone
from dns_node.diagnostics.errors import DnsNodeError, StoreError
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.printable import printable
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.apex import public_suffix
from dns_node.dns.zone.owner import (
    DIRECTADMIN,
    Panel,
    describe_owner,
    describe_owner_of,
    owner_of,
    owner_prefix,
)
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.features.accounts.accounts import find_actor
from dns_node.features.accounts.logins import LoginRefusal, Logins
from dns_node.features.accounts.session_cookies import refuse_other_sites
from dns_node.features.alarms.refused_changes import RefusedChanges, refusal_key
from dns_node.features.zone_files.load_run import ZonePush
from dns_node.features.zone_files.managed_files import ManagedFiles, guard_owner
from dns_node.integrations.directadmin import replies
from dns_node.integrations.directadmin.requests import (
    CheckLogin,
    DeleteZones,
    Exists,
    PanelError,
    PanelRequest,
    Probe,
    SaveZone,
    parse_request,
)
from dns_node.interfaces.http.router import HttpReply, HttpRequest
from dns_node.interfaces.refusal_statuses import STATUSES
from dns_node.service.access.refusals import explain_expiry
from dns_node.service.access.rules import PLAIN_HTTP, Need
from dns_node.service.actions.errors import ActionError
from dns_node.service.alarms import REMOVAL
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Refused, Unknown
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.system.threads import run_in_pool
from dns_node.transports.clients import LOOPBACK
from dns_node.wire.account_names import account_name
from dns_node.wire.names import ancestors, labels, name_text, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS

TIMEOUT_S: Final = 20.0
"""Time limit for retrying a change while there is no leader. DirectAdmin itself never retries."""
PAUSE_S: Final = 0.25
LOGGED_MAX: Final = 300
TOGETHER_MAX: Final = 200
"""Maximum number of zones deleted in one change."""
SHORT_OCTETS: Final = 64 * 1024
"""Request bodies larger than this are parsed in a thread."""
_STATUSES = STATUSES | {Code.ALREADY_EXISTS: 400, Code.CONFLICT: 400, Code.NEEDS_FORCE: 400}
"""The HTTP status of each code, as panels expect it."""
_CHALLENGE: Final = ("WWW-Authenticate", 'Basic realm="dns-node"')

Version = tuple[int, int]
"""The (zone id, serial) of a zone."""
Versions = Mapping[WireName, Version | None]
Change = Callable[[Versions, bool], Awaitable[Answer]]
"""Performs one attempt at a change. Its arguments are the versions that the zones had when their
locks were acquired (None: no such zone), and whether this attempt is a retry."""

_log = logging.getLogger("dns_node.directadmin")


# Decides whether a DirectAdmin server may create a zone. A new zone takes over all names at and
# below its apex from the enclosing zone. The enclosing zone must therefore delegate it, unless the
# same account owns both zones.
def rejection_reason(snapshot: ZoneSnapshot, apex: WireName, account: str) -> str | Message:
    """Return the reason why a DirectAdmin server logged in as *account* may not create a zone at
    *apex*, or '' if it may."""
    name = name_text(apex)
    plain = name.removesuffix(".")
    if len(labels(apex)) < 2 or public_suffix(plain) == plain:
        return (
            f"{name} is a public suffix: a zone for it would hide other people's domains; if that "
            "is meant, load its zone file on the console: LOAD FILE force"
        )
    above = snapshot.enclosing_zone(parent(apex))
    if above is None:
        return ""
    top, header = above
    owner = owner_of(header)
    if isinstance(owner, Panel) and owner.account == account:
        return ""
    for cut in ancestors(apex):
        if cut == top:
            break
        if NS in (snapshot.node(header.zone_id, cut) or {}):
            return ""
    return Message.quoting(
        "{name:public} is a name in {zone:public}, which belongs to {source:sender}; "
        "add NS records for {name:public} there first",
        name=name,
        zone=name_text(top),
        source=describe_owner_of(top, owner),
    )


class PanelRouter:
    """Executes the requests of DirectAdmin servers through the node's *api*."""

    def __init__(self, api: NodeApi, files: ManagedFiles, logins: Logins, refused: RefusedChanges):
        self._api, self._files, self._logins, self._refused = api, files, logins, refused
        self._locks: dict[WireName, DeferredLock] = {}
        """One lock per zone, so that changes to a zone are made in the order of arrival."""

    async def answer(self, request: HttpRequest) -> HttpReply:
        """Execute a DirectAdmin *request* and return the HTTP reply. Never raises: errors become
        error replies."""
        headers: tuple[tuple[str, str], ...] = ()
        try:
            status, body = 200, await self._run(request)
        except PanelError as error:
            status, body = error.status, replies.refusal(error.why)
            headers = (_CHALLENGE,) if status == 401 else ()
            if status in (401, 429):
                name, _ = _credentials(request.headers)
                self._api.refusals.note("DirectAdmin", name, request.address, error.why)
            else:
                asked, why = (printable(text[:LOGGED_MAX]) for text in (request.target, error.why))
                _log.warning("%s %s failed: %s", request.address, asked, why)
        except ActionError as error:
            self._api.refusals.note("DirectAdmin", "", request.address, error.summary)
            status, body = _STATUSES[error.code], replies.refusal(error.summary)
        except DnsNodeError as error:
            status, body = 503, replies.refusal(str(error))
        except Exception as error:
            _log.error("a request failed", exc_info=error)
            status, body = 500, replies.refusal("internal error; see the node's log")
        return HttpReply(status, body, "text/plain; charset=utf-8", headers)

    def find_account(self, headers: Mapping[str, str]) -> str:
        """Return the account that the credentials in *headers* identify, or '' if there is none.

        If the credentials have a password that is still to be verified, return a placeholder name
        that no account has. The real name is not used, because anybody can send an unverified
        password.
        """
        name, secret = _credentials(headers)
        with suppress(DnsNodeError), self._api.store.snapshot() as snapshot:
            actor = find_actor(snapshot, secret, DIRECTADMIN, "")
            if actor is not None and actor.name == name:
                return name
            if self._logins.is_proven(name, secret):
                return name
            if self._logins.may_check(name, ""):
                return f"{name} with a password"
        return ""

    async def _run(self, request: HttpRequest) -> bytes:
        await self._wait_for_store()
        await self._api.store.is_current()  # Changes are refused later if it is not.
        actor = await self._authenticate(request)
        arguments = request.method, request.target, request.body
        wanted: PanelRequest
        if len(request.body) > SHORT_OCTETS:
            wanted = await run_in_pool(self._api.reactor, parse_request, *arguments)
        else:
            wanted = parse_request(*arguments)
        match wanted:
            case CheckLogin():
                return replies.LOGIN_OK
            case Probe():
                return replies.PROBE_OK
            case Exists():
                return self._find(actor, wanted)
            case SaveZone():
                await self._save(actor, wanted)
            case DeleteZones():
                await self._delete(actor, wanted)
        await self._refused.try_to_save()
        return replies.DONE

    async def _wait_for_store(self) -> None:
        """Wait until the store is open; it is closed while a Raft snapshot is installed. Raises
        StoreError after `TIMEOUT_S`."""
        end_s = self._api.clock.monotonic() + TIMEOUT_S
        while True:
            try:
                self._api.store.open_machine()
                return
            except StoreError:
                if self._api.clock.monotonic() >= end_s:
                    raise
            await deferLater(self._api.reactor, PAUSE_S)

    async def _authenticate(self, request: HttpRequest) -> Actor:
        """Return the authenticated actor of *request*. Raises PanelError if authentication
        fails."""
        if REMOVAL in self._api.alarms.by_subject():
            raise PanelError(503, "this node was removed from its cluster; ask another one")
        refuse_other_sites(request.method, request.headers)
        name, secret = _credentials(request.headers)
        if not secret:
            raise PanelError(401, "an account and its token are needed")
        with self._api.store.snapshot() as snapshot:
            found: Actor | LoginRefusal | None = find_actor(
                snapshot, secret, DIRECTADMIN, request.address
            )
        if not isinstance(found, Actor) or found.name != name:
            found = await self._logins.authenticate_program(
                name, secret, DIRECTADMIN, request.address
            )
        if isinstance(found, LoginRefusal):
            raise PanelError(429 if found.wait_s else 401, found.why)
        is_private = request.is_secure or LOOPBACK.lists(request.address)
        now_ms = self._api.store.now_ms()
        if not is_private and not found.may(Need(PLAIN_HTTP), now_ms):
            expiry = explain_expiry(found.rules, now_ms, partial(found.may, Need(PLAIN_HTTP)))
            what = "use HTTPS, or give the account the rule: allow plain-http"
            raise PanelError(403, f"{name} may not use plain HTTP{expiry}; {what}")
        return found

    def _find(self, actor: Actor, wanted: Exists) -> bytes:
        now_ms, zone = self._api.store.now_ms(), plain(wanted.apex)
        if not any(actor.may(Need(verb, zone), now_ms) for verb in ("create", "read")):
            expiry = explain_expiry(actor.rules, now_ms, partial(actor.may, Need("create", zone)))
            raise PanelError(403, f"{actor.name} has no right to create {zone}{expiry}")
        with self._api.store.snapshot() as snapshot:
            return replies.existence(
                snapshot,
                wanted.apex,
                has_parent=wanted.has_parent,
                has_owner=self._api.settings.directadmin.has_owner_check,
            )

    async def _save(self, actor: Actor, wanted: SaveZone) -> None:
        panel = Panel(actor.name, wanted.hostname, wanted.username)
        options = Options(reason=f"sent by {wanted.hostname or actor.name}")
        before = self._version(wanted.apex)

        async def save(versions: Versions, _: bool) -> Answer:
            nonlocal before
            before = versions[wanted.apex]
            if before is None:
                with self._api.store.snapshot() as snapshot:
                    objection = rejection_reason(snapshot, wanted.apex, actor.name)
                if objection:
                    return Refused.because(Code.CONFLICT, objection)
            report = await self._files.load_text(
                wanted.apex,
                BytesIO(wanted.text),
                options,
                actor,
                sending=ZonePush(panel, before),
            )
            if report.problems:
                return report.refusal or Refused(Code.CONFLICT, report.problems)
            if not report.answers:
                return Refused.because(Code.CONFLICT, "this node is stopping; ask another one")
            return report.answers[0]

        try:
            await self._make(actor, (wanted.apex,), save)
        except Exception as error:
            self._raise_alarm(wanted.apex, before, panel, str(error))
            if isinstance(error, PanelError) and error.status != 503:
                await self._refused.try_to_save()
            raise
        self._end_alarms(wanted.apex, panel)

    def _raise_alarm(self, apex: WireName, before: Version | None, panel: Panel, why: str) -> None:
        """Report that the zone at *apex* was not saved, unless it has changed from the version
        *before*: DirectAdmin sends each zone to all nodes."""
        (key, foreign_key), console = _refusal_keys(apex, panel), ""
        zone = self._api.store.shared_snapshot().zone(apex)
        if zone and not zone.origin.startswith(owner_prefix(panel)):
            key, owner = foreign_key, owner_of(zone)
            if isinstance(owner, Panel) and owner.account == panel.account:
                names = f"{panel.account} {owner.hostname or '-'} {panel.hostname or '-'}"
                console = f"If the server was only renamed, run ZONE hand-over {names} instead."
        text = (
            f"The zone {plain(apex)} from {describe_owner(panel)} is not published until you "
            f"correct this and save it in DirectAdmin again: {why[:600].removesuffix('.')}."
        )
        self._refused.note(key, panel.account, text, console, ZoneIs(apex, *(before or (None,))))

    def _end_alarms(self, apex: WireName, panel: Panel) -> None:
        for key in _refusal_keys(apex, panel):
            self._refused.end(key)

    async def _delete(self, actor: Actor, wanted: DeleteZones) -> None:
        """Delete as many of the requested zones as allowed; raise PanelError with the reasons if
        any were refused."""
        panel = Panel(actor.name, wanted.hostname)
        for apex in wanted.apexes:  # The server gives up its claim, even if the zone stays.
            self._refused.end(_refusal_keys(apex, panel)[1])
        refused: list[PanelError] = []
        for batch in batched(wanted.apexes, TOGETHER_MAX):
            refused += await self._drop(actor, batch, panel)
        if refused:
            raise PanelError(refused[0].status, "; ".join(error.why for error in refused))

    async def _drop(
        self, actor: Actor, apexes: tuple[WireName, ...], panel: Panel
    ) -> list[PanelError]:
        """Delete the zones at *apexes* in one change or, if that is refused, one by one. Return the
        errors for the zones that were not deleted."""

        async def drop(before: Versions, is_repeated: bool) -> Answer:
            # Since the last attempt, a zone may have been recreated through another node.
            conditions = tuple(
                ZoneIs(apex, *(version or (None,)))
                for apex, version in before.items()
                if is_repeated and self._version(apex) is not None
            )
            edits = guard_owner(Edits(tuple(map(DropZone, apexes)), conditions), panel)
            return await self._api.store.change(actor, edits)

        try:
            await self._make(actor, apexes, drop)
        except PanelError as error:
            if len(apexes) == 1 or error.status == 503:
                return [error]
            return [each for apex in apexes for each in await self._drop(actor, (apex,), panel)]
        for apex in apexes:
            self._end_alarms(apex, panel)
        return []

    def _version(self, apex: WireName) -> Version | None:
        """Return the version of the zone at *apex*, or None if there is no such zone."""
        with self._api.store.snapshot() as snapshot:
            zone = snapshot.zone(apex)
        return None if zone is None else (zone.zone_id, zone.serial)

    async def _make(self, actor: Actor, apexes: tuple[WireName, ...], change: Change) -> None:
        """Run *change* while holding the locks of the zones at *apexes*. Retries until `TIMEOUT_S`
        while the outcome is unknown or the refusal is temporary. Raises PanelError unless the
        change is committed."""
        for apex in sorted(apexes):  # Lock in a fixed order to avoid deadlock.
            await self._locks.setdefault(apex, DeferredLock()).acquire()
        try:
            end_s = self._api.clock.monotonic() + TIMEOUT_S
            while behind := await self._api.store.refuse_if_behind():
                if self._api.clock.monotonic() >= end_s:
                    raise PanelError(503, "; ".join(behind.reasons))
                await deferLater(self._api.reactor, PAUSE_S)
            before = {apex: self._version(apex) for apex in apexes}
            answer = await change(before, False)
            while _should_retry(answer) and self._api.clock.monotonic() < end_s:
                await deferLater(self._api.reactor, PAUSE_S)
                answer = await change(before, True)
        finally:
            for apex in apexes:
                self._locks[apex].release()
                if not self._locks[apex].locked:
                    del self._locks[apex]
        answer = self._api.store.readable(actor, answer)
        if isinstance(answer, Unknown):
            raise PanelError(503, f"{answer.why}; the outcome is not known: send it again")
        if isinstance(answer, Refused):
            raise PanelError(_STATUSES[answer.code], "; ".join(answer.reasons))


def _refusal_keys(apex: WireName, panel: Panel) -> tuple[str, str]:
    """Return the keys for a refusal to the zone's owner, which may get another host name, and for
    one to another server, which may share the owner's account."""
    key = partial(refusal_key, DIRECTADMIN, panel.account)
    return key(plain(apex)), key(f"{plain(apex)}@{panel.hostname}")


def _should_retry(answer: Answer) -> bool:
    return isinstance(answer, Unknown) or (isinstance(answer, Refused) and answer.is_temporary)


def _credentials(headers: Mapping[str, str]) -> tuple[str, str]:
    """Return the user name and secret of HTTP basic authentication; each is '' if missing."""
    kind, _, given = headers.get("authorization", "").partition(" ")
    if kind.lower() != "basic":
        return "", ""
    try:
        name, _, secret = base64.b64decode(given.strip(), validate=True).decode().partition(":")
    except binascii.Error, UnicodeDecodeError:
        return "", ""
    return account_name(name), secret
