"""Downloads the compilers that scripts/build-native needs and the machine lacks.

    toolchain.py plan FOLDER TOOL...       says what would be downloaded, or fails and says why not
    toolchain.py install FOLDER TOOL...    unpacks the tools, with their programs in FOLDER/bin

A TOOL is `rust` or `cc`. The packages come from conda-forge, and are checked against the checksums
in deploy/requirements. All files stay in FOLDER, so deleting it frees all the room.
"""

import hashlib
import os
import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple

from dns_node.config.cgroups import Cgroups

ROOT = Path(__file__).resolve().parents[2]
LOCKS = ROOT / "deploy" / "requirements"
TOOL_NAMES = {"rust": "Rust", "cc": "a C compiler"}
MIB, GIB = 1 << 20, 1 << 30

MEMORY_OCTETS_MIN = 1800 * MIB
"""A machine that is sold with 2 GiB has this much. The compiler takes up to 700 MiB."""
FREE_DISK_OCTETS_MIN = 2 * GIB
"""The build takes 1.2 GiB. The nodes refuse changes if their disk is nearly full."""
OTHER_DOWNLOADS_OCTETS = 30 * MIB
"""The size of py-rattler and of the crates."""
DOWNLOAD_TIMEOUT_S = 3600

UNUSED_FILES = re.compile(
    r"""(share|man|etc)/
    | bin/(rustdoc|rustfmt|rust-analyzer|.*clippy.*)$
    | lib/rustlib/[^/]+/(lib/libLLVM|bin/(?!rust-lld|gcc-ld|rust-objcopy))
    | libexec/gcc/.*/(cc1obj|cc1objplus|lto1)$
    | lib/gcc/.*/(plugin/|lib.*san\.a$)
    | lib/gcc/.*/specs$  # It would write a library path of conda-forge's builder into the module.
    | .*/sysroot/.*/(locale|gconv|i18n)/
    """,
    re.VERBOSE,
)


class Package(NamedTuple):
    """A line of the lock file. *file* is a path in the channel."""

    size_octets: int
    sha256: str
    file: str


class Machine(NamedTuple):
    """The properties of a machine that decide whether it can build with the downloaded tools."""

    processor: str
    has_glibc: bool
    memory_octets: int
    free_disk_octets: int


def this_machine(folder: Path) -> Machine:
    """Describe this machine, with the disk on which *folder* will be made."""
    processor = platform.machine() if sys.maxsize > 2**32 else "32-bit systems"
    has_glibc = platform.libc_ver()[0] == "glibc"
    free_disk_octets = shutil.disk_usage(folder.parent).free
    return Machine(processor, has_glibc, Cgroups().memory_octets(), free_disk_octets)


def locked_packages(processor: str, tools: Collection[str]) -> list[Package]:
    """Return the packages of *tools*; none if there is no lock file for *processor*."""
    lock = LOCKS / f"toolchain-{processor}.lock"
    lines = map(str.split, lock.read_text().splitlines() if lock.exists() else ())
    rows = (words[1:] for words in lines if words and words[0] in tools)
    return [Package(int(size), sha256, file) for size, sha256, file in rows]


def find_obstacle(machine: Machine) -> str | None:
    """Return why *machine* gets no download, or None."""
    if not locked_packages(machine.processor, TOOL_NAMES):
        return f"there is no download for {machine.processor}"
    if not machine.has_glibc:
        return "there is no download for systems without glibc"
    if machine.memory_octets < MEMORY_OCTETS_MIN:
        return f"the build needs 2 GiB of memory, and there are {machine.memory_octets // MIB} MiB"
    if machine.free_disk_octets < FREE_DISK_OCTETS_MIN:
        needed, free = FREE_DISK_OCTETS_MIN // GIB, machine.free_disk_octets // MIB
        return f"the build needs {needed} GiB of free disk space, and there are {free} MiB"
    return None


def plan(folder: Path, tools: Collection[str]) -> int:
    """Print what `install` would download, or why it should not run. Return the exit status."""
    machine, names = this_machine(folder), " and ".join(TOOL_NAMES[each] for each in tools)
    if obstacle := find_obstacle(machine):
        print(f"it needs {names}, but {obstacle}")
        return 1
    packages = locked_packages(machine.processor, tools)
    size_octets = OTHER_DOWNLOADS_OCTETS + sum(each.size_octets for each in packages)
    print(f"{names} from conda-forge ({size_octets // MIB} MiB)")
    return 0


async def unpack(archive: Path, sha256: str, folder: Path) -> None:
    """Unpack the files of *archive* that the build uses. Raises ValueError, and unpacks nothing, if
    the archive has another checksum than *sha256*."""
    from rattler.package_streaming import PackageArchive

    with archive.open("rb") as file:
        if hashlib.file_digest(file, "sha256").hexdigest() != sha256:
            raise ValueError(f"{archive.name} does not have the locked checksum")
    async for entry in (await PackageArchive.from_path(archive)).stream():
        if UNUSED_FILES.match(entry.name):
            continue
        path = folder / entry.name
        path.parent.mkdir(parents=True, exist_ok=True)
        if entry.is_symlink:
            path.symlink_to(entry.link_target)
        elif entry.is_file:
            path.write_bytes(await entry.read())
            path.chmod(0o755)  # The library does not tell the modes.


async def download(packages: list[Package], folder: Path) -> None:
    """Download and unpack *packages*, one at a time."""
    from rattler import Channel
    from rattler.networking import Client
    from rattler.package_streaming import download_to_path

    client = Client.default_client(timeout=DOWNLOAD_TIMEOUT_S)
    for package in packages:
        archive = folder / Path(package.file).name
        await download_to_path(client, Channel("conda-forge").base_url + package.file, archive)
        await unpack(archive, package.sha256, folder)
        archive.unlink()


def install_rattler(folder: Path) -> None:
    """Make py-rattler importable from *folder*. Raises CalledProcessError."""
    pip = sys.executable, "-m", "pip", "install", "--no-cache-dir", "--no-user"
    options = "--target", folder, "--require-hashes"
    subprocess.run([*pip, *options, "-r", LOCKS / "toolchain.txt"], check=True)
    sys.path.append(str(folder))


def install(folder: Path, tools: Collection[str]) -> int:
    """Put *tools* into *folder*, and return the exit status."""
    import asyncio

    machine = this_machine(folder)
    install_rattler(folder / "python")
    asyncio.run(download(locked_packages(machine.processor, tools), folder))
    if "cc" in tools:
        for name, program in ("cc", "gcc"), ("ar", "ar"):
            (folder / "bin" / name).symlink_to(f"{machine.processor}-conda-linux-gnu-{program}")
    return 0


if __name__ == "__main__":
    command = {"plan": plan, "install": install}[sys.argv[1]]
    status = command(Path(sys.argv[2]), sys.argv[3:])
    # Skip Python's finalization, during which a thread of py-rattler can crash the process.
    sys.stdout.flush()
    os._exit(status)
