"""Caches the results of Python's compiler, because all installations compile the same libraries.

While an artifact is installed, this file is the module `sitecustomize`.
"""

import hashlib
import marshal
import os
import sys
from importlib.machinery import SourceFileLoader
from pathlib import Path

_compile = SourceFileLoader.source_to_code


def _compile_once(loader, data, *arguments, **options):
    path = Path("/root/bytecode", hashlib.sha256(sys.version.encode() + data).hexdigest())
    if path.exists():
        return marshal.loads(path.read_bytes())
    code = _compile(loader, data, *arguments, **options)
    unfinished = path.with_suffix(f".{os.getpid()}")
    unfinished.write_bytes(marshal.dumps(code))
    unfinished.rename(path)
    return code


if __name__ == "sitecustomize":
    SourceFileLoader.source_to_code = _compile_once
