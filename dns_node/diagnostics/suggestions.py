"""Suggests the existing name that a mistyped one was meant to be."""

from collections.abc import Iterable
from typing import Final

_LIKENESS_MIN: Final = 0.75
_CHARACTERS_MAX: Final = 260


def nearest(typed: str, known: Iterable[str]) -> str:
    """Return the one of *known* that is closest to *typed*, or '' if none is close. Letter case
    and a final dot don't count."""
    from difflib import get_close_matches  # slow to import, and only needed for errors

    word = typed[:_CHARACTERS_MAX].lower().removesuffix(".")
    names = {
        each.lower().removesuffix("."): each for each in known if abs(len(each) - len(word)) <= 3
    }
    labels = word.split(".")
    for name in get_close_matches(word, names, 5, 0.6):
        # Labels that both have, such as example.com, are no sign of a typing error.
        others = name.split(".")
        ours = ".".join(each for each in labels if each not in others)
        theirs = ".".join(each for each in others if each not in labels)
        if sorted(ours) == sorted(theirs) or get_close_matches(ours, [theirs], 1, _LIKENESS_MIN):
            return names[name]
    return ""


def did_you_mean(typed: str, known: Iterable[str]) -> str:
    """Return a question that names the `nearest` of *known*, or '' if none is close."""
    near = nearest(typed, known)
    return f"Did you mean {near.removesuffix('.')}?" if near else ""
