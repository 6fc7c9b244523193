"""Has the workers answer SERVFAIL for damaged zones, while clients can ask a sound node instead."""

from dns_node.cluster.replication.replica import Replica
from dns_node.control.worker_control import WithholdZones
from dns_node.features.storage.audits import Audits
from dns_node.service.scheduler import task
from dns_node.service.workers import Workers
from dns_node.wire.rrset import WireName


class WithheldZones:
    """Keeps the workers' list of withheld zones equal to `apexes`."""

    def __init__(self, replica: Replica, workers: Workers, audits: Audits):
        self._replica, self._workers, self._audits = replica, workers, audits
        self.apexes: list[WireName] = []
        workers.ready.add_listener(lambda number: self._tell_workers())
        audits.ended.add_listener(self.update)
        replica.storage.changed.add_listener(self.update)

    def has_work(self) -> bool:
        """Return whether a zone is damaged or withheld."""
        return bool(self.apexes or self._audits.findings())

    @task("withholding damaged zones", interval_s=1.0, has_work=has_work)
    def update(self) -> None:
        """Follow the findings of the audit, and the state of the other voters."""
        apexes = [each.apex for each in self._audits.findings() if each.apex]
        if apexes and not self._replica.has_sound_peer():
            apexes = []
        if apexes != self.apexes:
            self.apexes = apexes
            self._tell_workers()

    def _tell_workers(self) -> None:
        self._workers.tell(WithholdZones(self.apexes))
