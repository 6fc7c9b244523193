"""Manages the process that transfers secondary zones from their primaries (`processes.copying`),
and commits the results to the Raft log."""

from collections.abc import Iterator
from contextlib import closing
from itertools import count, islice
from pathlib import Path
from typing import Any, Final

import msgspec
from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.task import deferLater

from dns_node.cluster.members.local_member import LocalMember
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.secondary_section import SecondarySection
from dns_node.config.shared_settings import is_in_file
from dns_node.control.channel_processes import ChannelProcesses, ProcessStart
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.messages import Hint, Message
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.features.statistics.cluster_statistics import MemberReadings
from dns_node.features.statistics.readings import FILE_ZONES_MAX, Readings
from dns_node.features.transfers.processes.copy_list import (
    CheckEnded,
    CopyReport,
    Follow,
    RefreshCommand,
    RefreshStatus,
    Retransfer,
    StaleZones,
    Taken,
    Transferred,
    plain_keys,
)
from dns_node.features.transfers.processes.expired_zones import ExpiredZones, forget_expired
from dns_node.features.transfers.processes.zone_tables import STATES, ZoneTable
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.features.transfers.secondary_zone_list import SecondaryZoneReconciler
from dns_node.features.transfers.unlisted_zones import NAMES_MAX, OtherLists
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, alarm_check, failure_of
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.status import NodeStatus, reports
from dns_node.system.typed_messages import parse_message
from dns_node.transfers.secondary_zone_state import BUCKETS, CopyState, StalePage, parse_state
from dns_node.wire.key_names import canonical_key_name, key_text
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.tsig import TsigKey

SUBJECT: Final = "copies"
STORING: Final = failure_of("taking copied zones", Audience.CLUSTER).about()
EXITING: Final = AlarmKind(SUBJECT, place=Place("setting", "transfers.secondaries")).about()
NOT_REFRESHED: Final = AlarmKind("copy", Audience.CLUSTER, Place("secondary_zone"))
BACKLOG: Final = AlarmKind("backlog", Audience.CLUSTER, Place("setting", "transfers.secondaries"))
RETRANSFER_TIMEOUT_S: Final = 20.0
"""Timeout for `RETRANSFER`."""
SETTINGS_TIMEOUT_S: Final = 5.0
"""Maximum time to wait until the process has been sent changed settings."""
LEADER_POLL_S: Final = 5.0
"""Interval at which other nodes ask the leader which zones it could not refresh."""

_MODULE: Final = "dns_node.features.transfers.processes.copying"


def describe_failure(apex: WireName, why: str) -> Message:
    """Return *why* a transfer failed. It may name the primaries, so only readers see it."""
    name, fallback = name_text(apex), "The zone was not transferred."
    return Message.quoting("{why:data}", fallback, why=why, zone=name, owner=name, type="ANY")


