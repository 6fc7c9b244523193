"""The background task that installs and renews the certificate, and its alarms."""

import logging
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from dns_node.config.acme_section import AcmeSection
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.features.certificates import schedule
from dns_node.features.certificates.renewal import Renewal, SupersededError
from dns_node.features.certificates.state import (
    KeyMissingError,
    State,
    effective_section,
    read_state,
)
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, Urgency, alarm_check
from dns_node.service.keys.zone_keys import time_text
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store import write_behind
from dns_node.transports.certificate import ISSUED_FILE

ORDER: Final = AlarmKind("acme order", Audience.CLUSTER, Place("cluster")).about()
EXPIRY: Final = AlarmKind("acme expiry", place=Place("cluster"), urgency=Urgency.OUTAGE).about()

KEY_WAIT_S: Final = 30.0
"""A new member, or any member after a key rotation, gets the cluster key within this time."""
FIRST_WAIT_S: Final = 1200.0
"""Time after which a missing certificate raises an alarm, even if no attempt has failed."""

_log = logging.getLogger("dns_node.http")


class CertificateTasks:
    """Copies the cluster's certificate into the data directory, where the listeners find it. On
    the leader, also runs the renewal. *seconds* is a monotonic clock."""

    def __init__(self, api: NodeApi, is_leading: Callable[[], bool], seconds: Callable[[], float]):
        self._api, self._is_leading, self._seconds = api, is_leading, seconds
        self._path = Path(api.launch.node.data_dir) / ISSUED_FILE
        self._renewal = Renewal(api, is_leading)
        self._section, self._state = AcmeSection(), State()
        self._readable_s = self._complete_s = seconds()
        """When this node last could decrypt the state, and last lacked no certificate."""

    def has_work(self) -> bool:
        """Return whether a certificate is configured, or challenge records are left."""
        return self._api.settings.acme.is_enabled or bool(self._state.challenges)

    @task("installing the certificate", interval_s=1.0, has_work=has_work, follows_settings=True)
    def follow(self) -> None:
        """Install the stored certificate."""
        if self._api.waiting() or not self._read():
            return
        issued = self._state.issued if self._section.is_enabled else None
        self._install(issued.pem if issued else b"")

    def _read(self) -> bool:
        """Read the settings and the state, and return whether that was possible. Raises
        KeyMissingError if the cluster key has been missing for long."""
        now_s, was_enabled = self._seconds(), self._section.is_enabled
        with self._api.store.snapshot() as snapshot:
            if not snapshot.cluster_uuid():
                return False
            self._section = effective_section(snapshot, self._api.settings)
            if not was_enabled:
                self._readable_s = self._complete_s = now_s
            try:
                self._state = read_state(snapshot, self._api.store.keys())
            except KeyMissingError:
                if now_s - self._readable_s > KEY_WAIT_S:
                    raise
                return False
        self._readable_s = now_s
        if self._state.issued_for(self._section):
            self._complete_s = now_s
        return True

    def _install(self, pem: bytes) -> None:
        if pem:
            if write_behind.ensure_contents(self._path, pem, self._api.world):
                _log.info("wrote the cluster's certificate to %s", self._path)
        elif not self._section.is_enabled and self._path.exists():
            self._path.unlink()

    @task(
        "renewing the certificate",
        interval_s=1.0,
        has_work=has_work,
        follows_settings=True,
        is_leader_only=True,
        retry_s_max=schedule.HOUR_S,
        place=Place("cluster"),
    )
    async def renew(self) -> None:
        """Run a step of the renewal if one is due. A failed order is stored with its own back-off;
        this task fails only if that can't be stored."""
        if self._renewal.has_work(self._section, self._state):
            with suppress(SupersededError):
                await self._renewal.step()

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return the alarms by subject. Only the leader reports failed orders; each node reports
        the expiry of the certificate that it serves."""
        if not self._section.is_enabled:
            return {}
        return {ORDER: self._order_problem(), EXPIRY: self._expiry_problem()}

    def _order_problem(self) -> str:
        section, state = self._section, self._state
        attempts, now_s = state.attempts_for(section), self._api.store.now_ms() / 1000
        if now_s < schedule.needed_time(state, section):
            return ""
        if attempts.problem and self._is_leading():
            retry_s = schedule.order_time(state, section, now_s)
            retry = f"The next attempt is at {time_text(retry_s * 1000)}."
            if retry_s <= now_s:
                retry = "The cluster is still trying."
            return AlarmText.with_hints(
                f"the cluster can't get a certificate for {section.names[0]}: {attempts.problem} "
                f"{retry}",
                console="To try now: CERTIFICATE renew",
            )
        if attempts.problem or self._seconds() - self._complete_s < FIRST_WAIT_S:
            return ""
        return (
            f"there is no certificate for {section.names[0]} yet. Check that the leader has the "
            "same settings under acme, and that the cluster is not quiet."
        )

    def _expiry_problem(self) -> str:
        issued, now_s = self._state.issued, self._api.store.now_ms() / 1000
        if not issued or self._api.settings.http.certificate:
            return ""
        if not schedule.is_expiring(issued, now_s):
            return ""
        verb = "expires" if now_s < issued.expires_s else "has expired"
        return AlarmText.with_hints(
            f"the certificate for {issued.request.names[0]} {verb} at "
            f"{time_text(issued.expires_s * 1000)}, and has not been renewed.",
            console="CERTIFICATE shows why.",
        )
