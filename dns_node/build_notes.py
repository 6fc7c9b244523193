"""Notes that a build leaves for the node: which sources it used, and why a part is missing.

setup.py writes them into the package.  In a checkout, the build scripts write them into the virtual
environment.  setup.py runs this file, so it imports only the standard library.
"""

import sys
import zlib
from pathlib import Path
from typing import Final

FOLDER_NAME: Final = "build-notes"
_PACKAGE: Final = Path(__file__).resolve().parent


def _read(name: str) -> str:
    folder = _PACKAGE / FOLDER_NAME
    if not folder.is_dir():
        folder = Path(sys.prefix)
    try:
        return (folder / name).read_text(encoding="utf-8", errors="replace").strip()
    except OSError:
        return ""


def native_problem() -> str:
    """Return why the native module was not built, with the remedy; '' if nothing was noted."""
    return _read("no-native")


def page_problem() -> str:
    """Return why the web page could not be built, with the remedy; '' if no build has failed."""
    return _read("no-page")


def manual_problem() -> str:
    """Return why the manual could not be built, with the remedy; '' if no build has failed."""
    return _read("no-manual")


def expected_sources() -> str:
    """Return the checksum of the Rust sources that belong to this installation."""
    return _read("native-sources") or checksum(_PACKAGE.parent / "native")


def checksum(sources: Path) -> str:
    """Return a CRC-32 of the Rust source files; native/binding/build.rs computes the same value."""
    found = 0
    for part in ("src", "../core/src"):
        root = sources / "binding" / part
        for path in sorted(root.rglob("*.rs"), key=lambda path: path.parts):
            found = zlib.crc32(path.read_bytes(), found)
    return f"{found:08x}"
