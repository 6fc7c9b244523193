"""Election rules for a voter whose log has lost entries to damage.

It may have acknowledged those entries, so its shorter log must not decide an election. See
"Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018). The code refers to the rules by
name:

- R1: The voter does not stand for election until it has the entries again.
- R2: It votes only for a candidate whose log reaches the former end of its own. If that end is
  unknown, it does not vote. The exception is a cluster of two voters, where each has every
  committed entry.
- R3: If the end is unknown, so is the term. The voter follows no leader until it has heard the term
  of somebody in every majority to which it may have belonged.
"""

from collections.abc import Set
from dataclasses import dataclass, field

from dns_node.cluster.replication.memory import Mark
from dns_node.cluster.replication.raft_messages import RaftMessage, RequestPreVote, RequestVote


@dataclass(slots=True)
class LogGap:
    """Entries are missing up to *end*, or up to an unknown place if that is None. *terms* has the
    first term that each peer has reported since the journal was opened."""

    end: Mark | None
    terms: dict[str, int] = field(default_factory=dict)

    def admits(self, message: RaftMessage, term: int, others: Set[str]) -> bool:
        """Return whether to accept *message*, which was sent in *term*. *others* are the voters
        other than this node."""
        if isinstance(message, RequestVote | RequestPreVote):  # R2
            candidate = message.last_log_term, message.last_log_index
            return len(others) == 1 or (self.end is not None and candidate >= self.end)
        if self.end is not None:
            return True
        heard = [self.terms[node] for node in others & self.terms.keys()]
        return len(heard) * 2 > len(others) and term >= max(heard)  # R3
