"""Loads the native (Rust) module, if a usable one exists.

``DNS_NODE_DATA_PATH=Python`` in the environment disables it.
"""

import importlib
import os
import sys
import zlib
from functools import cache
from pathlib import Path
from typing import Any, Final

CHOICE_VARIABLE: Final = "DNS_NODE_DATA_PATH"
PYTHON: Final = "Python"

_SOURCES: Final = Path(__file__).resolve().parents[1] / "native"

_REASON: Final = Path(sys.prefix, "no-native")
"""The file in which scripts/build-native records why the module was not built."""


class NoNativeError(Exception):
    """The native module can't be used; the text says why."""


class NotBuiltError(NoNativeError):
    """The native module has not been built yet."""


def load_module(choice: str) -> Any:
    """Return the native module. Raises NoNativeError if it is unusable, or if the user's *choice*
    is Python.

    A module that was built from other sources than those in this installation is rejected, because
    its results may differ from the Python implementation's.
    """
    if choice.lower() == PYTHON.lower():
        raise NoNativeError(f"{CHOICE_VARIABLE} says so")
    importlib.invalidate_caches()  # it may have been built since this process began
    try:
        module: Any = importlib.import_module("dns_node._native")
    except ModuleNotFoundError as error:
        raise NotBuiltError(why_not_built()) from error
    except ImportError as error:
        raise NoNativeError(str(error)) from error
    if _SOURCES.is_dir() and checksum(_SOURCES) != module.SOURCES:
        raise NoNativeError("it was built from different sources; ./dns-node rebuilds it")
    return module


def loaded_module() -> Any:
    """Return the native module after `load_module` has accepted it. It stays in use even if the
    sources have changed since."""
    return importlib.import_module("dns_node._native")


def find_module() -> Any:
    """Return the native module, or None if it can't be used at the moment."""
    try:
        return _load_once(os.environ.get(CHOICE_VARIABLE, ""))
    except NoNativeError:
        return None


_load_once = cache(load_module)  # An exception is not cached: the module may be built later.


def why_not_built() -> str:
    """Return the reason that the build script recorded for the missing module."""
    try:
        return _REASON.read_text().strip()
    except OSError:
        return "the native module is not built"


def checksum(sources: Path) -> str:
    """Return a CRC-32 of the Rust source files; native/binding/build.rs computes the same value."""
    found = 0
    for part in ("src", "../core/src"):
        root = sources / "binding" / part
        for path in sorted(root.rglob("*.rs"), key=lambda path: path.parts):
            found = zlib.crc32(path.read_bytes(), found)
    return f"{found:08x}"
