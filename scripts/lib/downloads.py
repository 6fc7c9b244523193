"""Downloads the programs that are locked in deploy/requirements/toolchain-*.lock.

scripts/install-python runs this with whatever Python the machine has, so it must work from 3.10 on.
"""

import hashlib
import os
import shutil
import subprocess
import sys
import urllib.request
import venv
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple

LOCKS = Path(__file__).resolve().parents[2] / "deploy" / "requirements"
RUST_RELEASES = os.environ.get("RUSTUP_DIST_SERVER", "https://static.rust-lang.org") + "/dist/"
TIMEOUT_S = 120


class Package(NamedTuple):
    """A line of a lock file. *file* is a path in the channel conda-forge, or one of Rust's."""

    size_octets: int
    sha256: str
    file: str

    @property
    def is_conda(self) -> bool:
        """Whether the package comes from conda-forge."""
        return self.file.endswith(".conda")


def locked_packages(processor: str, tools: Collection[str]) -> list[Package]:
    """Return the packages of *tools*; none if there is no lock file for *processor*."""
    lock = LOCKS / f"toolchain-{processor}.lock"
    lines = map(str.split, lock.read_text().splitlines() if lock.exists() else ())
    rows = (words[1:] for words in lines if words and words[0] in tools)
    return [Package(int(size), sha256, file) for size, sha256, file in rows]


def install_rattler(folder: Path) -> None:
    """Make py-rattler importable from the new *folder*. Raises CalledProcessError."""
    venv.create(folder, with_pip=True)
    pip = folder / "bin/python", "-m", "pip", "install", "--quiet", "--no-cache-dir", "--no-user"
    options = "--target", folder / "packages", "--require-hashes"
    subprocess.run([*pip, *options, "-r", LOCKS / "toolchain.txt"], check=True)
    sys.path.append(str(folder / "packages"))


def download(package: Package, folder: Path) -> Path:
    """Return the archive of *package* in *folder*, and download it unless it is there. Raises
    OSError, or ValueError if it has another checksum than the locked one."""
    from rattler import Channel

    archive = folder / Path(package.file).name
    if not archive.exists():
        folder.mkdir(parents=True, exist_ok=True)
        url = (
            Channel("conda-forge").base_url if package.is_conda else RUST_RELEASES
        ) + package.file
        partial = archive.with_name(f"{archive.name}.{os.getpid()}")
        with urllib.request.urlopen(url, timeout=TIMEOUT_S) as reply, partial.open("wb") as file:
            shutil.copyfileobj(reply, file)
        partial.rename(archive)
    if hashlib.sha256(archive.read_bytes()).hexdigest() != package.sha256:
        archive.unlink()
        raise ValueError(f"{archive.name} does not have the locked checksum")
    return archive


def exit_at_once(status: int) -> None:
    """Skip Python's finalization, during which a thread of py-rattler can crash the process."""
    sys.stdout.flush()
    os._exit(status)
