"""Loads and instantiates the native core, the Rust extension that answers common queries."""

import ipaddress
import os
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Final

import dns_node
from dns_node.diagnostics.metrics import FIRST_BUCKET, NAMES
from dns_node.native_module import (
    CHOICE_VARIABLE,
    PYTHON,
    NoNativeError,
    NotBuiltError,
    load_module,
)

if TYPE_CHECKING:
    from dns_node._native import Core

__all__ = [
    "BUILT", "CHOICE_VARIABLE", "NATIVE", "PYTHON", "NoNativeError", "NotBuiltError", "load_core",
    "make_core", "plain",
]  # fmt: skip

NATIVE: Final = "native"

_PLACES: Final = [Path(folder).resolve() / "_native.abi3.so" for folder in dns_node.__path__]
BUILT: Final = next(filter(Path.exists, _PLACES), _PLACES[0])
"""Where scripts/build-native has put the core, or will put it."""


def load_core(environment: Mapping[str, str] = os.environ) -> type[Core]:
    """Return the native `Core` class. Raises NoNativeError if the extension is missing or unusable,
    or if *environment* selects the Python implementation."""
    core: type[Core] = load_module(environment.get(CHOICE_VARIABLE, "")).Core
    return core


def make_core(
    core_class: type[Core],
    counters: int | None = None,
    limits: int | None = None,
    worker: int = 0,
) -> Core:
    """Instantiate the native core class *core_class* for the worker with the number *worker*.
    *counters* and *limits* are the file descriptors of the shared memory that holds its counters
    and its limits."""
    if counters is None:
        return core_class(limits=limits, worker=worker)
    return core_class(counters, list(NAMES), FIRST_BUCKET, limits, worker)


def plain(networks: Iterable[str]) -> list[str]:
    """Return *networks* as the core reads them: addresses with prefix lengths, or ``any``."""
    return [
        text if text == "any" else str(ipaddress.ip_network(text, strict=False))
        for text in networks
    ]
