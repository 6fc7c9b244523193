"""The alarms about unfit storage, on this node and on the others."""

import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.replication.journal_repair import LAST_COPY
from dns_node.cluster.replication.storage_health import Cause
from dns_node.config.launch import Launch
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.features.storage.audits import Audits
from dns_node.service.alarms import AlarmKind, Place, Urgency
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.shell_commands import recover_command
from dns_node.store.audit import Finding
from dns_node.store.damaged_files import kept_versions
from dns_node.store.write_buffer import CHECK_DISK

UNFIT: Final = AlarmKind(
    "storage",
    place=Place("cluster"),
    urgency=Urgency.NO_REPLICATION,
    ended="the storage of this node is fit again",
).about()
UNFIT_PEER: Final = AlarmKind(
    "storage of", place=Place("cluster"), ended="node {} no longer reports unfit storage"
)
LOST_LOG: Final = AlarmKind(
    "lost log", place=Place("history"), ended="the damaged log has been deleted"
).about()
NO_SNAPSHOT: Final = AlarmKind("snapshot", place=Place("cluster"), urgency=Urgency.OUTAGE).about()

LABEL: Final = "STORAGE UNFIT"
SHOWN_MAX: Final = 3


def summarize(findings: Sequence[Finding]) -> str:
    """Return the first few *findings* as one phrase."""
    texts = [each.text for each in findings[:SHOWN_MAX]]
    if len(findings) > SHOWN_MAX:
        texts.append(f"and {len(findings) - SHOWN_MAX} more")
    return "; ".join(texts)


def describe_unrepaired(what: str, effect: str, launch: Launch, *, is_alone: bool) -> AlarmText:
    """Return the alarm about a store with the damage *what*, which no peer is repairing. *effect*
    is a sentence. *is_alone* means that there is no other voter."""
    if is_alone:
        remedy = (
            "There is no other voter to repair it. To save what is sound, stop the node and run:"
        )
    else:
        remedy = (
            "It is repaired as soon as a voter with a sound store can be reached. Only if there is "
            "none left, stop all nodes and run this on a voter:"
        )
    text = f"the store of this node is damaged ({what}). {effect} {remedy}"
    return AlarmText.labelled(LABEL, text).with_command(recover_command(launch))


class StorageAlarms:
    """Raises an alarm for each member whose storage is unfit."""

    def __init__(self, api: NodeApi, member: LocalMember, audits: Audits):
        self._api, self._member, self._audits = api, member, audits
        self._replica = member.replica
        self._replica.storage.changed.add_listener(self.update)  # A repair can be very quick.

    def has_work(self) -> bool:
        """Return whether the text of an alarm may change."""
        alarms = self._api.alarms
        return alarms.is_on(UNFIT) or alarms.is_on(NO_SNAPSHOT) or self._member.is_denied_snapshot()

    @task("watching the storage", interval_s=1.0, has_work=has_work, follows_log=True)
    def update(self) -> None:
        """Raise, update and clear the alarms."""
        if not self._replica.is_open:
            return  # The state is unknown, and replication has an alarm of its own.
        self._api.alarms.note(UNFIT, self._describe_own())
        text = ""
        if self._member.is_denied_snapshot() and not self._replica.machine.damage():
            why = self._member.snapshot_failure()
            text = f"this node can't catch up, because it gets no copy of the store: {why}."
        self._api.alarms.note(NO_SNAPSHOT, text)
        peers = {
            UNFIT_PEER.about(node): f"the storage of node {node} is unfit: {phrase}. That node's "
            "alarm says more."
            for node, phrase in self._replica.storage.unfit_nodes().items()
            if node != self._replica.node
        }
        self._api.alarms.replace(UNFIT_PEER, peers)

    @task(
        "looking for lost logs",
        interval_s=2.0,
        has_work=lambda self: self._api.alarms.is_on(LOST_LOG),
    )
    def look_for_lost_log(self) -> None:
        """Show an alarm for as long as a log is kept whose end no other voter had."""
        text = ""
        if kept := kept_versions(Path(self._api.launch.node.data_dir), LAST_COPY):
            text = AlarmText.labelled(
                "LOG DAMAGED",
                "this node has continued from its store, which is whole. If the machine has also "
                "lost power, the very last changes may be missing. Check the history and the disk, "
                "then end this alarm with:",
            ).with_command(shlex.join(["rm", "-r", *map(str, kept)]))
        self._api.alarms.note(LOST_LOG, text)

    def _describe_own(self) -> str:
        match self._replica.storage.of(self._replica.node).cause:
            case Cause.STALLED:
                return AlarmText.labelled(
                    LABEL,
                    f"the disk of {self._api.launch.node.data_dir} does not finish writes. Until "
                    "it does, this node accepts no changes, and answers from the data that it has. "
                    + CHECK_DISK,
                )
            case Cause.DAMAGED_STORE:
                return self._describe_damage()
            case Cause.DAMAGED_LOG:
                return AlarmText.labelled(
                    LABEL,
                    "the log of this node was damaged. The leader sends the lost entries again; "
                    "until then, this node's vote may not count. If there is no leader, start the "
                    "other voters. If they are gone for good, run dns-node recover "
                    "--force-new-cluster on the voter with the highest revision.",
                )
        return ""

    def _describe_damage(self) -> str:
        replica = self._replica
        what = summarize(self._audits.findings()) or replica.machine.damage()
        if replica.is_repairing or replica.has_sound_peer():
            text = f"the store of this node is damaged ({what}). It fetches a verified copy from "
            text += "another voter; damaged zones get SERVFAIL meanwhile. "
            if failure := self._member.snapshot_failure():
                text += f"The last attempt failed: {failure}. "
            return AlarmText.labelled(LABEL, text + CHECK_DISK)
        refused = "Changes" if replica.applier.has_met_damage else "Changes of the damaged data"
        effect = f"The node goes on answering, perhaps wrongly. {refused} are refused."
        is_alone = replica.journal.voters() <= {replica.node}
        return describe_unrepaired(what, effect, self._api.launch, is_alone=is_alone)
