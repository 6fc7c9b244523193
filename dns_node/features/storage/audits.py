"""The background audit of the store: after the start, once a day, and at any sign of damage."""

import logging
import os
from typing import Any, Final

from dns_node.cluster.event import Event
from dns_node.cluster.members.local_member import LocalMember
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store.audit import Finding
from dns_node.store.audit_process import AuditProcess
from dns_node.store.lmdb_snapshot import SUSPECT, Tables
from dns_node.system.threads import run_in_pool

FIRST_S: Final = 5.0
"""Delay of the first audit, which must not slow down the start."""
EVERY_S: Final = 86_400.0
AGAIN_S_FIRST, AGAIN_S_MAX = 15.0, 3600.0
"""Limits of the growing pause between the audits of a damaged store. A read error may pass."""
AFTER_CRASH_S: Final = 600.0
"""Workers that end cause at most one audit in this time."""

_log = logging.getLogger("dns_node.disk")


class Audits:
    """Audits the store in a child process, and marks it as damaged or sound."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember):
        self._seconds, self._api, self._member = reactor.seconds, api, member
        self._due_s, self._again_s = self._seconds() + FIRST_S, AGAIN_S_FIRST
        self._crash_s = float("-inf")
        self._process: AuditProcess | None = None
        self._damaged: Tables | None = None
        """The store that was damaged at the end of the last audit."""
        self._findings: list[Finding] = []
        self.ended: Event[[]] = Event()

    def _tables(self) -> Tables:
        return self._api.store.open_machine().writer.tables

    def findings(self) -> list[Finding]:
        """Return what the last audit has found, unless the store has been replaced since."""
        return self._findings if self._findings and self._damaged is self._tables() else []

    def is_due(self) -> bool:
        """Return whether it is time for an audit, or some process has met new damage."""
        if self._seconds() >= self._due_s:
            return True
        tables = self._tables()
        if tables is self._damaged:
            return False
        return bool(tables.damage.first) or os.path.exists(tables.path / SUSPECT)

    @task("auditing the store", interval_s=1.0, has_work=is_due, retry_s_max=AGAIN_S_MAX)
    async def audit(self) -> None:
        """Audit the store if that is due. Raises StoreError if the audit can't be done."""
        if not self.is_due():
            return
        tables, began_s = self._tables(), self._seconds()
        self._process = AuditProcess(tables.path, world=self._api.world, is_paced=True)
        findings = await run_in_pool(self._api.reactor, self._process.wait)
        _log.debug("the audit of the store took %.1f s", self._seconds() - began_s)
        if findings:
            tables.damage.report(findings[0].text)
        elif tables is self._damaged and not self._member.replica.is_repairing:
            tables.damage.first = ""
        self._findings, self._damaged = findings, tables if tables.damage.first else None
        if self._damaged is None:
            self._due_s, self._again_s = self._seconds() + EVERY_S, AGAIN_S_FIRST
            self._member.retire_old_stores()  # A crash may have left one behind.
        else:
            self._due_s = self._seconds() + self._again_s
            self._again_s = min(2 * self._again_s, AGAIN_S_MAX)
        self.ended.emit()
        if self._damaged is None and os.path.exists(tables.path / SUSPECT):
            (tables.path / SUSPECT).unlink()

    @on(NodeEvent.WORKER_ENDED)
    def suspect_store(self) -> None:
        """Audit soon, because a page that can't be read ends a worker."""
        if (now_s := self._seconds()) - self._crash_s >= AFTER_CRASH_S:
            self._crash_s, self._due_s = now_s, min(self._due_s, now_s + FIRST_S)

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """End a running audit."""
        if self._process is not None:
            self._process.kill()
