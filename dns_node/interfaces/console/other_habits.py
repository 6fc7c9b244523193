"""Explains invalid lines that follow the habits of other programs."""

import re
from collections.abc import Sequence
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.service.actions.foreign_terms import HINTS
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.tokens import Word

_HINTS: Final = (
    ("UPSTREAMS", r"add|remove|set|[\d.]+", "They are a setting; see: HELP recursion.upstreams"),
    ("ZONE", "slave|secondary", HINTS["secondary"]),
    ("ZONE", "forward", "To forward a domain, see: HELP ROUTE"),
    ("ZONE", "reload", HINTS["reconfig"]),
    ("ZONE", "rename|copy|clone", HINTS["copy"]),
    ("ZONE", "edit", HINTS["edit"]),
    ("ZONE", "notify", HINTS["notify"]),
    ("LOCAL", "rename|mv", "Use LOCAL add for the new name, then LOCAL remove for the old one."),
    ("LIST", "keys?", HINTS["key"]),
    ("QUERIES", "on|off|enable|disable", "The log is a setting; see: HELP logging.keep_queries"),
    ("REMOVE", "-rf?", "ZONE remove deletes a whole zone; for records, see HELP REMOVE."),
    ("WHY", "[@+].+", "Run dig in a shell. Here, WHY NAME [TYPE] shows this node's answer."),
    ("EXPORT", ">.*", "To save it, run this in a shell: dns-node ctl EXPORT ZONE > FILE"),
)
"""A verb, a pattern for words that it does not take, and what to do instead."""
_JOINED_FIELDS: Final = re.compile(r"[\w*.-]+\.[a-z]+\.?[:=,|]\S+", re.IGNORECASE)


def explain_habit(verb_name: str, words: Sequence[Word]) -> InputError | None:
    """Return a better error for an invalid line with *words* after its verb, or None."""
    texts = [word.raw.lower().rstrip(";") for word in words if not word.raw.startswith("--")]
    is_record = verb_name in ("ADD", "REMOVE", "REPLACE")
    if is_record and len(texts) == 1 and _JOINED_FIELDS.fullmatch(texts[0]):
        hint = f"For example: {verb_name}: www.example.com A 192.0.2.1"
        return bad_line("spaces must separate the name, the type and the data.", hint)
    if "|" in texts and not is_record:
        return bad_line("the console has no pipes.", "Use SEARCH, or dns-node ctl in a shell.")
    for name, pattern, hint in _HINTS:
        if name == verb_name and (found := [text for text in texts if re.fullmatch(pattern, text)]):
            return bad_line(f'"{found[0][:40]}" is unexpected.', hint)
    return None
