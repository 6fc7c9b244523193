"""The sample configuration: example values, with the keys' own descriptions as comments."""

import dataclasses
import json
import textwrap
from collections.abc import Iterator, Mapping

from dns_node.config.key_documents import document_of
from dns_node.config.nodes import NodeEntry
from dns_node.config.schema import General

INTRODUCTION = """\
// A sample configuration of dns-node. Copy it to /etc/dns-node/dns-config.json, and check your
// changes with `dns-node check -c FILE`. To use a line, remove the /* and */ around it.
//
// This file has the keys that usually belong to a machine. Set the others for the whole cluster,
// with `dns-node ctl SETTINGS` or on the web page: a key in this file overrides that setting.
// docs/reference/configuration.md lists all keys."""

GENERAL = {
    "data_dir": "/var/lib/dns-node/node-{id}",
    "workers": 2,
    "zone_files": ["/etc/dns-node/zones/*.zone"],
    "access": {"recursion": ["127.0.0.0/8", "::1", "192.168.1.0/24"]},
    "http": {"certificate": "fullchain.pem", "key": "privkey.pem"},
    "backups": {"every": "1d", "keep": 7},
    "logging": {"level": "info", "format": "json"},
}
NODE = {
    "http_loc": "127.0.0.1:8080",
    "metrics_loc": "127.0.0.1:9153",
    "tls_loc": "0.0.0.0:853",
    "https_loc": "0.0.0.0:443",
    "quic_loc": "0.0.0.0:853",
    "raft_loc": "127.0.0.1:4321",
    "query_loc": ["127.0.0.1:53", "[::1]:53"],
}
"""An object ends with a key in use, so that its commas are right with any of the other lines."""
IN_USE = ("data_dir", "http_loc", "raft_loc", "query_loc")


def sample_configuration() -> Iterator[str]:
    """Yield the lines of the file, which is JSON with comments."""
    yield from (INTRODUCTION, "{")
    yield from _entries(General, GENERAL, "  ")
    yield "  // The nodes that form a new cluster, by id. All of them can use the same file."
    yield from ('  "nodes": {', '    "0": {')
    *lines, last, _ = _entries(NodeEntry, NODE, "      ")
    yield from (*lines, last.removesuffix(","), "    }", "  }", "}")


def _entries(section: type, examples: Mapping[str, object], indent: str) -> Iterator[str]:
    """Yield for each key its description, its line, and an empty line."""
    for key, value in examples.items():
        field = _field(section, key)
        comments = [document_of(section, field)]
        if isinstance(value, dict):
            comments = [
                f"{name}: {document_of(field.type, _field(field.type, name))}" for name in value
            ]
        for comment in comments:
            prefix = f"{indent}// "
            yield textwrap.fill(comment, 100, initial_indent=prefix, subsequent_indent=prefix)
        entry = f'"{key}": {json.dumps(value)},'
        yield indent + (entry if key in IN_USE else f"/* {entry} */")
        yield ""


def _field(section: type, name: str) -> dataclasses.Field:
    return next(field for field in dataclasses.fields(section) if field.name == name)
