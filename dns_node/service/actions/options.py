"""Parses the options of a change, which are typed at the beginning or the end of a console line."""

import re
from collections.abc import Collection, Mapping
from typing import Any

from msgspec import structs

from dns_node.cluster.operations.command import OPERATION_ID_OCTETS
from dns_node.config.views_section import VIEW_NAME
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.utf8 import describe_invalid_utf8
from dns_node.service.changes.request import FORCE, NAME_ONLY, NO_OPTIONS, WAITS, Options

_ONE = (
    r'(?:view=[^\s"]*|zone=[^\s"]+|wait=[^\s"]*|if-revision=[^\s"]*|operation=[^\s"]*|dry-run|force|name-only'
    r'|reason=(?:"(?:\\.|[^"\\])*"|[^\s"]*))'
)
_HEAD = re.compile(rf"\s*({_ONE})(?=\s|$)", re.IGNORECASE)
_TAIL = re.compile(rf"(?:^|(?<=\s))({_ONE})\s*$", re.IGNORECASE)
_SCOPE = re.compile(r'\s*(view|zone)=([^\s"]*)(?=\s|$)', re.IGNORECASE)
_LIKE_VIEW = re.compile(
    r"(?<!\S)(?:-{0,2}([a-z]{3,5})\s?[=:]|-{1,2}([a-z]{3,5})(?=\s))\s?[\"']?[\w-]*[\"']?"
    r"(?=(?:\s+[\w=-]+)?\s*$)",
    re.IGNORECASE,
)
"""Matches a possibly mistyped ``view=`` option in the last or second-to-last word of a line."""
VIEW, ZONE = "view", "zone"
NAMES = ("wait", "if-revision", "dry-run", "reason", "operation")
ADDING = (*NAMES, FORCE, NAME_ONLY)
"""The options of verbs that add records."""
DRY_RUN = "dry-run"
FLAGS = (DRY_RUN, FORCE, NAME_ONLY)
"""The options that take no value."""
_FIELDS = {
    "wait": "wait", "if-revision": "if_revision", "dry-run": "is_dry_run", "reason": "reason",
    "operation": "operation", FORCE: "is_forced", NAME_ONLY: "is_name_only",
}  # fmt: skip
"""The field of `Options` that each option sets."""
REASON_OCTETS_MAX = 1000
REVISION_MAX = 2**63 - 1


def bad_line(what: str, hint: str = "") -> InputError:
    """Return the error for a console line that can't be understood."""
    return InputError([Problem("", what, hint)])


def split_options(
    text: str, *, may_force: bool = False, may_add: bool = False, scope: Collection[str] = ()
) -> tuple[str, Options, tuple[str, ...]]:
    """Return *text* without its options, the parsed options, and the names of the options given.
    Raises InputError for an invalid option.

    ``force`` is an option only with *may_force*, and ``name-only`` only with *may_add*. ``view=``
    and ``zone=`` select the target of the change; if they are in the verb's *scope*, they are moved
    to the beginning of the text for `split_scope`.

    Quoted text is never an option, so a record with the data ``dry-run`` must be quoted.
    """
    found: dict[str, Any] = {}
    data = {word for word, is_option in ((FORCE, may_force), (NAME_ONLY, may_add)) if not is_option}
    data |= {VIEW, ZONE}.difference(scope)
    kept: list[str] = []

    def take(word: str) -> bool:
        name = word.partition("=")[0].lower()
        if name in data:
            return False
        if name not in scope:
            _add(found, word)
        elif len(kept) < len(scope):
            kept.append(word)
        else:
            raise bad_line(f"{name} is given twice.")
        return True

    while (match := _HEAD.match(text)) and take(match[1]):
        text = text[match.end() :]
    data.add(ZONE)  # For compatibility, a trailing zone= is the data of a TXT record.
    # One scan from the end per option; a line holds nine at most, since each may be given once.
    while (match := _find_tail(text)) is not None and take(match[1]):
        text = text[: match.start()]
    options = structs.replace(NO_OPTIONS, **{_FIELDS[name]: found[name] for name in found})
    return " ".join((*kept, text.strip())).strip(), options, tuple(found)


