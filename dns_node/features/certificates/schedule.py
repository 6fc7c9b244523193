"""Decides when to renew the certificate, when to try again, and when to raise an alarm."""

from typing import Final

from msgspec.structs import replace

from dns_node.config.acme_section import AcmeSection
from dns_node.diagnostics.backoff import backoff_s
from dns_node.features.certificates.state import Attempts, Issued, OrderError, State

HOUR_S: Final = 3600.0
DAY_S: Final = 24 * HOUR_S
SHORT_LIFETIME_S: Final = 10 * DAY_S
LATEST_SHARE: Final = 3 / 4
"""Share of its lifetime after which a certificate is renewed, whatever the authority suggests."""
ALARM_SHARE: Final = 5 / 6
"""Share of its lifetime after which a certificate that is still in use raises an alarm."""
FIRST_PAUSE_S: Final = 120.0
"""Pause after the first failure. With doubling, this makes at most five attempts in an hour."""
PAUSE_S_MAX: Final = 6 * HOUR_S
HOLD_S_MAX: Final = 31 * DAY_S
"""A longer Retry-After is taken as a mistake of the authority, and shortened."""
SKEW_S: Final = 60.0
"""Tolerance for differences between the clocks of successive leaders."""
RESUMPTIONS_MAX: Final = 2
"""Number of failures after which an unfinished order is still continued."""


def renewal_time(
    obtained_s: float, expires_s: float, window: tuple[float, float] | None, random_share: float
) -> float:
    """Return when to renew a certificate: at *random_share* (0 to 1) of the *window* that the
    authority suggests (RFC 9773 section 4.2), or else after a fixed share of its lifetime.

    The result leaves time for failures before the expiry. It also leaves a pause after the last
    order, so that an authority that always says "now" does not cause an endless series of orders.
    """
    lifetime_s = expires_s - obtained_s
    if window is None:
        return obtained_s + lifetime_s * (1 / 2 if lifetime_s < SHORT_LIFETIME_S else 2 / 3)
    earliest_s = obtained_s + min(HOUR_S, lifetime_s / 4)
    latest_s = obtained_s + lifetime_s * LATEST_SHARE
    start_s, end_s = (min(max(each, earliest_s), latest_s) for each in window)
    return start_s + (end_s - start_s) * random_share


def needed_time(state: State, section: AcmeSection) -> float:
    """Return from when on a new certificate is needed; 0 if one is needed anyway."""
    issued = state.issued_for(section)
    return 0.0 if issued is None or state.is_renewal_requested else issued.renew_s


def order_time(state: State, section: AcmeSection, now_s: float) -> float:
    """Return the time of the next attempt. Corrected settings end our own back-off, but not a wait
    that the authority has asked for. A wait that is too long to have begun before *now_s* comes
    from a wrong clock, and is ignored."""
    attempts = state.attempts_for(section)
    retry_s = attempts.retry_s if attempts.options == _options(section) else 0.0
    if retry_s > now_s + _pause_s(attempts.failures - 1) + SKEW_S:
        retry_s = 0.0
    return max(needed_time(state, section), retry_s, held_until(attempts, now_s))


def held_until(attempts: Attempts, now_s: float) -> float:
    """Return the end of the wait that the authority has asked for; 0 if there is none, or if it was
    stored by a clock that was far ahead of *now_s*."""
    return attempts.held_until_s if attempts.held_until_s <= now_s + HOLD_S_MAX + SKEW_S else 0.0


def after_failure(state: State, section: AcmeSection, error: OrderError, now_s: float) -> Attempts:
    """Return the attempts in *state* with one more failure, and the time of the next one."""
    attempts = state.attempts_for(section)
    pause_s = _pause_s(attempts.failures)
    if (issued := state.issued_for(section)) and now_s < issued.expires_s:
        # A short-lived certificate must get several attempts before it expires.
        pause_s = min(pause_s, max(1.0, issued.lifetime_s / 50))
    return replace(
        attempts,
        order=attempts.order if attempts.failures < RESUMPTIONS_MAX else None,
        failures=attempts.failures + 1,
        problem=str(error),
        options=_options(section),
        retry_s=now_s + pause_s,
        held_until_s=now_s + min(error.wait_s, HOLD_S_MAX) if error.wait_s > 0 else 0.0,
    )


def is_expiring(issued: Issued, now_s: float) -> bool:
    """Return whether *issued* should have been replaced by now."""
    return now_s >= issued.obtained_s + issued.lifetime_s * ALARM_SHARE


def _pause_s(earlier_failures: int) -> float:
    return backoff_s(earlier_failures, FIRST_PAUSE_S, PAUSE_S_MAX)


def _options(section: AcmeSection) -> str:
    account = section.external_account
    return f"{section.email} {section.alias} {account and account.key_id}"
