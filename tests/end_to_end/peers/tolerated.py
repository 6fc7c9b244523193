"""The table of intended differences between the node and Unbound."""

from collections.abc import Callable
from dataclasses import dataclass
from fnmatch import fnmatchcase

from tests.end_to_end.peers.comparison import Comparison
from tests.end_to_end.peers.questions import FAILURE


@dataclass(frozen=True)
class Tolerated:
    """A difference that is intended at the sites whose kind matches a pattern in *kinds*."""

    kinds: tuple[str, ...]
    condition: Callable[[Comparison], bool]
    reason: str

    def covers(self, comparison: Comparison) -> bool:
        """Return whether this row explains *comparison*."""
        is_listed = any(fnmatchcase(comparison.kind, pattern) for pattern in self.kinds)
        return is_listed and self.condition(comparison)


def _is_better(each: Comparison) -> bool:
    return each.node == each.right != each.unbound


def _refuses_wrong_answer(each: Comparison) -> bool:
    return each.node == FAILURE and each.unbound != each.right


def _lacks_only_ad(each: Comparison) -> bool:
    return each.node == each.right and not each.node.is_secure


def _fails_like_other_peers(each: Comparison) -> bool:
    return each.node == each.bind == each.recursor == FAILURE


def _is_secure_yxdomain(each: Comparison) -> bool:
    return each.node == each.right and each.node.rcode == "YXDOMAIN" and each.node.is_secure


TOLERATED = (
    Tolerated(("*",), _is_better, "The node gives the right answer, and Unbound does not."),
    Tolerated(("*",), _refuses_wrong_answer, "The node fails where Unbound gives a wrong answer."),
    Tolerated(
        ("signed-rsasha1",), _lacks_only_ad, "Zones signed with SHA-1 are insecure (RFC 9905)."
    ),
    Tolerated(
        ("signed-100-iterations",),
        _lacks_only_ad,
        "Proofs with over 50 iterations are insecure (RFC 9276); Unbound's limit is 150.",
    ),
    Tolerated(
        ("aaaa-self-referral", "non-terminal-self-referral"),
        _fails_like_other_peers,
        "A referral to the same zone is lame. Only Unbound takes it for NODATA.",
    ),
    Tolerated(
        ("short-aaaa-in-additional",),
        _fails_like_other_peers,
        "A reply with an address of the wrong length is malformed. Only Unbound uses it.",
    ),
    Tolerated(
        ("longest-names",),
        _is_secure_yxdomain,
        "YXDOMAIN that follows from a signed DNAME has AD, as in BIND.",
    ),
)
