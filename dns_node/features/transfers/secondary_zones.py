"""Manages the process that transfers secondary zones from their primaries (`processes.copying`),
and commits the results to the Raft log."""

from collections.abc import Collection, Iterator
from contextlib import closing
from itertools import count, islice
from operator import attrgetter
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
from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.owner import compose_owner
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.features.statistics.cluster_statistics import MemberReadings
from dns_node.features.statistics.readings import FILE_ZONES_MAX, Readings
from dns_node.features.transfers.processes.copy_list import (
    Awaited,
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
from dns_node.features.transfers.processes.refresh_alarms import (
    EXPIRED,
    NOT_REFRESHED,
    restore_alarm,
)
from dns_node.features.transfers.processes.zone_tables import ROWS_AT_ONCE, STATES, ZoneTable
from dns_node.features.transfers.secondary_entries import Source, entries_in_file, entries_of
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.features.transfers.secondary_zone_list import SecondaryZoneReconciler
from dns_node.features.transfers.unlisted_zones import OtherLists
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, alarm_check, failure_of
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.status import NodeStatus, reports
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.system.typed_messages import parse_message
from dns_node.transfers.secondary_zone_state import CopyState, StalePage, parse_state
from dns_node.wire.key_names import canonical_key_name, key_text
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.tsig import TsigKey

SUBJECT: Final = "copies"
STORING: Final = failure_of("taking copied zones", Audience.CLUSTER).about()
EXITING: Final = AlarmKind(SUBJECT, place=Place("setting", "transfers.secondaries")).about()
MISSING_KEY: Final = AlarmKind("copies with key", Audience.CLUSTER, Place("accounts"))
UNSAVED: Final = AlarmKind("copies not saved", place=Place("cluster"), delay_s=5.0).about()
BACKLOG: Final = AlarmKind("backlog", Audience.CLUSTER, Place("setting", "transfers.secondaries"))
RETRANSFER_TIMEOUT_S: Final = 20.0
"""Timeout for `RETRANSFER`."""
SETTINGS_TIMEOUT_S: Final = 5.0
"""Maximum time to wait until the process has been sent changed settings."""
AGES_TIMEOUT_S: Final = 20.0
"""Maximum time for which a new node delays its first answer, to learn which zones have expired."""
LEADER_POLL_S: Final = 5.0
"""Interval at which other nodes ask the leader which zones it could not refresh."""
MANY_AWAITED: Final = 1000
"""Number of awaited members that a follower always sends to its process at once."""
STALLED_S: Final = 10.0
"""The leader counts as stalled if the number of awaited members is the same for this long."""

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
        self._status = RefreshStatus([])
        self._unsent: list[RefreshCommand] = []
        self._polled_s = self._progress_s = float("-inf")
        self._awaited_number = 0
        """The number of awaited members, which last changed at `_progress_s`."""
        self._is_leading = self._is_caught_up = False
        self._key_names: tuple[object, set[str]] = None, set()
        """The keys that a version of the entries names."""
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
        has_more = not self._api.waiting() and await self._lists.look(is_leading=is_leading)
        self._send()
        return has_more

    @task("copying zones", interval_s=1.0, has_work=has_work, follows_settings=True)
    def look(self) -> None:
        """Start or stop the process, and send it any changed configuration. Raises StoreError while
        the store is closed."""
        if self._api.waiting() and not self._is_caught_up:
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
            kinds = NOT_REFRESHED, EXPIRED, MISSING_KEY, BACKLOG, STORING.kind
            names = {each.subject for each in kinds}
            self._api.alarms.doubt(lambda subject: subject.kind.subject in names)
        self._is_leading = is_leading
        if not wanted or not is_leading:
            self._api.alarms.note_failure(STORING, None)
        if (pid := self._processes.pids.get(SUBJECT)) is not None:
            self._configure(pid, is_leading)
        elif not wanted:
            self._status = RefreshStatus([])
            forget_expired(Path(node.data_dir))

    def _configure(self, pid: int, is_leading: bool) -> None:
        keys, limits = self._find_keys(), self._api.settings.limits
        orders = Follow(
            plain_keys(keys),
            is_leading,
            entries_in_file(self._api.settings),
            limits.zone_file_records,
            limits.zone_file_mib << 20,
            self._api.sources.addresses,
        )
        if self._sent_state is None or pid != self._sent_state[0]:
            self._unsent.clear()
            self._lists.unsent = dict.fromkeys(self._lists.awaited)
        if (state := (pid, orders, keys)) != self._sent_state:
            self._sent_state = state
            self._unsent.append(msgspec.structs.replace(orders, told=self._api.alarms.remembered))
        self._send()

    def _named_keys(self) -> set[str]:
        if (entries := self._api.settings.transfers.secondaries) is not self._key_names[0]:
            self._key_names = entries, set(filter(None, map(attrgetter("key"), entries)))
        return self._key_names[1]

    def _find_keys(self) -> list[TsigKey]:
        names = set(map(canonical_key_name, self._named_keys()))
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
        """Send the awaited members that have changed, and *commands*. What does not fit into the
        channel waits for the next call."""
        awaited, changed = self._lists.awaited, self._lists.unsent
        while changed and SUBJECT in self._processes.pids and not self._is_left_to_leader():
            some = list(islice(changed, ROWS_AT_ONCE))
            owners = {name_text(a): compose_owner(awaited[a]) if a in awaited else "" for a in some}
            if not self._processes.tell(SUBJECT, msgspec.to_builtins(Awaited(owners))):
                break
            for apex in some:
                del changed[apex]
        self._unsent += commands
        while self._unsent and self._processes.tell(SUBJECT, msgspec.to_builtins(self._unsent[0])):
            del self._unsent[0]

    def _is_left_to_leader(self) -> bool:
        """Return whether another node leads and is transferring many awaited members. The process
        here could only watch, so it learns of them as they are stored, or when the leader
        stalls."""
        now_s, number = self._reactor.seconds(), len(self._lists.awaited)
        if number != self._awaited_number:
            self._awaited_number, self._progress_s = number, now_s
        is_progressing = 0 <= now_s - self._progress_s < STALLED_S
        return number > MANY_AWAITED and is_progressing and not self._member.log.is_leading()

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
        if self._sent_state is None:
            return False
        pid, orders, keys = self._sent_state
        is_current = orders.in_file == entries_in_file(self._api.settings)
        return is_current and (pid, keys) == (self._processes.pids.get(SUBJECT), self._find_keys())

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

    def source(self, snapshot: LmdbSnapshot, apex: WireName) -> Source | None:
        """Return where the zone at *apex* is transferred from; None if no entry covers it."""
        return entries_of(self._api.settings).source(snapshot, apex, self._lists.awaited.get(apex))

    def awaited_members(self) -> list[WireName]:
        """Return the members of catalogs that have not been transferred yet."""
        return list(self._lists.awaited)

    def states(self) -> Iterator[CopyState]:
        """Yield the state of each secondary zone, as known to this node."""
        with self._open_states() as table, self._api.store.snapshot() as snapshot:
            values = (value for _, apex, value in table.rows() if self.source(snapshot, apex))
            yield from filter(None, map(parse_state, values))

    def states_of(self, apexes: Collection[WireName]) -> dict[WireName, CopyState]:
        """Return the states of those *apexes* that have one; `ROWS_AT_ONCE` at most."""
        with self._open_states() as table:
            values = table.get(apexes)
        return {apex: state for apex, value in values.items() if (state := parse_state(value))}

    def _open_states(self) -> closing[ZoneTable]:
        return closing(ZoneTable(Path(self._api.launch.node.data_dir), STATES))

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

    @reports(Readings, "stale_page")
    def stale_page(self) -> StalePage | None:
        """Return zones that the leader could not check; see `Readings.stale_page`."""
        return self._status.page if self._is_leading else None

    @reports(Readings, "heard_page")
    def heard_page(self) -> StalePage | None:
        """Return what this node knows about stale zones; see `Readings.heard_page`."""
        return None if self._is_leading else self._status.page

    async def learn_ages(self) -> None:
        """Wait until a node that has caught up knows which zones have expired. Until it answers
        queries for the first time, it would otherwise serve them all."""
        self._is_caught_up, end_s = True, self._reactor.seconds() + AGES_TIMEOUT_S
        while self.has_work() and not self._api.is_answering() and self._reactor.seconds() < end_s:
            if self._status.is_informed or self._member.log.is_leading():
                return
            await deferLater(self._reactor, 0.1)

    @task("hearing of copied zones", interval_s=1.0, has_work=has_work)
    async def poll(self) -> None:
        """Ask the leader which zones it could not check. A leader that does not know how old its
        failing zones are asks the others."""
        now_s, leader = self._reactor.seconds(), self._member.replica.status().leader
        is_due = now_s - self._polled_s >= LEADER_POLL_S or not self._status.is_informed
        if self._status.page is None or not is_due:
            return
        if self._is_leading and self._status.needs_ages:
            others = (m.node for m in self._api.members() if m.is_connected and m.node != leader)
            for answer in (await self._readings.ask(others)).values():
                if page := getattr(answer, "heard_page", None):
                    self._send(StaleZones(page))
        elif not self._is_leading and leader and leader != self._api.node_id:
            await self._ask(leader)
        else:
            return
        self._polled_s = now_s

    async def _ask(self, leader: str) -> None:
        answer = (await self._readings.ask([leader])).get(leader)
        theirs = getattr(answer, "file_secondaries", None)
        if theirs is not None and set(self.listed_in_file() or ()).difference(theirs):
            return  # The leader may not check all zones of this node, which then does so itself.
        if page := getattr(answer, "stale_page", None):
            self._send(StaleZones(page))

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return the alarms about secondary zones, by subject."""
        found = dict[Subject, str](map(restore_alarm, self._status.alarms))
        found |= {BACKLOG.about(name): AlarmText.of(t) for name, t in self._status.backlogs.items()}
        found |= self._find_missing_keys() | self._lists.problems
        found[EXPIRED.about()] = self._status.expired
        if why := self._status.unsaved:
            found[UNSAVED] = f"the state of the secondary zones can't be saved: {why}."
        if self._processes.failing():
            text = "secondary zones are not refreshed: their helper process keeps exiting"
            found[EXITING] = f"{text}. The log says why."
        return found

    def _find_missing_keys(self) -> dict[Subject, str]:
        if self._sent_state is None or not self._is_leading or not self._processes.pids:
            return {}  # Edges never have keys.
        names, found = {key_text(key.name) for key in self._sent_state[2]}, dict[Subject, str]()
        for key in (each for each in self._named_keys() if canonical_key_name(each) not in names):
            zones = [one.zone for one in self._api.settings.transfers.secondaries if one.key == key]
            what = f"{counted(len(zones), 'zone')}, such as" if zones[1:] else "the zone"
            found[MISSING_KEY.about(key)] = AlarmText.with_hints(
                f"this node can't read the TSIG key {key}, so it does not copy {what} {zones[0]}",
                console="ACCOUNT lists the keys; only voters can read them.",
                page="Check that an account has this key; only voters can read keys.",
            )
        return found

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Stop the transfer process."""
        self._processes.look({})
