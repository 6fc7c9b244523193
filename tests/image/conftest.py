"""The images, which all modules share, and a new LAN for each test."""

import os
import shutil
from pathlib import Path

import pytest

from tests.image.hosts import USES_DOCKER, Lan
from tests.image.images import Images
from tests.needs import need

_WITHOUT_DOCKER = "buildah", "dpkg-scanpackages", "mmdebstrap", "pgrep", "systemd-nspawn"


@pytest.fixture(scope="package")
def images(tmp_path_factory):
    """The builder of images.  Its folder is kept if TEST_IMAGE_FOLDER names it."""
    need("root", "mounts", "netns", "native", "npm", "dig", "dnsmasq", "git", "nft", "curl")
    for program in ("docker",) if USES_DOCKER else _WITHOUT_DOCKER:
        if not shutil.which(program):
            pytest.skip(f"needs {program}")
    kept = os.environ.get("TEST_IMAGE_FOLDER")
    folder = Path(kept).resolve() if kept else tmp_path_factory.mktemp("images")
    yield Images(folder)
    if not kept:
        shutil.rmtree(folder)


@pytest.fixture
def lan(images):
    """A LAN without hosts."""
    with Lan(images.folder) as lan:
        yield lan
