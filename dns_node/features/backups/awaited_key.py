"""Retries an operation until a newly started or joined voter has received the cluster key."""

from collections.abc import Callable
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.system.world import Clock

KEY_S: Final = 10.0
"""Time within which a newly started or joined voter receives the cluster key."""
RETRY_S: Final = 0.2


class NoKeyYetError(InputError):
    """The node has not received the cluster key yet."""


def with_key[Made](clock: Clock, work: Callable[[], Made]) -> Made:
    """Call *work* and return its result, retrying for up to `KEY_S` while it raises
    NoKeyYetError."""
    until_s = clock.monotonic() + KEY_S
    while True:
        try:
            return work()
        except NoKeyYetError:
            if clock.monotonic() > until_s:
                raise
            clock.sleep(RETRY_S)
