"""The files that are made from tables in the code, so that each fact has one place.

`scripts/generate` writes them; `tests/test_generated_files.py` says when that is due.
"""

import textwrap
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from pathlib import Path

from dns_node.diagnostics.metrics import COUNTERS, LATENCY_BOUNDS_US, NAMES, STAGE_BOUNDS_US
from dns_node.dns.answer.additional import TARGET_AT
from dns_node.dns.zone.entered_values import FIELDS
from dns_node.interfaces.console.verb_table import verb_table
from dns_node.processes.node.features import FEATURES
from dns_node.wire.compression import COMPRESSED_NAMES, RDATA_NAMES
from dns_node.wire.rdata import type_text
from dns_node.wire.rrtypes import TYPES
from scripts.lib import native_sources, reference
from scripts.lib.man_page import man_page
from scripts.lib.metric_list import metric_list
from scripts.lib.sample_configuration import sample_configuration

ROOT = Path(__file__).resolve().parents[2]
INDENT = "    "
MADE_FROM = "Made by `scripts/generate` from"


def record_types_for_rust() -> Iterator[str]:
    """Yield the lines of the module with the types, and where names stand in their data."""
    yield f"//! Record types.  {MADE_FROM} `dns_node.wire.rrtypes`."
    yield "#![allow(missing_docs)]"
    yield ""
    for code, rrtype in sorted(TYPES.items()):
        yield f"pub const {rrtype.name}: u16 = {code};"
    yield ""
    yield "/// The types for which the core may ask other servers."
    yield from _array(
        "NATIVE_TYPES", "u16", (each.name for each in TYPES.values() if each.is_native)
    )
    yield from _lookup(
        "rdata_names",
        "(usize, usize, usize, usize)",
        "Where names are that may come compressed: octets before, number, least and most behind.",
        RDATA_NAMES,
    )
    yield from _lookup(
        "compressed_names",
        "(usize, usize)",
        "Where names are that we compress: octets before them, and their number.",
        COMPRESSED_NAMES,
    )
    yield from _lookup(
        "target_at",
        "usize",
        "The octets before the name of a host whose addresses answers include.",
        TARGET_AT,
    )


def _lookup(name: str, kind: str, meaning: str, values: Mapping[int, object]) -> Iterator[str]:
    yield from ("", f"/// {meaning}", f"pub const fn {name}(rrtype: u16) -> Option<{kind}> {{")
    yield "    match rrtype {"
    for code, value in sorted(values.items()):
        shown = tuple(value) if isinstance(value, tuple) else value
        yield f"        {TYPES[code].name} => Some({shown}),"
    yield from ("        _ => None,", "    }", "}")


def counters_for_rust() -> Iterator[str]:
    """Yield the lines of the module with the counters that the native core adds to."""
    native = [COUNTERS[name] for name in NAMES if COUNTERS[name].is_native]
    yield f"//! What is counted here.  {MADE_FROM} `dns_node.diagnostics.metrics`."
    yield ""
    yield "/// The counters, in the order of `NAMES`."
    yield "#[derive(Clone, Copy, Debug, PartialEq, Eq)]"
    yield "pub enum Counter {"
    for counter in native:
        yield f"    /// {counter.meaning[0].upper()}{counter.meaning[1:]}."
        yield f"    {counter.name.title().replace('_', '')},"
    yield from ("}", "", "/// Their names in Python.")
    yield from _array("NAMES", "&str", (f'"{counter.name}"' for counter in native))
    yield from ("", "/// The upper bounds of the latency histogram's buckets.")
    yield from _array("LATENCY_BOUNDS_US", "u64", map(str, LATENCY_BOUNDS_US))
    yield from ("", "/// The upper bounds of the buckets of a stage's histogram.")
    yield from _array("STAGE_BOUNDS_US", "u64", map(str, STAGE_BOUNDS_US))


def _array(name: str, kind: str, values: Iterable[str]) -> Iterator[str]:
    found = list(values)
    yield from ("#[rustfmt::skip]", f"pub const {name}: [{kind}; {len(found)}] = [")
    yield from textwrap.wrap(
        ", ".join(found) + ",", 100, initial_indent=INDENT, subsequent_indent=INDENT
    )
    yield "];"


def record_types_for_page() -> Iterator[str]:
    """Yield the lines of the module with the types that the page offers."""
    yield f"/** The types to choose from.  {MADE_FROM} `dns_node.wire.rrtypes`. */"
    yield "export const TYPES = ["
    yield from (f'  "{rrtype.name}",' for rrtype in TYPES.values() if rrtype.is_offered)
    yield "];"


def field_kinds_for_page() -> Iterator[str]:
    """Yield the lines of the module with the type that the page's field labels must have."""
    yield "/** The fields of record data, in order."
    yield f" * {MADE_FROM} `dns_node.dns.zone.entered_values`. */"
    yield "export type FieldKinds = {"
    for rrtype, kinds in FIELDS.items():
        names = ", ".join(f'"{kind.name.lower()}"' for kind in kinds)
        yield f"  {type_text(rrtype)}: [{names}];"
    yield "};"


def root_dockerfile() -> Iterator[str]:
    """Yield the lines of a copy of the Dockerfile.  A symbolic link would not work on Windows."""
    source = "deploy/docker/Dockerfile"
    yield f"# {MADE_FROM} {source}.  Edit that file."
    yield "#"
    yield from (ROOT / source).read_text().splitlines()


def verb_overview() -> Iterator[str]:
    """Yield the lines of the module with the text of ``ctl --help``."""
    yield '"""The list of verbs in ``dns-node ctl --help``.'
    yield ""
    yield f"{MADE_FROM} the declarations of all features, whose imports are slow."
    yield from ('"""', "", "from typing import Final", "", 'OVERVIEW: Final = """\\')
    yield "\n".join(verb_table(FEATURES).help_lines(None)) + '"""'


def _whole(compose: Callable[[], Iterable[str]], _: str) -> str:
    return "\n".join(compose()) + "\n"


FILES: dict[str, Callable[[str], str]] = {
    "Dockerfile": partial(_whole, root_dockerfile),
    "deploy/dns-config.sample.json": partial(_whole, sample_configuration),
    "deploy/dns-node.8": partial(_whole, man_page),
    "dns_node/cli/verb_overview.py": partial(_whole, verb_overview),
    "docs/reference/metrics.md": partial(_whole, metric_list),
    "native/core/src/rrtypes.rs": partial(_whole, record_types_for_rust),
    "native/core/src/counter_table.rs": partial(_whole, counters_for_rust),
    "native/core/src/config.rs": lambda _: native_sources.settings(),
    "native/core/src/transport.rs": lambda _: native_sources.transports(),
    "web/src/record_types.ts": partial(_whole, record_types_for_page),
    "web/src/field_kinds.ts": partial(_whole, field_kinds_for_page),
    **{f"docs/{name}": partial(reference.with_tables, name) for name in reference.TABLES},
}
"""What makes the text of each file; it gets the old one."""


def main() -> None:
    """Write all files that have changed."""
    for name, compose in FILES.items():
        path = ROOT / name
        old = path.read_text() if path.exists() else ""
        if (new := compose(old)) != old:
            path.write_text(new)
            print(name)


if __name__ == "__main__":
    main()
