"""Explains invalid lines that follow the habits of other programs."""

from collections.abc import Sequence
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.service.actions.arguments import TYPE_NAMES
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.tokens import Word

_COLLECTIONS: Final = (
    "ZONE",
    "VIEW",
    "DEVICE",
    "ACCOUNT",
    "POOL",
    "ROUTE",
    "MEMBER",
    "LIST",
    "BLOCK",
)
_HINTS: Final = (
    ("CACHE", "clear flush purge", "To empty the caches, write: FLUSH all"),
    ("FLUSH", "cache caches", "To empty the caches, write: FLUSH all"),
    ("UPSTREAMS", "add remove set", "They are a setting; see: HELP recursion.upstreams"),
    ("ZONE", "slave secondary", "For a secondary zone, see: HELP transfers.secondaries"),
    ("ZONE", "forward", "To forward a domain, see: HELP ROUTE"),
    ("DNSSEC", "enable sign", "Write: DNSSEC ZONE on"),
    ("DNSSEC", "disable unsign", "Write: DNSSEC ZONE off"),
    ("EXPORT", ">", "To save it, run this in a shell: dns-node ctl EXPORT ZONE > FILE"),
)
"""A verb, words that it does not take, and what to do instead."""


def explain_habit(verb_name: str, words: Sequence[Word]) -> InputError | None:
    """Return a better error for an invalid line with *words* after its verb, or None."""
    texts = [word.raw.lower().rstrip(";") for word in words]
    is_record = any(text.upper() in TYPE_NAMES for text in texts[1:])
    if texts and verb_name in ("ADD", "REMOVE", "SHOW") and not is_record:
        noun = texts[0].upper().removesuffix("S")
        if noun in _COLLECTIONS:
            action = "list" if verb_name == "SHOW" and not texts[1:] else verb_name.lower()
            return bad_line(f"{verb_name} is for records.", f"Use: {noun} {action}")
    for name, foreign, hint in _HINTS:
        if name == verb_name and (found := [text for text in texts if text in foreign.split()]):
            return bad_line(f'"{found[0]}" is unexpected.', hint)
    return None
