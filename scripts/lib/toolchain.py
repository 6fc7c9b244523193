"""Downloads the compilers that scripts/build-native needs and the machine lacks.

    toolchain.py plan FOLDER TOOL...       says what would be downloaded, or fails and says why not
    toolchain.py install FOLDER TOOL...    unpacks the tools, with their programs in FOLDER/bin

A TOOL is `rust` or `cc`. The packages are checked against the checksums in
deploy/requirements. All files stay in FOLDER, so deleting it frees all the room.
"""

import platform
import re
import shutil
import sys
import tarfile
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple
lazy import asyncio

from dns_node.config.cgroups import Cgroups
from scripts.lib.downloads import download, exit_at_once, install_rattler, locked_packages

TOOL_NAMES = {"rust": "Rust", "cc": "a C compiler"}
MIB, GIB = 1 << 20, 1 << 30

MEMORY_OCTETS_MIN = 1800 * MIB
"""A machine that is sold with 2 GiB has this much. The compiler takes up to 700 MiB."""
FREE_DISK_OCTETS_MIN = 2 * GIB
"""The build takes 1.2 GiB. The nodes refuse changes if their disk is nearly full."""
OTHER_DOWNLOADS_OCTETS = 30 * MIB
"""The size of py-rattler and of the crates."""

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
    print(f"{names} ({size_octets // MIB} MiB)")
    return 0


def unpack_rust(archive: Path, folder: Path) -> None:
    """Unpack the files that the build uses from a release of one of Rust's components."""

    def choose(member: tarfile.TarInfo, place: str) -> tarfile.TarInfo | None:
        name = "/".join(member.name.split("/")[2:])  # Without the release and the component.
        is_used = name and not UNUSED_FILES.match(name)
        return tarfile.data_filter(member.replace(name=name), place) if is_used else None

    with tarfile.open(archive) as tar:
        tar.extractall(folder, filter=choose)


async def unpack(archive: Path, folder: Path) -> None:
    """Unpack the files that the build uses from the conda package *archive*."""
    from rattler.package_streaming import PackageArchive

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


def install(folder: Path, tools: Collection[str]) -> int:
    """Put *tools* into *folder*, and return the exit status."""
    machine = this_machine(folder)
    install_rattler(folder / "python")
    for package in locked_packages(machine.processor, tools):
        archive = download(package, folder)
        if package.is_conda:
            asyncio.run(unpack(archive, folder))
        else:
            unpack_rust(archive, folder)
        archive.unlink()
    if "cc" in tools:
        for name, program in ("cc", "gcc"), ("ar", "ar"):
            (folder / "bin" / name).symlink_to(f"{machine.processor}-conda-linux-gnu-{program}")
    return 0


if __name__ == "__main__":
    command = {"plan": plan, "install": install}[sys.argv[1]]
    exit_at_once(command(Path(sys.argv[2]), sys.argv[3:]))
