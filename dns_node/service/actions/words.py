"""Parsers for the arguments of console verbs. All raise InputError on invalid input."""

import shlex

from dns_node.service.actions.arguments import read_name as read_name
from dns_node.service.actions.arguments import read_type as read_type
from dns_node.service.actions.arguments import refuse_address as refuse_address
from dns_node.service.actions.options import VIEW, ZONE, bad_line, split_scope
from dns_node.wire.rrset import WireName


def read_words(text: str, least: int, most: int, usage: str) -> list[str]:
    """Return the words of *text*, of which there must be *least* to *most*."""
    words = text.split()
    if not least <= len(words) <= most:
        raise bad_line(f"usage: {usage}.")
    return words


def split_quoted(text: str) -> list[str]:
    """Return the words of *text*; double quotes keep words together. Raises InputError."""
    words = shlex.shlex(text, posix=True)
    words.whitespace_split, words.quotes, words.commenters, words.escape = True, '"', "", ""
    try:
        return list(words)
    except ValueError:
        raise bad_line("a closing double quote is missing.") from None


def read_no_words(text: str) -> None:
    """Check that *text* is blank."""
    if rest := text.strip()[:40]:
        hint = "A comment needs a line of its own." if rest.startswith("#") else ""
        raise bad_line(f'"{rest}" is unexpected: the verb takes no arguments.', hint)


def read_scope(text: str) -> tuple[str, WireName | None, str]:
    """Split a leading view and zone off *text*; return (view or '', zone or None, remaining
    text)."""
    scope, rest = split_scope(text, VIEW, ZONE)
    return scope.get(VIEW, ""), read_name(scope[ZONE]) if ZONE in scope else None, rest


def scope_first(text: str) -> str:
    """Return *text* with its ``view=`` and ``zone=`` words moved to the front."""
    heads = (f"{VIEW}=", f"{ZONE}=")
    return " ".join(sorted(text.split(), key=lambda word: not word.lower().startswith(heads)))
