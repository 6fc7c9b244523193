"""Which machines get the compilers that scripts/build-native downloads, and what is unpacked."""

import asyncio
import hashlib
import io
import subprocess
import sys
import tarfile

import pytest

from scripts.lib import toolchain
from scripts.lib.downloads import Package, download, install_rattler, locked_packages
from scripts.lib.toolchain import GIB, Machine, find_obstacle

ROOMY = Machine("x86_64", has_glibc=True, memory_octets=2 * GIB, free_disk_octets=4 * GIB)


@pytest.mark.parametrize(
    "lack",
    [
        {"processor": "riscv64"},
        {"has_glibc": False},
        {"memory_octets": GIB},
        {"free_disk_octets": GIB},
    ],
)
def test_a_machine_that_could_not_build_gets_no_download(lack):
    assert find_obstacle(ROOMY) is None
    assert find_obstacle(ROOMY._replace(**lack))


def test_only_the_packages_of_missing_tools_are_downloaded():
    rust, cc = (locked_packages("x86_64", [tool]) for tool in ("rust", "cc"))
    assert rust and cc and not set(rust) & set(cc)
    assert all("-1.100." in each.file for each in rust)


def test_a_crash_while_python_exits_does_not_spoil_the_result(tmp_path):
    crash = "import atexit, os, runpy; atexit.register(os.abort)"
    program = f"{crash}; runpy.run_path({toolchain.__file__!r}, run_name='__main__')"
    words = sys.executable, "-c", program, "plan", tmp_path / "tools", "rust"
    done = subprocess.run(words, capture_output=True, timeout=60)
    assert done.returncode >= 0 and done.stdout


@pytest.mark.long
def test_an_archive_is_unpacked_only_with_its_checksum_and_without_manuals(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "path", [*sys.path])
    install_rattler(tmp_path / "python")
    archive, folder = tmp_path / "tool-1-0.tar.bz2", tmp_path / "tools"
    with tarfile.open(archive, "w:bz2") as tar:
        for name in "bin/cargo", "share/doc/index.html":
            tar.addfile(tarfile.TarInfo(name), io.BytesIO())

    locked = Package(0, hashlib.sha256(archive.read_bytes()).hexdigest(), archive.name)
    asyncio.run(toolchain.unpack(download(locked, tmp_path), folder))
    assert [path.name for path in folder.rglob("*")] == ["bin", "cargo"]
    with pytest.raises(ValueError, match=archive.name):
        download(locked._replace(sha256="0" * 64), tmp_path)
    assert not archive.exists()


def test_a_component_of_rust_is_unpacked_without_its_installer_and_its_manuals(tmp_path):
    archive, folder = tmp_path / "cargo.tar.xz", tmp_path / "tools"
    with tarfile.open(archive, "w:xz") as tar:
        for name in "install.sh", "cargo/bin/cargo", "cargo/share/doc/index.html":
            tar.addfile(tarfile.TarInfo(f"cargo-1/{name}"), io.BytesIO())
    toolchain.unpack_rust(archive, folder)
    assert [path.name for path in folder.rglob("*")] == ["bin", "cargo"]
