"""Loads the native (Rust) module, if a usable one exists.

``DNS_NODE_DATA_PATH=Python`` in the environment disables it.
"""

import importlib
import os
from functools import cache
from typing import Any, Final

from dns_node.build_notes import expected_sources, native_problem

CHOICE_VARIABLE: Final = "DNS_NODE_DATA_PATH"
PYTHON: Final = "Python"

_REMEDY: Final = "run scripts/build-native in a checkout, or install dns-node again"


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
        raise NoNativeError(f"{error}; {_REMEDY}") from error
    if getattr(module, "SOURCES", None) != expected_sources():
        remedy = native_problem() or _REMEDY
        raise NoNativeError(f"the native module was built from different sources; {remedy}")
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
    """Return why the module is missing, and how to get it."""
    return native_problem() or f"the native module is not built; {_REMEDY}"
