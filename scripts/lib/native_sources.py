"""The settings of workers and the transports as the native core has them.

`generated_files` has them written.  Lists of settings other than networks are left out:
the core has no use for them as they are written.
"""

import json
import textwrap
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from types import NoneType
from typing import Annotated, Any, get_args, get_origin, get_type_hints

from dns_node.config.key_documents import document_of
from dns_node.config.worker_settings import WorkerSettings
from dns_node.wire.edns import UDP_SIZE_OCTETS
from dns_node.wire.transport import TRANSPORTS

HEAD = """\
//! The settings of workers, with the names that they have in the configuration.
//!
//! Written by `scripts/generate` from `dns_node/config/worker_settings.py`.

use serde::Deserialize;

use crate::access::Networks;
use crate::device_rules::DeviceRules;
use crate::devices::Devices;
use crate::views::Views;
"""

PLAIN = {bool: "bool", int: "u32", str: "String"}

PROPERTIES = {
    "is_datagram": "the client names the size that it takes, and a longer reply is truncated",
    "is_address_proven": "the client receives what is sent to its address: no query is spoofed",
    "has_keepalive": "the edns-tcp-keepalive option has a meaning (RFC 7828)",
    "is_padded": "messages are encrypted, so that padding hides their size (RFC 7830)",
}
"""What the core has to know of a transport."""


def settings() -> str:
    """Return the text of `native/core/src/config.rs`."""
    found: dict[str, str] = {}
    _add(WorkerSettings, found)
    return HEAD + "".join(found.values())


def _add(section: type, found: dict[str, str]) -> None:
    """Put the definition of *section* into *found*, and those of the sections in it."""
    found[section.__name__] = ""
    documents = {
        each.name: each.metadata and document_of(section, each) for each in fields(section)
    }
    ours, members, values = section(), "", ""
    for name, hint in get_type_hints(section, include_extras=True).items():
        if (kind := _kind(hint)) is None:
            continue
        if is_dataclass(hint) and hint.__name__ not in found:
            _add(hint, found)
        document = documents[name] or f"`{name}`."
        members += f"{_comment(document, '    ')}    pub {name}: {kind},\n"
        values += f"            {name}: {_value(getattr(ours, name), kind)},\n"
    what = (section.__doc__ or "").split("\n\n")[0]
    found[section.__name__] = (
        f"\n{_comment(what, '')}#[derive(Clone, Debug, Deserialize)]\n#[serde(default)]\n"
        f"pub struct {section.__name__} {{\n{members}}}\n\n"
        f"impl Default for {section.__name__} {{\n    fn default() -> Self {{\n"
        f"        {section.__name__} {{\n{values}        }}\n    }}\n}}\n"
    )


def _kind(hint: Any) -> str | None:
    """Return the type in Rust for the type *hint*, None when there is none."""
    if is_dataclass(hint):
        return hint.__name__
    if get_origin(hint) is Annotated:
        return hint.__metadata__[0]
    if NoneType in get_args(hint):
        kind = _kind(get_args(hint)[0])
        return kind and f"Option<{kind}>"
    return PLAIN.get(hint)


def _value(value: Any, kind: str) -> str:
    """Return *value* as an expression of the type *kind*."""
    if is_dataclass(value):
        return f"{kind}::default()"
    if kind.startswith("Option<"):
        return "None" if value is None else f"Some({_value(value, kind[7:-1])})"
    if isinstance(value, tuple):
        return f"{kind}::of(&{json.dumps(value)})"
    return json.dumps(value) + (".to_owned()" if kind == "String" else "")


def _comment(text: str, indent: str) -> str:
    def lines() -> Iterator[str]:
        words = " ".join(text.split())
        for line in textwrap.wrap(words, 96 - len(indent), break_on_hyphens=False):
            yield f"{indent}/// {line}\n"

    return "".join(lines())


def transports() -> str:
    """Return the text of `native/core/src/transport.rs`."""
    names = [(name.title(), each) for name, each in TRANSPORTS.items()]
    sizes = sorted({each.size_octets_max for _, each in names})
    lines = [
        "//! How queries travel, and what that allows.",
        "//!",
        "//! Written by `scripts/generate` from `dns_node/wire/transport.py`.",
        "",
        "/// The largest message that we send over UDP, and that we offer to take.",
        f"pub const UDP_SIZE_OCTETS: u16 = {UDP_SIZE_OCTETS};",
        "",
        "/// A transport.",
        "#[derive(Clone, Copy, Debug, PartialEq, Eq)]",
        "pub enum Transport {",
        *(f"    /// `{each.name}`.\n    {name}," for name, each in names),
        "}",
        "",
        "impl Transport {",
        "    /// The transport that Python calls *name*.",
        "    pub fn find(name: &str) -> Option<Self> {",
        "        match name {",
        *(f'            "{each.name}" => Some(Self::{name}),' for name, each in names),
        "            _ => None,",
        "        }",
        "    }",
        "",
        "    /// The largest reply.",
        "    pub fn size_octets_max(self) -> usize {",
        "        match self {",
    ]
    for size in sizes:
        kinds = " | ".join(f"Self::{name}" for name, each in names if each.size_octets_max == size)
        lines.append(f"            {kinds} => {size},")
    lines += ["        }", "    }"]
    for name, meaning in PROPERTIES.items():
        kinds = " | ".join(f"Self::{kind}" for kind, each in names if getattr(each, name))
        lines += [
            "",
            f"    /// Whether {meaning}.",
            f"    pub fn {name}(self) -> bool {{",
            f"        matches!(self, {kinds})",
            "    }",
        ]
    return "\n".join([*lines, "}", ""])
