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
    "LOCAL",
    "SERVICE",
)
_ACTIONS: Final = {
    "ADD": "add",
    "REMOVE": "remove",
    "DROP": "remove",
    "SHOW": "show",
    "LIST": "list",
}
_HINTS: Final = (
    ("CACHE", "clear flush purge", "To empty the caches, write: FLUSH all"),
    ("FLUSH", "cache caches", "To empty the caches, write: FLUSH all"),
    ("UPSTREAMS", "add remove set", "They are a setting; see: HELP recursion.upstreams"),
    ("ZONE", "slave secondary", "For a secondary zone, see: HELP transfers.secondaries"),
    ("ZONE", "forward", "To forward a domain, see: HELP ROUTE"),
    ("DNSSEC", "enable sign", "Write: DNSSEC ZONE on"),
    ("DNSSEC", "disable unsign", "Write: DNSSEC ZONE off"),
    ("BLOCKING", "disable enable unpause", "Use BLOCKING pause [for TIME], or BLOCKING resume."),
    ("EXPORT", ">", "To save it, run this in a shell: dns-node ctl EXPORT ZONE > FILE"),
)
"""A verb, words that it does not take, and what to do instead."""


def explain_habit(verb_name: str, words: Sequence[Word]) -> InputError | None:
    """Return a better error for an invalid line with *words* after its verb, or None."""
    texts = [word.raw.lower().rstrip(";") for word in words]
    is_record = any(text.upper() in TYPE_NAMES for text in texts[1:])
    if texts and verb_name in _ACTIONS and not is_record:
        noun = texts[0].upper().removesuffix("S")
        if noun in _COLLECTIONS and noun != verb_name:
            action = "list" if verb_name == "SHOW" and not texts[1:] else _ACTIONS[verb_name]
            return bad_line(f'"{texts[0]}" is unexpected.', f"Use: {noun} {action}")
    for name, foreign, hint in _HINTS:
        if name == verb_name and (found := [text for text in texts if text in foreign.split()]):
            return bad_line(f'"{found[0]}" is unexpected.', hint)
    return None
