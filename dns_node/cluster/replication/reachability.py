"""Which voters a node can reach, and messages that explain why it can't make a change."""

from dataclasses import dataclass

WAY_OUT = "If the majority is lost for good, dns-node recover makes a new cluster from a voter."


@dataclass(frozen=True, slots=True)
class Reachability:
    """The voters reachable from *node*. *voters* is the total number; *missing* lists the voters
    that have been silent lately. *exclusion* is the reason why the others refuse this machine."""

    node: str
    missing: tuple[str, ...]
    voters: int
    exclusion: str = ""

    @property
    def has_majority(self) -> bool:
        """Whether the reachable voters are a majority."""
        return not self.missing or len(self.missing) * 2 < self.voters

    def is_cut_off(self, leader: str | None) -> bool:
        """Return whether the node can reach neither a majority nor a remote *leader*."""
        return not self.has_majority and leader in (None, self.node, *self.missing)

    def explain(self, leader: str | None, leaderless_s: float, refusal: str) -> tuple[str, str]:
        """Return a sentence explaining why a change got no answer, and a hint. *refusal* is the
        reason that *leader* gave, if any. If *leader* is None, there has been no leader for
        *leaderless_s*."""
        count = f"{self.voters - len(self.missing)} of {self.voters} voters reachable"
        hint = "Try again."
        if not self.has_majority:
            nodes = " and node ".join(self.missing)
            hint = f"Start node {nodes}, or repair the network, then try again. {WAY_OUT}"
            if not refusal:
                return f"no majority: {count}.", hint
        if leader is None:
            return f"no leader for {leaderless_s:.0f} s; {count}.", hint
        why = (
            f"does not accept the change ({refusal})" if refusal else "has not confirmed the change"
        )
        return f"node {leader} is the leader, but {why}.", hint
