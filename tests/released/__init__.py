"""What the supported releases offered, in a folder for each commit.  Nothing in these may go.

``api``, ``keys``, ``metrics``, ``options`` and ``verbs`` list the interfaces.  ``data.tar.gz`` is a
data directory that the release wrote.  ``expected.json`` has its credentials and last revision, the
whole *outputs* of some commands and *excerpts* of others, and a revision that added a name.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from dns_node.interfaces.console.verb_table import verb_table
from dns_node.interfaces.http.openapi import compose_document
from dns_node.processes.node.features import FEATURES
from scripts.lib import reference

FOLDER = Path(__file__).parent
RELEASES = ("d5a6b4c9", "8fee8308", "19379bcd")
DEPTH_MAX = 6


def read(release: str, name: str) -> set[str]:
    """Return the lines of a list of *release*."""
    return set((FOLDER / release / name).read_text().splitlines()) - {""}


def keys() -> set[str]:
    """Return the keys of the configuration."""
    tables = "\n".join((*reference.keys(), *reference.settings()))
    rows = re.findall(r"^(?:\||###) `([^`]+)`", tables, re.MULTILINE)
    return {row.replace(".N.", ".").replace(".ID.", ".") for row in rows}


def verbs() -> set[str]:
    """Return the verbs of the console."""
    return {verb.strip(":") for verb in verb_table(FEATURES).verbs}


def requests(document: dict[str, Any]) -> Iterator[str]:
    """Yield a line for each endpoint in an OpenAPI *document*, for each of its parameters, and for
    each field that it takes (``>``, with ``!`` if it is required) or returns (``<``)."""

    def fields(schema: dict[str, Any], path: str, depth: int, mark: str) -> Iterator[str]:
        if "$ref" in schema:
            name = schema["$ref"].rpartition("/")[2]
            schema = document["components"]["schemas"][name]
        if depth == DEPTH_MAX:
            return
        for each in (*schema.get("anyOf", ()), *schema.get("oneOf", ()), *schema.get("allOf", ())):
            yield from fields(each, path, depth, mark)
        if isinstance(schema.get("items"), dict):
            yield from fields(schema["items"], f"{path}[]", depth + 1, mark)
        required = schema.get("required", ()) if mark == ">" else ()
        for name, each in schema.get("properties", {}).items():
            here = f"{path}.{name}".removeprefix(".")
            yield f"{mark}{'!' if name in required else ''} {here}"
            yield from fields(each, here, depth + 1, mark)

    for path, methods in document["paths"].items():
        for method, about in methods.items():
            if not isinstance(about, dict) or "responses" not in about:
                continue
            start = f"{method.upper()} {path}"
            yield start
            for each in about.get("parameters", ()):
                yield f"{start} {each['in']} {each['name']}"
            for kind, body in about.get("requestBody", {}).get("content", {}).items():
                yield f"{start} > {kind}"
                yield from (f"{start} {x}" for x in fields(body.get("schema", {}), "", 0, ">"))
            for status, answer in about["responses"].items():
                yield f"{start} {status}"
                for body in answer.get("content", {}).values() if status < "300" else ():
                    yield from (f"{start} {x}" for x in fields(body.get("schema", {}), "", 0, "<"))


def interface() -> set[str]:
    """Return what the HTTP interface offers."""
    return set(requests(json.loads(json.dumps(compose_document(FEATURES)))))
