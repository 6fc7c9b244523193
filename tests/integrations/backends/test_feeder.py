"""The state that a feeder reports, with a backend that is unreachable."""

from types import SimpleNamespace

import pytest

from dns_node.integrations.backends.feeder import Feeder
from dns_node.integrations.backends.last_known import LastKnown
from dns_node.integrations.backends.target import TargetError
from dns_node.transfers.backend_state import BackendState
from tests.system_clock import YEAR_S


def refuse():
    raise TargetError("no connection", is_away=True)


@pytest.mark.parametrize("ahead_s", [YEAR_S, -YEAR_S])
def test_the_lag_is_true_after_the_clock_has_been_corrected(tmp_path, ahead_s):
    clock = SimpleNamespace(steady_s=100.0, unix_ms=10**12 + ahead_s * 1000)
    feeder = Feeder(
        BackendState("it", "a type", "0"),
        SimpleNamespace(follow=lambda ledger: ledger.want("example.", "1")),
        SimpleNamespace(open=refuse, close=lambda: None, is_there=lambda: False),
        600.0,
        SimpleNamespace(monotonic=lambda: clock.steady_s, time_ns=lambda: clock.unix_ms * 10**6),
        LastKnown(tmp_path / "known", "it"),
    )
    feeder.turn()
    clock.steady_s, clock.unix_ms = 130.0, 10**12 + 30_000
    feeder.turn()
    assert feeder.state.lag_s(clock.unix_ms) == 30
