"""Drops the semicolon that people type after a command out of habit."""

from dns_node.interfaces.console.verb_table import VerbTable
from dns_node.service.actions.grammar import Form
from dns_node.service.slices import SHORT_INPUT_MAX


def without_final_semicolon(table: VerbTable, line: str) -> str:
    """Return the typed *line* without its final semicolon, unless that is valid data of a change,
    or part of a key. Never raises.

    This is not for scripts: one that ends every line with a semicolon should fail at its BEGIN,
    instead of storing semicolons in its values.
    """
    if len(line) > SHORT_INPUT_MAX or not line.rstrip().endswith(";"):
        return line
    shorter = line.rstrip("; \t")
    form = _form_of(table, line)
    if form is None or not (form.is_write or form.verb.name == "KV"):
        return shorter
    is_after_keyword = _form_of(table, shorter) not in (None, form)
    return shorter if is_after_keyword else line


def _form_of(table: VerbTable, line: str) -> Form | None:
    try:
        request = table.parse(line)
    except Exception:
        return None  # The session reports it.
    return request.form if request else None
