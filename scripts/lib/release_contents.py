"""Prints what a container image contains, as a bill of materials in the format CycloneDX:
`release_contents.py VERSION ROOT`, where ROOT is the root of its file system."""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from importlib.metadata import distributions
from pathlib import Path
from urllib.parse import quote

HOME = Path(__file__).resolve().parents[2]

Package = tuple[str, str, str]
"""Its kind in package URLs (purl), its name and its version."""


def bill_of_materials(version: str, packages: set[Package]) -> dict[str, object]:
    """Return the document for dns-node *version* that contains *packages*."""
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {"component": {"type": "application", "name": "dns-node", "version": version}},
        "components": [
            {
                "type": "library",
                "name": name,
                "version": found,
                "purl": f"pkg:{kind}/{quote(name)}@{quote(found)}",
            }
            for kind, name, found in sorted(packages)
        ],
    }


def debian_packages(root: Path) -> Iterator[Package]:
    """Yield the installed packages of Debian."""
    for paragraph in (root / "var/lib/dpkg/status").read_text().split("\n\n"):
        rows = dict(line.split(": ", 1) for line in paragraph.splitlines()
                    if ": " in line and not line.startswith(" "))  # fmt: skip
        if rows.get("Status") == "install ok installed":
            yield "deb/debian", rows["Package"], rows["Version"]


def python_packages(root: Path) -> Iterator[Package]:
    """Yield the packages of Python that dns-node brings along."""
    places = [str(path) for path in root.glob("opt/dns-node/python/lib/python3*/site-packages")]
    for found in distributions(path=places):
        if found.name != "dns-node":
            yield "pypi", found.name.lower().replace("_", "-"), found.version


def conda_packages(root: Path) -> Iterator[Package]:
    """Yield Python and its libraries, each of which has a folder with its licence."""
    for folder in root.glob("opt/dns-node/python/share/licenses/*"):
        name, version, _ = folder.name.rsplit("-", 2)
        yield "conda", name, version


def crates() -> Iterator[Package]:
    """Yield the crates that are part of the native data path."""
    command = ["cargo", "tree", "--locked", "--package", "dns_node_native", "--prefix", "none",
               "--edges", "normal,no-proc-macro", "--format", "{p}"]  # fmt: skip
    tree = subprocess.run(command, cwd=HOME / "native", check=True, capture_output=True, text=True)
    for line in tree.stdout.splitlines():
        name, version, *_ = line.split()
        if not name.startswith("dns_node"):
            yield "cargo", name, version.removeprefix("v")


def page_packages() -> Iterator[Package]:
    """Yield the packages that are part of the web page."""
    wanted = json.loads((HOME / "web/package.json").read_text())["dependencies"]
    for name, version in wanted.items():
        if name != "esbuild":  # it only builds the page
            yield "npm", name, version


def manual_packages() -> Iterator[Package]:
    """Yield the theme of the manual, whose scripts and styles are part of the site."""
    lock = (HOME / "deploy/requirements/manual.txt").read_text()
    for name, version in re.findall(r"^(mkdocs-material)==(\S+)", lock, re.MULTILINE):
        yield "pypi", name, version


if __name__ == "__main__":
    release, image = sys.argv[1], Path(sys.argv[2])
    inside = {*debian_packages(image), *python_packages(image), *crates(), *page_packages()}
    inside.update(manual_packages(), conda_packages(image))
    print(json.dumps(bill_of_materials(release, inside), indent=1))
