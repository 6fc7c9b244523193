"""A helper that is needed again and again waits longer before it ends."""

from dns_node.system.idle_timeout import IDLE_S, IdleTimeout


def test_only_steady_use_keeps_a_process_running():
    timeout = IdleTimeout(steady_s=600)
    found = [timeout.on_start(now_s) for now_s in (0, 300, 600, 4200, 7800)]
    assert found == [IDLE_S, IDLE_S, 600, IDLE_S, IDLE_S]
