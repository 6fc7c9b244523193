"""One refresh check of a secondary zone: which primaries to ask, and which version to transfer."""

import logging
from collections.abc import Callable
from typing import Final, Protocol

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.features.transfers.processes.incoming import ForeignZone, Offer, Outdated
from dns_node.features.transfers.processes.refresh_schedule import RefreshSchedule
from dns_node.features.transfers.processes.zone_progress import CheckResult, ZoneProgress
from dns_node.transfers.client import Primary, TransferError
from dns_node.transfers.refresh import Version

TRIES: Final = 4

_log = logging.getLogger("dns_node.copies")


class TransferClient(Protocol):
    """The I/O of a check.  The arguments and errors are those of `Fetcher`."""

    async def query(self, copy: ZoneProgress, primary: Primary) -> Offer:
        """Return the version that *primary* has."""

    async def transfer(
        self,
        copy: ZoneProgress,
        primary: Primary,
        *,
        is_forced: bool,
        replacement: Offer | None,
    ) -> None:
        """Transfer the zone from *primary*, and store it."""


class RefreshCheck:
    """Brings the zone *copy* up to date.  With *is_forced*, it is replaced whatever the serials
    are."""

    def __init__(
        self,
        schedule: RefreshSchedule,
        copy: ZoneProgress,
        client: TransferClient,
        clock: Callable[[], float],
        *,
        is_forced: bool = False,
    ):
        self._schedule, self._copy, self._client, self._clock = schedule, copy, client, clock
        self._silent = schedule.queues.silent
        self._is_forced, self._primaries = is_forced, copy.in_order(self._silent)
        self._offers: dict[Primary, Offer] = {}
        self._problems: dict[Primary, str] = {}

    async def run(self) -> CheckResult:
        """Transfer the first later version that a primary has.  If there is none, and no primary
        confirms the stored version, transfer the highest version that may replace it."""
        primaries = self._primaries
        try:
            for primary in primaries:
                if result := await self._try(primary, self._is_update):
                    return result
            for primary in sorted(self._offers, key=lambda each: self._offers[each].serials_behind):
                if primary in self._problems or not self._is_replacement(self._offers[primary]):
                    continue
                if result := await self._try(primary, self._is_replacement):
                    return result
        except ForeignZone as error:
            return CheckResult(str(primaries[0]), AlarmText.of(error))
        return self._confirmation() or self._failure(primaries[-1])

    def _is_expired(self) -> bool:
        return self._clock() >= self._copy.expires_s

    def _is_update(self, offer: Offer) -> bool:
        return self._is_forced or offer.version is Version.LATER

    def _is_replacement(self, offer: Offer) -> bool:
        if offer.version is Version.LOWER:
            return self._schedule.is_expired_in_cluster(self._copy, self._clock())
        return self._confirmation() is None

    async def _try(
        self, primary: Primary, is_wanted: Callable[[Offer], bool]
    ) -> CheckResult | None:
        """Like `_refresh_from`, but retry if another node changed the zone meanwhile, and record a
        failure instead of raising it.  Raises ForeignZone."""
        why = "the local zone kept changing during the transfer"
        for _ in range(TRIES):
            try:
                return await self._refresh_from(primary, is_wanted)
            except Outdated:
                continue
            except ForeignZone:
                raise
            except Exception as error:
                if not isinstance(error, TransferError | InputError | OSError | StoreError):
                    _log.exception("internal error")
                why = AlarmText.of(error) or type(error).__name__
                break
        self._problems[primary] = AlarmText.of(f"{primary}: ", why)
        return None

    async def _refresh_from(
        self, primary: Primary, is_wanted: Callable[[Offer], bool]
    ) -> CheckResult | None:
        """Transfer the version at *primary* if it *is_wanted*; otherwise return None."""
        self._offers[primary] = offer = await self._query(primary)
        if not is_wanted(offer):
            return None
        is_incremental = offer.version is Version.LATER and not self._is_expired()
        await self._client.transfer(
            self._copy,
            primary,
            is_forced=self._is_forced,
            replacement=None if is_incremental else offer,
        )
        return CheckResult(str(primary), age_s=offer.age_s)

    async def _query(self, primary: Primary) -> Offer:
        """Ask for the serial. That is optional if another primary has the stored version, unless
        this one has sent a NOTIFY."""
        started_s = self._clock()
        is_current = any(offer.version is Version.SAME for offer in self._offers.values())
        is_optional = is_current and not self._is_forced and primary.host != self._copy.notified_by
        if is_optional and self._silent.should_skip(primary, started_s):
            raise TransferError("it was silent recently")
        try:
            offer = await self._client.query(self._copy, primary)
        except TransferError:
            self._silent.note(primary, started_s, self._clock(), has_failed=True)
            raise
        self._silent.note(primary, started_s, self._clock(), has_failed=False)
        return offer

    def _confirmation(self) -> CheckResult | None:
        """Return the result if a primary has confirmed the stored version.  An equal serial is not
        enough after expiry (RFC 1034 section 4.3.5), or if it may come from a cache."""
        ages_s = {
            primary: offer.age_s
            for primary, offer in self._offers.items()
            if offer.version is Version.SAME and offer.is_authoritative
        }
        if not ages_s or self._is_forced or self._is_expired():
            return None
        freshest = min(ages_s, key=lambda primary: ages_s[primary])
        failed_transfers = [why for each, why in self._problems.items() if each in self._offers]
        problem = AlarmText.of(*failed_transfers, separator="; ")
        return CheckResult(str(freshest), problem, ages_s[freshest], is_behind=bool(problem))

    def _failure(self, last: Primary) -> CheckResult:
        lower = [
            f"serial {offer.serial} at {primary} is lower than {offer.stored_serial}, the one here"
            for primary, offer in self._offers.items()
            if offer.version is Version.LOWER and primary not in self._problems
        ]
        problem = AlarmText.of(*self._problems.values(), *lower, separator="; ")
        is_lower = bool(lower) and not self._problems
        return CheckResult(str(last), problem or "it expired during the check", is_lower=is_lower)