class SecondaryZones:
    """Secondary zones: transfers them from their primaries, and keeps them fresh."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember, readings: MemberReadings):
        self._readings = readings
        self._reactor, self._api, self._member = reactor, api, member
        self._processes = ChannelProcesses(
            reactor, _MODULE, "refreshes the", self._take, world=api.world
        )
        self._sent_state: Any = None
        self._status = RefreshStatus({})
        self._unsent: list[RefreshCommand] = []
        self._polled_s = float("-inf")
        self._is_leading = False
        self._log = SecondaryZoneWriter(api)
        self._lists = SecondaryZoneReconciler(api, self._log, self._ask_for_lists)
        self._expired = ExpiredZones(Path(api.launch.node.data_dir))
        self._numbers = count(1)
        self._asked: dict[int, Deferred[str]] = {}

    # ---- the process

    def has_work(self) -> bool:
        """Return whether the settings name secondary zones."""
        return bool(self._api.settings.transfers.secondaries)

    @task(
        "following catalogs",
        interval_s=1.0,
        has_work=has_work,
        follows_settings=True,
        audience=Audience.CLUSTER,
    )
    async def list_zones(self) -> bool:
        """Keep the list of secondary zones in line with the settings and the catalogs."""
        log = self._member.log
        is_leading = log.is_formed() and log.is_leading()
        return not self._api.waiting() and await self._lists.look(is_leading=is_leading)

    @task("copying zones", interval_s=1.0, has_work=has_work, follows_settings=True)
    def look(self) -> None:
        """Start or stop the process, and send it any changed configuration. Raises StoreError while
        the store is closed."""
        if self._api.waiting():
            return  # The store of this node may be old, or still empty.
        settings, node = self._api.settings, self._api.launch.node
        secondaries = settings.transfers.secondaries
        wanted = {}
        if secondaries and not self._member.members.is_removed:
            wanted[SUBJECT] = ProcessStart({
                "data_dir": node.data_dir,
                "node": node.id,
                "log_level": settings.logging.level,
                "log_format": settings.logging.format,
                "log_time_zone": settings.logging.time_zone,
            }, {})  # fmt: skip
        pids = self._processes.pids
        self._processes.look(wanted)
        is_leading = self._member.log.is_formed() and self._member.log.is_leading()
        if wanted and (pids, self._is_leading) != (self._processes.pids, is_leading):
            self._api.alarms.doubt(
                lambda subject: subject.kind in (NOT_REFRESHED, BACKLOG, STORING.kind)
            )
        self._is_leading = is_leading
        if not wanted or not is_leading:
            self._api.alarms.note_failure(STORING, None)
        if (pid := self._processes.pids.get(SUBJECT)) is not None:
            self._configure(pid, is_leading)
        elif not wanted:
            self._status = RefreshStatus({})
            forget_expired(Path(node.data_dir))

    def _configure(self, pid: int, is_leading: bool) -> None:
        keys, limits = self._find_keys(), self._api.settings.limits
        orders = Follow(
            plain_keys(keys),
            is_leading,
            self._lists.is_listed,
            limits.zone_file_records,
            limits.zone_file_mib << 20,
            self._api.sources.addresses,
        )
        if self._sent_state is None or pid != self._sent_state[0]:
            self._unsent.clear()
        if (state := (pid, orders, keys)) != self._sent_state:
            self._sent_state = state
            self._unsent.append(orders)
        self._send()

    def _find_keys(self) -> list[TsigKey]:
        names = {canonical_key_name(key) for key in self._lists.keys if key}
        if not names:
            return []
        with self._api.store.snapshot() as snapshot:
            known = self._member.keys.keys
            found = [
                open_key(snapshot, name, sealed, known)
                for name, sealed in tsig_accounts(snapshot)
                if name in names
            ]
        return [key for key in found if key is not None]

    def _take(self, _name: str, message: dict[str, Any]) -> None:
        match parse_message(message, CopyReport):
            case Transferred(number, path):
                done = ensureDeferred(self._api.alarms.watch(STORING, self._log.take(Path(path))))
                done.addErrback(lambda failure: AlarmText.of(failure.value) or "internal error")
                done.addCallback(lambda why: self._answer(number, why))
            case RefreshStatus() as status:
                self._status = status
            case CheckEnded(number, why):
                if (asked := self._asked.pop(number, None)) is not None:
                    asked.callback(why)

    def _answer(self, number: int, why: str) -> None:
        self._send(Taken(number, Hint(why[:1000], AlarmText.of(why).summary[:1000])))

    def _send(self, *commands: RefreshCommand) -> None:
        """Send *commands*. Those that don't fit into the channel wait for the next call."""
        self._unsent += commands
        while self._unsent and self._processes.tell(SUBJECT, msgspec.to_builtins(self._unsent[0])):
            del self._unsent[0]

    async def wait_for(self, *entries: SecondarySection) -> None:
        """Wait until the process has been sent the settings, and they have *entries*, for at most
        `SETTINGS_TIMEOUT_S`."""
        end_s = self._reactor.seconds() + SETTINGS_TIMEOUT_S
        while self._reactor.seconds() < end_s and not self._has_sent(entries):
            await deferLater(self._reactor, 0.1)

    def _has_sent(self, entries: tuple[SecondarySection, ...]) -> bool:
        listed = self._api.settings.transfers.secondaries
        if not listed or not all(entry in listed for entry in entries):
            return not entries
        if self._sent_state is None or not self._lists.is_current:
            return False
        pid, _, keys = self._sent_state
        return (pid, keys) == (self._processes.pids.get(SUBJECT), self._find_keys())

    async def retransfer(self, apex: WireName) -> str:
        """Transfer a zone again in full; return an error message or ''."""
        await self.wait_for()
        if SUBJECT not in self._processes.pids:
            return "this node has no secondary zones"
        number = next(self._numbers)
        asked: Deferred[str] = Deferred()
        self._asked[number] = asked
        self._send(Retransfer(name_text(apex), number))
        timer = self._reactor.callLater(RETRANSFER_TIMEOUT_S, self._give_up, number)
        why = await asked
        if timer.active():
            timer.cancel()
        return why

    def _give_up(self, number: int) -> None:
        if (asked := self._asked.pop(number, None)) is not None:
            asked.callback("the transfer is still running; STATUS will report it if it fails")

    @reports(NodeStatus, "copies")
    def summary(self) -> str:
        """Return the number of secondary zones, and how many have each problem."""
        return ", ".join(f"{n} {what}".strip() for what, n in self._status.counts.items() if n)

    def states(self) -> Iterator[CopyState]:
        """Yield the state of each secondary zone, as known to this node."""
        if SUBJECT in self._processes.pids:
            with closing(ZoneTable(Path(self._api.launch.node.data_dir), STATES)) as table:
                yield from filter(None, (parse_state(value) for _, _, value in table.rows()))

    def has_state(self, apex: WireName) -> bool:
        """Return whether `states` includes the zone at *apex*."""
        with closing(ZoneTable(Path(self._api.launch.node.data_dir), STATES)) as table:
            return SUBJECT in self._processes.pids and bool(table.get([apex]))

    # ---- other nodes

    @reports(Readings, "file_secondaries")
    def listed_in_file(self) -> list[str] | None:
        """Return the entries of this node's file; see `Readings.file_secondaries`."""
        settings = self._api.settings
        entries = settings.transfers.secondaries if is_in_file(settings, SECONDARIES) else ()
        if len(entries) > FILE_ZONES_MAX:
            return None
        return [one.zone for one in entries if parse_name(one.zone) not in self._expired.read()]

    async def _ask_for_lists(self) -> OtherLists:
        others = [
            m for m in self._api.members() if m.node != self._api.node_id and m.role != "edge"
        ]
        answers = await self._readings.ask(each.node for each in others if each.is_connected)
        lists = {node: getattr(each, "file_secondaries", None) for node, each in answers.items()}
        return OtherLists(
            frozenset(zone for each in lists.values() for zone in each or ()),
            all(lists.get(each.node) is not None for each in others if each.role == "voter"),
        )

    @reports(Readings, "stale_copies")
    def stale(self) -> dict[str, float] | None:
        """Return the zones that the leader could not check; see `Readings.stale_copies`."""
        page = self._status.page if self._is_leading else None
        return page.ages_s if page and page.end - page.start == BUCKETS else None

    @reports(Readings, "stale_page")
    def stale_page(self) -> StalePage | None:
        """Return some stale zones, if they exceed one report; see `Readings.stale_page`."""
        return self._status.page if self._is_leading and self.stale() is None else None

    @task("hearing of copied zones", interval_s=1.0, has_work=has_work)
    async def poll_leader(self) -> None:
        """Ask the leader which zones it could not check."""
        if self._is_leading or SUBJECT not in self._processes.pids:
            return
        now_s, leader = self._reactor.seconds(), self._member.replica.status().leader
        if leader == self._api.node_id:
            return  # This node was elected since the last `look`.
        if leader and now_s - self._polled_s >= LEADER_POLL_S:
            await self._ask(leader)
            self._polled_s = now_s

    async def _ask(self, leader: str) -> None:
        answer = (await self._readings.ask([leader])).get(leader)
        theirs = getattr(answer, "file_secondaries", None)
        if theirs is not None and set(self.listed_in_file() or ()).difference(theirs):
            return  # The leader may not check all zones of this node, which then does so itself.
        stale = getattr(answer, "stale_copies", None)
        if page := getattr(answer, "stale_page", None) if stale is None else StalePage(stale):
            self._send(StaleZones(page))

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return the alarms about secondary zones, by subject."""
        found: dict[Subject, str] = {
            kind.about(name): AlarmText.of(text)
            for kind, texts in (
                (BACKLOG, self._status.backlogs),
                (NOT_REFRESHED, self._status.alarms),
            )
            for name, text in texts.items()
        }
        found |= self._find_missing_keys() | self._lists.problems
        if self._processes.failing():
            text = "secondary zones are not refreshed: their helper process keeps exiting"
            found[EXITING] = f"{text}. The log says why."
        return found

    def _find_missing_keys(self) -> dict[Subject, str]:
        if self._sent_state is None or not self._is_leading or not self._processes.pids:
            return {}  # Edges never have keys.
        names = {key_text(key.name) for key in self._sent_state[2]}
        missing = {key for key in self._lists.keys if key and canonical_key_name(key) not in names}
        entries = self._api.settings.transfers.secondaries if missing else ()
        return {
            NOT_REFRESHED.about(one.zone): AlarmText.with_hints(
                f"the zone {one.zone} is not copied by this node: it can't read the TSIG key "
                f"{one.key}.",
                console="ACCOUNT lists the keys; only voters can read them.",
                page="Check that an account has this key; only voters can read keys.",
            )
            for one in islice((each for each in entries if each.key in missing), NAMES_MAX)
        }

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Stop the transfer process."""
        self._processes.look({})
