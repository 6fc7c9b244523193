"""Recognizes lines that are meant to begin a transaction, and lines that end or fail one."""

import re
import unicodedata
from contextlib import suppress
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.suggestions import nearest
from dns_node.interfaces.console.verb_table import Request, VerbTable
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.results import Change

_OPENERS: Final = ("BEGIN", "TRANSACTION")
_OTHER_OPENERS: Final = frozenset({"START", "OPEN", "TX", "TXN", "TRAN", "TRX", "MULTI", "ATOMIC",
                                   "BATCH", "SAVEPOINT", "DRYRUN"})  # fmt: skip
"""Keywords that begin a transaction or a dry run in other programs."""
_CHARACTERS_MAX: Final = 200
_FIRST_WORD_LIKENESS: Final = 0.6
_LATER_WORD_LIKENESS: Final = 0.8


def is_meant_as_begin(table: VerbTable, line: str) -> bool:
    """Return whether *line* is a BEGIN command, valid or not, or an unknown verb that resembles
    BEGIN.

    Errs towards true: a false positive only holds back some changes, whereas a false negative could
    apply half a transaction.
    """
    with suppress(InputError):
        request = table.parse(line)
        return request is not None and request.verb.name == "BEGIN"
    text = line.strip()[:_CHARACTERS_MAX]
    try:
        verb = table.verb_of(text)
    except InputError:
        return _resembles_begin(text)
    return verb is not None and verb.name == "BEGIN"


def change_to_collect(request: Request) -> Change | None:
    """Return the change that *request* adds to a transaction, or None if it runs at once. Raises
    InputError if it is not allowed in a transaction."""
    verb, change = request.verb, request.invocation.body
    if verb.name == "BEGIN":
        raise bad_line("a transaction has begun already.")
    if verb.is_collected and isinstance(change, Change):
        if request.given:
            raise bad_line("options apply to the whole transaction; give them at COMMIT or BEGIN.")
        return change
    if request.changes_cluster and verb.name not in ("COMMIT", "ABORT", "QUIT"):
        raise bad_line(f"{verb.name} can't be part of a transaction.")
    return None


def has_collected_verb(table: VerbTable, line: str) -> bool:
    """Return whether *line* begins with a verb whose changes a transaction collects. Such a line
    never ends the transaction. This is much quicker than parsing it."""
    first_word = "".join(line[:_CHARACTERS_MAX].split(None, 1)[:1])
    verb = table.verbs.get(first_word.upper().removesuffix(":"))
    return verb is not None and verb.is_collected


def fails_transaction(table: VerbTable, line: str, *, is_first: bool = False) -> bool:
    """Return whether *line* has a mistake that makes its transaction fail."""
    try:
        request = table.parse(line)
        if request is not None and not is_first:
            change_to_collect(request)
    except InputError:
        return True
    return False


def ends_transaction(table: VerbTable, line: str) -> bool:
    """Return whether *line* is a valid COMMIT or ABORT."""
    try:
        request = table.parse(line)
    except InputError:
        return False
    return request is not None and request.ends_transaction


def _resembles_begin(text: str) -> bool:
    parts = re.split(r"[\s:;,=(]+", unicodedata.normalize("NFKD", text).upper())
    # A domain name such as begin.example.com says nothing about the verb.
    letters = (re.sub("[^A-Z]", "", part) for part in parts if not re.search(r"\w\.\w", part))
    words = [word for word in letters if word]
    if not words:
        return False
    if words[0] in _OTHER_OPENERS or nearest(words[0], _OPENERS, _FIRST_WORD_LIKENESS):
        return True
    return any(
        "BEGIN" in word or nearest(word, (*_OPENERS, "START"), _LATER_WORD_LIKENESS)
        for word in words
        if not word.startswith(("STAT", "RESTART"))  # These only look like START.
    )
