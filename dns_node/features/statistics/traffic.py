"""Schedules the recording and saving of this node's traffic, and exchanges reports with peers."""

import logging
from collections import Counter
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from dns_node.cluster.members.local_member import LocalMember
from dns_node.config.devices_section import Sender
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.features.statistics.cluster_statistics import MemberStatistics
from dns_node.features.statistics.files import TrafficFiles
from dns_node.features.statistics.history import Report
from dns_node.features.statistics.messages import Question, parse_message
from dns_node.features.statistics.readings import OwnStatistics
from dns_node.features.statistics.recorder import READ, Recorder
from dns_node.query_log.ignored_queries import ClientSet, Ignored
from dns_node.query_log.privacy import LogPrivacy
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.slices import in_slices
from dns_node.service.workers import Workers
from dns_node.system.threads import run_in_pool
from dns_node.wire.names import name_text, parse_name

_log = logging.getLogger("dns_node.statistics")


class TrafficStatistics:
    """Records the traffic of this node, and collects the other members' reports."""

    def __init__(
        self, reactor: Any, api: NodeApi, member: LocalMember, workers: Workers, own: OwnStatistics
    ):
        self._own = own
        self._reactor, self._api, self._workers = reactor, api, workers
        self._exchange = member.serve_questions("traffic", self._answer)
        self._recorder = Recorder(
            TrafficFiles(Path(api.launch.node.data_dir)), partial(workers.totals, READ),
            api.ask_workers, lambda: api.store.now_ms() / 1000, api.clock.monotonic,
            own.memory_octets,
        )  # fmt: skip
        self._has_started = self._is_unrecorded = self._is_unsaved = False

    @task("taking statistics", interval_s=1.0)
    def look(self) -> None:
        """Take a sample of the counters."""
        self._has_started = True
        self._own.sample()
        self._follow_switch()

    @task("recording the traffic", interval_s=1.0, has_work=lambda self: self._recorder.is_due())
    async def record(self) -> None:
        """Add the recent traffic to the history when that is due, or has failed."""
        if self._is_unrecorded or self._recorder.is_due():
            await self._record()

    async def _record(self) -> None:
        self._is_unrecorded = True
        is_answering = len(self._workers.absent()) < len(self._workers)
        sampled = await self._recorder.record(is_answering=is_answering)
        self._is_unrecorded = False
        if any(sampled):
            with suppress(StoreError):  # A closed store has an alarm of its own.
                self._recorder.add_zones(await self._count_by_zone(sampled))

    async def _count_by_zone(self, sampled: list[Mapping[str, int]]) -> dict[str, int]:
        """Return the queries for the *sampled* names, by the closest hosted zone of each."""
        queries = Counter[bytes]()
        names = (each for table in sampled for each in table.items())
        with self._api.store.snapshot() as snapshot:
            async for name, number in in_slices(names, self._reactor):
                if zone := snapshot.enclosing_zone(parse_name(name)):
                    queries[zone[0]] += number
        return {name_text(apex): number for apex, number in queries.items()}

    @task(
        "saving the statistics", interval_s=1.0, has_work=lambda self: self._recorder.is_save_due()
    )
    async def save(self) -> None:
        """Write the history to disk when that is due, or has failed."""
        if self._is_unsaved or self._recorder.is_save_due():
            try:
                await run_in_pool(self._reactor, self._recorder.prepare_save())
            except Exception:
                self._is_unsaved = True
                self._recorder.note_unsaved()
                raise
            self._is_unsaved = False

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Save any unsaved statistics."""
        if not self._has_started:
            return
        try:
            self._follow_switch()
            self._recorder.close()
        except (InputError, OSError) as error:
            _log.warning("the last minutes of the statistics are lost: %s", error)

    def _follow_switch(self) -> None:
        self._recorder.keep_names(is_on=self._api.settings.logging.top_lists)
        self._recorder.use_privacy(LogPrivacy.of(self._api.settings.logging))

    def _report(self, question: Question, *, shows_names: bool) -> Report:
        self._follow_switch()
        report = self._recorder.report(question.span, question.now_s, shows_names=shows_names)
        settings = self._api.settings
        ignored = Ignored(settings.logging, settings.devices)
        uncounted = ClientSet(settings.logging.uncounted_clients, settings.devices)
        report.top = report.top.without(ignored, uncounted)
        if question.wants_zones and report.has_names:
            report.zones = self._recorder.sum_zones(question.now_s)
        if question.wants_blocks and report.has_names:
            report.blocks = [
                block
                for block in self._recorder.recent_blocks
                if not ignored.has_client(block.client)
                and not ignored.has_name(block.name)
                and not uncounted.has_client(block.client)
            ]
        return report

    def _answer(self, node: str, octets: bytes) -> bytes:
        # An edge may run at an untrusted site, so it gets no client or query names from other
        # nodes.
        is_trusted = any(one.node == node and one.role != "edge" for one in self._api.members())
        question = parse_message(Question, octets)
        return msgspec.json.encode(self._report(question, shows_names=is_trusted))

    async def frequent_clients(self) -> list[Sender]:
        """Return the clients in the top lists of all connected nodes, of the last 30 days."""
        api = self._api
        nodes = {api.node_id, *(member.node for member in api.members() if member.is_connected)}
        answers = await self.ask(nodes, Question("30d", api.store.now_ms() // 1000))
        reports = [each for each in answers.values() if isinstance(each, Report)]
        return [Sender.parse(key) for report in reports for key in report.top.clients]

    async def ask(self, nodes: Iterable[str], question: Question) -> dict[str, Report | str]:
        """Return a report or an error message for each of *nodes*, which may include this node."""
        own, nodes, octets = self._api.node_id, tuple(nodes), msgspec.json.encode(question)
        asking = MemberStatistics(
            self._reactor,
            lambda node: self._exchange.ask(node, octets),
            partial(parse_message, Report),
        )
        found = await asking.gather(node for node in nodes if node != own)
        if own in nodes:
            if question.wants_blocks:
                await self._record()
            found[own] = self._report(question, shows_names=True)
        return found
