"""Builds the manual's site, and packs it for the nodes: `build.py SITE_FOLDER ARCHIVE`.

setup.py runs this file too, so it imports nothing of the project.
"""

import gzip
import subprocess
import sys
import zipfile
from pathlib import Path


def build_site(site: Path) -> None:
    """Replace the contents of the folder *site*.  Raises CalledProcessError."""
    configuration = Path(__file__).with_name("mkdocs.yml")
    mkdocs = sys.executable, "-m", "mkdocs", "build"
    subprocess.run([*mkdocs, "--config-file", configuration, "--site-dir", site], check=True)


def pack(site: Path, archive: Path) -> None:
    """Write a ZIP *archive* with each file of *site* in gzip format, as a node sends it."""
    archive.parent.mkdir(exist_ok=True)
    unfinished = archive.with_suffix(".new")  # A node may be serving the old archive.
    with zipfile.ZipFile(unfinished, "w") as packed:
        for path in sorted(filter(Path.is_file, site.rglob("*"))):
            entry = zipfile.ZipInfo(f"{path.relative_to(site).as_posix()}.gz")
            packed.writestr(entry, gzip.compress(path.read_bytes(), mtime=0))
    unfinished.replace(archive)


if __name__ == "__main__":
    site_folder, archive_file = (Path(word).resolve() for word in sys.argv[1:])
    build_site(site_folder)
    pack(site_folder, archive_file)