def join_options(
    at_begin: Options,
    begin_names: Collection[str],
    at_commit: Options,
    commit_names: Collection[str],
) -> Options:
    """Merge the options given at BEGIN and at COMMIT of a transaction. Raises InputError if an
    option has conflicting values."""
    fields = {_FIELDS[name]: getattr(at_begin, _FIELDS[name]) for name in begin_names}
    for name in commit_names:
        value = getattr(at_commit, _FIELDS[name])
        if fields.setdefault(_FIELDS[name], value) != value:
            raise bad_line(f"BEGIN and COMMIT have different values for {name}.", "Give it once.")
    return structs.replace(NO_OPTIONS, **fields)


def split_scope(text: str, *names: str) -> tuple[dict[str, str], str]:
    """Split leading ``view=`` and ``zone=`` options off *text*, if they are among *names*. Return
    the options' values by name, and the remaining text. Raises InputError for an invalid or
    repeated option."""
    found: dict[str, str] = {}
    while (match := _SCOPE.match(text)) and (name := match[1].lower()) in names:
        if name in found:
            raise bad_line(f"{name} is given twice.")
        found[name], text = match[2].lower(), text[match.end() :].lstrip()
    if VIEW in found and not re.fullmatch(VIEW_NAME, found[VIEW]):
        raise bad_line(f'view="{found[VIEW][:70]}" is not the name of a view.', "VIEWS lists them.")
    return found, text


def refuse_mistyped_view(text: str) -> None:
    """Raise InputError if the record in *text* ends in a mistyped ``view=name``, which would
    otherwise be treated as record data and published to all clients."""
    for match in _LIKE_VIEW.finditer(text, max(0, len(text) - 200)):
        if _is_near_view((match[1] or match[2]).lower()) and not _is_quoted(text, match.start()):
            what = f"{match[0]} looks like the option view=NAME, but would be public record data."
            hint = "Write view=NAME last. If it is data, put the data in double quotes"
            raise bad_line(what, f"""{hint}; in a shell: '"some text"'.""")


def _is_near_view(word: str) -> bool:
    """Return whether *word* is ``view``, except for one letter or for the order of its letters."""

    def shortened(text: str) -> set[str]:
        return {text, *(text[:at] + text[at + 1 :] for at in range(len(text)))}

    return sorted(word) == sorted(VIEW) or bool(shortened(word) & shortened(VIEW))


def _find_tail(text: str) -> re.Match[str] | None:
    # Search only the last 2,048 characters: the pattern is not anchored at the start, so it would
    # be tried at every position of a long line.
    start = max(0, len(text) - 2048)
    match = _TAIL.search(text, start)
    if match is None or _is_quoted(text, match.start()):
        return None
    return match


def _is_quoted(text: str, at: int) -> bool:
    return len(re.findall(r'(?<!\\)"', text[:at])) % 2 == 1


def _add(found: dict[str, Any], text: str) -> None:
    name, _, value = text.partition("=")
    name = name.lower()
    if name in found:
        raise bad_line(f"{name} is given twice.")
    if value.startswith('"'):
        value = re.sub(r"\\(.)", r"\1", value[1:-1], flags=re.DOTALL)
    found[name] = read_option(name, value)


def options_from(values: Mapping[str, Any]) -> Options:
    """Return the `Options` that have *values*, which are given by the options' names."""
    return structs.replace(NO_OPTIONS, **{_FIELDS[name]: values[name] for name in values})


def read_option(name: str, value: str) -> str | int | bytes:
    """Parse and validate the *value* of the option *name*; options without a value give True."""
    match name:
        case "wait":
            if value.lower() not in WAITS:
                hint = "Use wait=node, wait=quorum or wait=all."
                raise bad_line(f'wait="{value}" is unknown.', hint)
            return value.lower()
        case "if-revision":
            if not value.isascii() or not value.isdigit() or len(value) > 19:
                raise bad_line(f'if-revision="{value[:40]}" is not a revision number.')
            return min(int(value), REVISION_MAX)
        case "operation":
            return _operation_id(value)
        case "reason":
            return _reason(value)
    return True


def _operation_id(value: str) -> bytes:
    if not re.fullmatch(rf"[0-9a-fA-F]{{{2 * OPERATION_ID_OCTETS}}}", value):
        raise bad_line(f'operation="{value[:40]}" is not an operation id (32 hexadecimal digits).')
    return bytes.fromhex(value)


def _reason(value: str) -> str:
    if why := describe_invalid_utf8(value):
        raise bad_line(f"in the reason, {why}.")
    if len(value.encode()) > REASON_OCTETS_MAX:
        raise bad_line(f"the reason is longer than {REASON_OCTETS_MAX} octets.")
    return value
