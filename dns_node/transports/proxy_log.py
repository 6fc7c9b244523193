"""Rate-limited warnings about proxies that are not listed, or that don't report their clients'
addresses."""

import logging

from dns_node.diagnostics.logs import LineLimit
from dns_node.transports.clients import Problem

_log = logging.getLogger("dns_node.proxies")
_limits = {problem: LineLimit() for problem in Problem}
"""One log rate limit per problem, so that unauthenticated peers can't crowd out warnings about the
operator's own proxy."""


def log_problem(problem: Problem, peer: str, now_s: float) -> None:
    """Log the *problem* of the proxy at *peer*, at most once a minute. *now_s* is monotonic."""
    for line in _limits[problem].lines(peer, problem.value.format(peer=peer), now_s):
        _log.warning("%s", line)
