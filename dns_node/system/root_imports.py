"""Lets root import modules while it acts as another user.

That user may be unable to read Python and its libraries, for example if they are below /root. Any
call can import a module, such as a codec, so they can't all be imported beforehand.
"""

import ctypes
import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType

_libc = ctypes.CDLL(None)


def import_as_root() -> None:
    """From now on, find and load modules with the file permissions of the real user."""
    if not any(isinstance(each, _Finder) for each in sys.meta_path):
        sys.meta_path.insert(sys.meta_path.index(PathFinder), _Finder())


@contextmanager
def _real_file_permissions() -> Iterator[None]:
    """Unlike `os.seteuid`, this affects only the calling thread; see setfsuid(2)."""
    uid, gid = _libc.setfsuid(os.getuid()), _libc.setfsgid(os.getgid())
    try:
        yield
    finally:
        _libc.setfsgid(gid)
        _libc.setfsuid(uid)


class _Finder(MetaPathFinder):
    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if os.geteuid() == os.getuid():
            return None
        with _real_file_permissions():
            spec = PathFinder.find_spec(fullname, path, target)
        if spec is not None and spec.loader is not None:
            spec.loader = _Loader(spec, spec.loader)
        return spec


class _Loader(Loader):
    """Runs *loader*, and leaves it in *spec* as if it had not been wrapped."""

    def __init__(self, spec: ModuleSpec, loader: Loader):
        self._spec, self._loader = spec, loader

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        with _real_file_permissions():
            return self._loader.create_module(spec)

    def exec_module(self, module: ModuleType) -> None:
        self._spec.loader = module.__loader__ = self._loader
        with _real_file_permissions():
            self._loader.exec_module(module)
