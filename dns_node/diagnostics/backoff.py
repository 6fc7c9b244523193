"""Exponential backoff."""


def backoff_s(doublings: int, first_s: float, max_s: float) -> float:
    """Return *first_s* after the given number of *doublings*, but at most *max_s*."""
    return min(first_s * 2.0 ** min(doublings, 64), max_s)
