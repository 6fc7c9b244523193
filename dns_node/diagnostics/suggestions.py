"""Suggests the existing name that a mistyped one was meant to be."""

from collections.abc import Iterable, Iterator
from typing import Final
lazy from difflib import get_close_matches

_CHARACTERS_MAX: Final = 260
_NAME_CHARACTERS: Final = "abcdefghijklmnopqrstuvwxyz0123456789-."


def nearest(typed: str, known: Iterable[str], likeness: float = 0.75) -> str:
    """Return the one of *known* that is closest to *typed*, or '' if none has the *likeness* (from
    0 to 1) or the same letters. Letter case and a final dot don't count."""
    word = typed[:_CHARACTERS_MAX].lower().removesuffix(".")
    names = {each.lower().removesuffix("."): each for each in known}
    labels = word.split(".")
    for name in get_close_matches(word, names, 5, min(likeness, 0.6)):
        # Labels that both have, such as example.com, are no sign of a typing error.
        others = name.split(".")
        ours = ".".join(each for each in labels if each not in others)
        theirs = ".".join(each for each in others if each not in labels)
        if sorted(ours) == sorted(theirs) or get_close_matches(ours, [theirs], 1, likeness):
            return names[name]
    return ""


def corrections(typed: str) -> Iterator[str]:
    """Yield the names from which one typing error leads to the domain name *typed*: a character
    that is extra, swapped with the next, wrong or missing."""
    cuts = [(typed[:at], typed[at:]) for at in range(len(typed) + 1)]
    for head, tail in cuts[:-1]:
        yield from (head + tail[1:], head + tail[1:2] + tail[0] + tail[2:])
    for head, tail in cuts:
        for each in _NAME_CHARACTERS:
            yield from (head + each + tail[1:], head + each + tail)


def mistyped_keyword(typed: str, known: Iterable[str]) -> str:
    """Return the one of *known* that *typed* misspells by one error or cuts short, or ''. Mere
    likeness is not enough, because "unpause" resembles "pause", and "move" resembles "remove"."""
    word = typed[:40].lower()
    near = set(corrections(word))
    return nearest(word, (k for k in known if k.lower() in near or k.lower().startswith(word)))


def did_you_mean(typed: str, known: Iterable[str]) -> str:
    """Return a question that names the `nearest` of *known*, or '' if none is close."""
    near = nearest(typed, known)
    return f"Did you mean {near.removesuffix('.')}?" if near else ""
