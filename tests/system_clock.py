"""Sets the system clock of the test process wrong. The monotonic clock is not affected."""

import time

import pytest

YEAR_S = 365 * 86_400

_read_s, _read_ns = time.time, time.time_ns


def set_clock_error(monkeypatch: pytest.MonkeyPatch, ahead_s: int) -> None:
    """Put the system clock *ahead_s* ahead of the true time; 0 corrects it."""
    monkeypatch.setattr(time, "time", lambda: _read_s() + ahead_s)
    monkeypatch.setattr(time, "time_ns", lambda: _read_ns() + ahead_s * 10**9)
