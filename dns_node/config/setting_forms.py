"""Derives the form field for each setting from its declaration in the schema."""

import dataclasses
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from msgspec import Struct

from dns_node.config.cluster_settings import ClusterSetting
from dns_node.config.key_documents import document_of
from dns_node.config.reverse_records import REVERSE_RECORDS, FollowedZone
from dns_node.config.schema import General
from dns_node.config.setting_topics import title_of, unit_of
from dns_node.config.shared_settings import LIVE
from dns_node.config.typed_values import REQUIRED, Shape

Kind = Literal[
    "switch", "choice", "number", "text", "password", "list", "numbers", "entries", "lists", "json"
]  # fmt: skip
_KINDS: dict[Any, Kind] = {bool: "switch", int: "number", float: "number"}


class Form(Struct):
    """Describes the input field for a setting. The kind `list` is a list of strings, `numbers` a
    list of numbers, `lists` an object of lists, and `entries` a list of objects whose keys are
    described in *parts*. Other objects have the kind `json`."""

    name: str
    title: str
    description: str
    default: Any
    kind: Kind
    choices: list[str]
    unit: str
    parts: list[Form]


def form_of(setting: ClusterSetting) -> Form:
    """Describe the input field in which the web page edits *setting*."""
    declared: Any = type(setting.default)
    if setting is REVERSE_RECORDS:
        declared = tuple[FollowedZone, ...]
    elif setting.name in LIVE:
        declared = General
        for part in setting.name.split("."):
            declared = next(each.type for each in dataclasses.fields(declared) if each.name == part)
    return _form(setting.name, declared, setting.shape, setting.describe(), setting.default)


def _form(name: str, declared: Any, shape: Shape, document: str, default: Any) -> Form:
    declared = _base_type(declared)
    kind = _kind(name, declared, shape)
    parts = []
    for field in dataclasses.fields(get_args(declared)[0]) if kind == "entries" else ():
        about, text = field.metadata, document_of(get_args(declared)[0], field)
        parts.append(_form(field.name, field.type, about["shape"], text, about["default"]))
    return Form(
        name, title_of(name), document, None if default is REQUIRED else default, kind,
        list(shape.choices), unit_of(name) if kind == "number" else "", parts,
    )  # fmt: skip


def _kind(name: str, declared: Any, shape: Shape) -> Kind:
    if shape.choices:
        return "choice"
    if get_origin(declared) is tuple:
        item = get_args(declared)[0]
        return "entries" if _is_section(item) else "numbers" if item is int else "list"
    if get_origin(declared) is dict:
        values = _base_type(get_args(declared)[1])
        return "lists" if get_args(values)[:1] == (str,) else "json"
    if _is_section(declared):
        return "json"
    return "password" if name == "password" else _KINDS.get(declared, "text")


def _base_type(declared: Any) -> Any:
    """Return the type *declared* without annotations, and without None as an alternative."""
    while get_origin(declared) in (Annotated, Union, UnionType):
        declared = next(each for each in get_args(declared) if each is not NoneType)
    return declared


def _is_section(declared: Any) -> bool:
    return dataclasses.is_dataclass(declared) and bool(dataclasses.fields(declared)[0].metadata)
