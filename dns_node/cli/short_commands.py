"""Starts short commands quickly. Most of their time would go to importing code that they never run.

All their imports are lazy (PEP 810): a module is loaded at the first use of one of its names. A
node defers only the imports that are marked `lazy`, because its workers share the modules that the
supervisor has loaded, and because an upgrade may replace the files while it runs.
"""

import gc
import sys
from collections.abc import Sequence

_SHORT = {"backup", "check", "completion", "ctl", "health", "query"}
_LAZY_IMPORTERS = {"dns_node", *sys.stdlib_module_names}
"""Other libraries import as their authors have tested it. The standard library must be listed,
because the filter would also override the imports that it marks as lazy."""
_HAS_SIDE_EFFECTS = {"dns_node.wire.own_types"}
"""Modules that have to be loaded even if none of their names is used."""


def is_short(words: Sequence[str]) -> bool:
    """Return whether the command line *words* needs only a small part of the code."""
    return not _SHORT.isdisjoint(words[:1]) or only_prints(words)


def only_prints(words: Sequence[str]) -> bool:
    """Return whether the command line *words* ends with a request for help or the version."""
    return not {"-h", "--help", "--version"}.isdisjoint(words[-1:])


def import_lazily() -> None:
    """From now on, defer imports."""
    sys.set_lazy_imports_filter(_may_defer)
    sys.set_lazy_imports("all")
    gc.set_threshold(50_000)  # Imports create many objects, and hardly any garbage.


def _may_defer(importer: str | None, imported: str, _names: object) -> bool:
    package = (importer or "").partition(".")[0]
    return package in _LAZY_IMPORTERS and imported not in _HAS_SIDE_EFFECTS
