"""Keeps the evidence for each downgrade (`capabilities`), and schedules its checks.

A downgrade is a guess: the normal query may have failed because of its name, or because of an
outage behind the server. `iterator.downgrade_checks` finds that out.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.capabilities import Rank
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import Transport

CHECK_EVERY_S: Final = 10.0
GUESSES_MAX: Final = 256


@dataclass(slots=True)
class Guess:
    """The guess that *name_server* needs queries *without* some features.

    - *question* got a result of *rank* only without them. *scope* and *transport* are those of
      its `Attempt`.
    - *was_denied*, *was_silent*: the normal query got a denial, or no reply, rather than an error.
    - *is_applied*: other questions already omit the features.
    - *checked_s*: the time of the last check, or 0.
    """

    name_server: NameServer
    without: int
    question: Question
    rank: Rank
    scope: WireName
    transport: Transport
    was_denied: bool
    was_silent: bool
    is_applied: bool
    checked_s: float = 0.0


class Downgrades:
    """The guesses of one resolver, at most one for each server."""

    def __init__(self) -> None:
        self._guesses: dict[NameServer, Guess] = {}

    def add(self, guess: Guess) -> None:
        """Schedule the checks of *guess*."""
        self._guesses[guess.name_server] = guess
        if len(self._guesses) > GUESSES_MAX:
            del self._guesses[next(iter(self._guesses))]

    def take_due(self, now_s: float) -> Iterator[Guess]:
        """Yield the guesses to check now: new ones, and regularly those about servers in use."""
        for server, guess in list(self._guesses.items()):
            if now_s < guess.checked_s + CHECK_EVERY_S:
                continue
            server.read_shared()
            if guess.checked_s and not server.capabilities.without(now_s):
                del self._guesses[server]
                continue
            is_in_use = server.replied_s > guess.checked_s
            guess.checked_s = now_s
            if is_in_use:
                yield guess

    def clear(self) -> None:
        """Forget all guesses."""
        self._guesses.clear()
