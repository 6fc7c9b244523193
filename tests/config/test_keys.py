"""Every key of the configuration is documented and read."""

import dataclasses
import importlib
import re
from collections.abc import Iterator
from pathlib import Path

from dns_node.config import schema
from dns_node.config.key_documents import document_of
from dns_node.config.section import section_shape
from dns_node.config.shared_settings import ALL
from dns_node.config.typed_values import ParseContext, Shape
from scripts.lib import reference

ROOT = Path(__file__).resolve().parents[2]
NESTINGS = {"": lambda it: it, ".N": lambda it: [it], ".ID": lambda it: {"ID": it}}
"""Where a key can hold an object: directly, in a list, or under a name."""


def keys():
    """Yield (section, field) of every key."""
    for section in vars(schema).values():
        if dataclasses.is_dataclass(section) and section.__module__ == schema.__name__:
            for field in dataclasses.fields(section):
                if field.metadata:
                    yield section, field


def test_every_key_is_read_by_something():
    sources = [path.read_text() for path in (ROOT / "dns_node").rglob("*.py")
               if path.name not in ("schema.py", "consistency.py")]  # fmt: skip
    text = "\n".join(sources)
    unread = [f"{section.__name__}.{field.name}" for section, field in keys()
              if not re.search(rf"\.{field.name}\b", text)]  # fmt: skip
    assert not unread, f"{unread}: nothing reads these keys; obey them or remove them."


def accepted_keys(shape: Shape, path: str) -> Iterator[str]:
    """Yield the keys in a value of *shape*, at any depth. This asks the parser, which answers an
    unknown key with the valid ones, so it does not depend on how the reference finds them."""
    waiting = [(path, lambda value: value)]
    while waiting:
        here, wrap = waiting.pop()
        for step, nest in NESTINGS.items():
            reading = ParseContext("/")
            shape.read(wrap(nest({"~": 0})), "", reading)
            depth = f"{here}{step}".removeprefix(path).replace(".N", ".0")
            hints = [it.hint for it in reading.problems if it.where.strip(".") == f"{depth}.~"[1:]]
            for name in hints[0].partition(": ")[2].rstrip(".").split(", ") if hints else ():
                if name.isidentifier():
                    key = f"{here}{step}.{name}"
                    yield key.removeprefix(".")
                    waiting.append((key, lambda it, w=wrap, n=nest, k=name: w(n({k: it}))))


def test_the_reference_has_exactly_the_keys_that_are_accepted():
    accepted = {
        *accepted_keys(section_shape(schema.General), ""),
        *accepted_keys(section_shape(schema.NodeEntry), "nodes.ID"),
        *ALL,
        *(key for name, each in ALL.items() for key in accepted_keys(each.shape, name)),
    }
    made = "\n".join((*reference.keys(), *reference.settings()))
    rows = set(re.findall(r"^[|-] `([^`]+)`", made, re.MULTILINE))
    headings = set(re.findall(r"^### `([^`]+)`", made, re.MULTILINE)) - {"nodes"}
    assert accepted == rows | headings


def test_every_key_is_described_by_a_sentence():
    for section, field in keys():
        assert document_of(section, field).endswith("."), field.name


def test_a_key_whose_source_is_gone_has_no_description(tmp_path, monkeypatch):
    source = tmp_path / "upgraded_section.py"
    source.write_text((ROOT / "dns_node/config/limits_section.py").read_text())
    monkeypatch.syspath_prepend(tmp_path)
    section = importlib.import_module(source.stem).ResourceLimits
    source.unlink()
    assert document_of(section, dataclasses.fields(section)[0]) == ""
