"""The checks of a name that somebody wants to block or allow, through any interface."""

import re

from dns_node.config.durations import parse_duration
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.features.blocking.catalog import CATALOG
from dns_node.wire.names import reverse_name


def check_name(name: str) -> None:
    """Raise InputError unless *name* looks like a domain. It needs a dot, so that a word such as
    "facebook" is not taken for a top-level domain."""
    what = f'"{name[:50]}" is not a domain name.'
    hint: str | Hint
    if len(name.split()) != 1 or "," in name:
        hint = "Give each name by itself."
    elif re.match(r"\w+://[^/]*/.", name):
        what = "a URL is not a domain name."
        hint = Hint(
            "For a site, write only its domain. For a list of names, write: LIST add URL",
            page="For a site, write only its domain. For a list of names, add it as a list.",
        )
    elif name in ("0.0.0.0", "::"):
        hint = "From a line of a hosts file, write only the names."
    elif reverse_name(name.partition("/")[0]):
        hint = Hint(
            "This verb takes only domains. For who may ask, see: HELP access.recursion",
            page="Write the name that has this address.",
        )
    elif "." not in name or "=" in name or name.endswith(";"):
        page = 'A domain has a dot, like example.com. Write a top-level domain like "zip.".'
        hint = Hint(_hint_for(name[:40].lower()), page=page)
    else:
        return
    raise InputError([Problem("", what, hint)])


def _hint_for(word: str) -> str:
    if parse_duration(word) is not None:
        return f"For a time, write: for {word}"
    if word[0].isdigit() or word == "until":
        return "A time is written like: for 2h"
    if word in ("all", "*"):
        return "BLOCK add all blocks every name, and BLOCKING pause lifts blocking."
    if word in ("add", "remove", "delete", "show"):
        return f"Write {word} before the names."
    if word in ("pause", "resume", "on", "off"):
        return "BLOCKING pause lifts blocking for a while, and BLOCKING resume ends the pause."
    if word in ("transfer", "update", "notify", "query", "recursion"):
        return "For the rights of clients, see HELP ACCOUNT, and SETTINGS access or transfers."
    if any(word == known.id for known in CATALOG):
        return f"To use the block list, write: LIST add {word}"
    if word in ("view", "in", "for") or not word.replace("-", "").isalnum():
        return ""
    return (
        'A domain has a dot, like example.com or the TLD "zip.". To choose the clients, add '
        "device=NAME or view=NAME. See also HELP SERVICE and HELP BLOCKING."
    )
