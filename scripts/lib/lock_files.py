"""Writes the lock files in deploy/requirements from setup.cfg and pyproject.toml.

Each group of requirements gets a file that is complete in itself.  All groups are first resolved
together, so that any of the files can be installed into one environment.
"""

import argparse
import configparser
import itertools
import re
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LOCKS = ROOT / "deploy" / "requirements"
PYTHON = (ROOT / ".python-version").read_text().strip()
PLATFORMS = ("x86_64-manylinux_2_34", "aarch64-manylinux_2_34")
"""amd64 and arm64, with the oldest C library that the Debian package allows."""
WITHOUT_WHEELS = ("argparse-manpage", "bravado", "gssapi", "pysyncobj")
"""Packages that publish no wheels for Linux."""


def read_setup() -> configparser.RawConfigParser:
    """Return the contents of setup.cfg."""
    setup = configparser.RawConfigParser()
    setup.read(ROOT / "setup.cfg", encoding="utf-8")
    return setup


def declared_groups() -> dict[str, list[str]]:
    """Return the requirements for each lock file."""
    setup = read_setup()
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    texts = {"run": setup["options"]["install_requires"], **setup["options.extras_require"]}
    groups = {name: text.strip().splitlines() for name, text in texts.items()}
    groups |= project["dependency-groups"]
    groups["build"] = project["build-system"]["requires"]
    return groups


def header(requirements: list[str]) -> str:
    """Return the first lines of a lock file, from which a test sees whether it is up to date."""
    lines = "".join(f"#   {requirement}\n" for requirement in requirements)
    return f"# Do not edit. Written by scripts/lock for these requirements:\n{lines}"


def pins(lock: str) -> list[str]:
    """Return the requirements in the text of a *lock* file, with markers but without checksums."""
    return [pin.strip() for pin in re.findall(r"^[\w.-]+==[^\\\n]+", lock, re.MULTILINE)]


def versions(lock: str) -> dict[str, set[str]]:
    """Return the versions of each package in *lock*.  Different systems may need different ones."""
    found: dict[str, set[str]] = {}
    for pin in pins(lock):
        name, version = pin.split()[0].split("==")
        found.setdefault(name, set()).add(version)
    return found


def run_uv(command: str, lines: Iterable[str], *options: str | Path) -> None:
    """Run `uv pip COMMAND` with *lines* as its input; raises CalledProcessError."""
    uv = [sys.executable, "-m", "uv", "pip", command, "--quiet"]
    words = [*uv, "--python", sys.executable, *options]
    subprocess.run(words, input="\n".join(lines), text=True, check=True)


def resolve(requirements: list[str], *options: str, preferred: str = "", allowed: str = "") -> str:
    """Return a lock for *requirements*.

    It keeps the versions of the lock *preferred* where it can, and those of *allowed* always.
    """
    with tempfile.TemporaryDirectory() as folder:
        output = Path(folder, "lock.txt")
        output.write_text("\n".join(sorted(set(pins(preferred)))))
        Path(folder, "allowed.txt").write_text(allowed)
        run_uv(
            "compile", requirements, "-", "--directory", folder, "--output-file", output,
            "--constraints", "allowed.txt", "--no-header", "--no-annotate",
            "--universal", "--python-version", PYTHON, *options,
        )  # fmt: skip
        return output.read_text()


def check_wheels(lock: str) -> None:
    """Raise CalledProcessError if a package of *lock* lacks a wheel for a platform."""
    wanted = [pin for pin in pins(lock) if pin.partition("==")[0] not in WITHOUT_WHEELS]
    with tempfile.TemporaryDirectory() as folder:
        for platform in PLATFORMS:
            run_uv(
                "install", wanted, "-r", "-", "--dry-run", "--target", folder, "--no-deps",
                "--only-binary", ":all:", "--python-version", PYTHON, "--python-platform", platform,
            )  # fmt: skip


def write_locks(groups: dict[str, list[str]], joint_lock: str) -> None:
    """Replace the lock files by those of *groups*, with the versions of *joint_lock*."""
    texts = {
        name: resolve(requirements, "--generate-hashes", allowed=joint_lock)
        for name, requirements in groups.items()
    }
    for path in LOCKS.glob("*.txt"):
        if path.stem not in texts:
            path.unlink()
    for name, text in texts.items():
        (LOCKS / f"{name}.txt").write_text(header(groups[name]) + text)


def without_bounds(requirement: str) -> str:
    """Return *requirement* with its extras and its marker, but for any version."""
    return re.sub(r"^([^;<>=~!]*)[^;]*", r"\1", requirement)


def print_changes(old_lock: str, new_lock: str) -> None:
    """Print a line for each package whose versions differ."""
    old, new = versions(old_lock), versions(new_lock)
    for name in sorted(old | new):
        before, after = (", ".join(sorted(each.get(name, ["none"]))) for each in (old, new))
        if before != after:
            print(f"{name}: {before} -> {after}")


def main() -> None:
    """Do what the command line asks for."""
    parser = argparse.ArgumentParser(prog="scripts/lock", description=__doc__)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--upgrade", nargs="*", metavar="NAME", help="upgrade all packages, or some")
    mode.add_argument("--outdated", action="store_true", help="only list newer versions")
    options = parser.parse_args()
    groups = declared_groups()
    requirements = list(itertools.chain(*groups.values()))
    old = "".join(path.read_text() for path in LOCKS.glob("*.txt"))
    names = [re.sub(r"[-_.]+", "-", name).lower() for name in options.upgrade or ()]
    if unknown := set(names) - versions(old).keys():
        parser.error(f"no lock file has {', '.join(sorted(unknown))}")
    if options.outdated:
        new = resolve([without_bounds(each) for each in requirements], "--upgrade")
    else:
        upgrades = [f"--upgrade-package={name}" for name in names]
        if options.upgrade == []:
            upgrades = ["--upgrade"]
        new = resolve(requirements, *upgrades, preferred=old)
        check_wheels(new)
        write_locks(groups, new)
    print_changes(old, new)


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError:
        sys.exit("scripts/lock: uv failed, as shown above. The lock files are unchanged.")
