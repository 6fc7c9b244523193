"""Drops the semicolon that people type after a command out of habit."""

from dns_node.interfaces.console.verb_table import Request, VerbTable
from dns_node.service.actions.arguments import TextRemainder
from dns_node.service.actions.grammar import Argument, Form, Remainder, leaves
from dns_node.service.slices import SHORT_INPUT_MAX


def without_final_semicolon(table: VerbTable, line: str) -> str:
    """Return the typed *line* without its final semicolon, unless that is part of a record, a
    text or a key. Never raises.

    This is not for scripts: one that ends every line with a semicolon should fail at its BEGIN,
    instead of storing semicolons in its values.
    """
    if len(line) > SHORT_INPUT_MAX or not line.rstrip().endswith(";"):
        return line
    shorter = line.rstrip("; \t")
    typed, meant = _parse(table, line), _parse(table, shorter)
    if typed is None or not _takes_data(typed.form):
        return shorter
    if meant is None:
        return line
    is_after_keyword = meant.form is not typed.form or (
        meant.options.is_dry_run and not typed.options.is_dry_run
    )
    return shorter if is_after_keyword else line


def _takes_data(form: Form) -> bool:
    kinds = (each.kind for each in leaves(form.patterns[0]) if isinstance(each, Argument))
    return form.verb.name == "KV" or any(
        isinstance(kind, TextRemainder) or (isinstance(kind, Remainder) and kind.is_free_text)
        for kind in kinds
    )


def _parse(table: VerbTable, line: str) -> Request | None:
    try:
        return table.parse(line)
    except Exception:
        return None  # The session reports it.
