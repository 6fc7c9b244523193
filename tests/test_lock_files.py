"""The lock files agree with the declared requirements, and work with any mirror."""

import re
import tomllib
from functools import cache

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from scripts.lib.lock_files import LOCKS, ROOT, declared_groups, header, pins

GROUPS = declared_groups()
ENTRY = r"[a-z0-9-]+==[\w.]+( ; [\w '.*<>=!()]+)?( \\\n    --hash=sha256:[0-9a-f]{64})+\n"


def applies(requirement):
    return not requirement.marker or requirement.marker.evaluate()


@cache
def locked(group):
    """Return the version of each package that is installed for *group*."""
    found = map(Requirement, pins((LOCKS / f"{group}.txt").read_text()))
    return {pin.name: str(pin.specifier).lstrip("=") for pin in found if applies(pin)}


def test_each_group_of_requirements_has_a_lock_file():
    assert {path.stem for path in LOCKS.glob("*.txt")} == GROUPS.keys(), "run scripts/lock"


@pytest.mark.parametrize("group", GROUPS)
def test_the_locked_versions_meet_the_requirements(group):
    for wanted in map(Requirement, GROUPS[group]):
        version = locked(group).get(canonicalize_name(wanted.name))
        assert version and version in wanted.specifier, f"{wanted}: run scripts/lock"


@pytest.mark.parametrize("group", GROUPS)
def test_a_lock_file_has_its_requirements_then_versions_with_checksums_and_no_address(group):
    rest = re.sub(ENTRY, "", (LOCKS / f"{group}.txt").read_text())
    assert rest == header(GROUPS[group]), "run scripts/lock"
    assert "://" not in rest


def test_all_lock_files_fit_into_one_environment():
    versions = {}
    for group in GROUPS:
        for name, version in locked(group).items():
            assert versions.setdefault(name, version) == version, name


@pytest.mark.parametrize("workspace", ["native", "native/fuzz"])
def test_crates_are_locked_with_checksums_and_without_a_mirror(workspace):
    crates = tomllib.loads((ROOT / workspace / "Cargo.lock").read_text())["package"]
    downloaded = [crate for crate in crates if "source" in crate]
    assert downloaded
    for crate in downloaded:
        # Cargo writes this name for its default registry, whichever mirror it uses.
        assert crate["source"].endswith("/rust-lang/crates.io-index") and crate["checksum"]
