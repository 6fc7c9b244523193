"""A package that is built from a fresh clone, which has no web page yet."""

import os
import sys
import zipfile
from pathlib import Path

import pytest

from dns_node.version import COMMIT, VERSION, parse_commit
from tests.artifacts.system import run, uv
from tests.end_to_end.cluster import ROOT

pytestmark = [pytest.mark.long, pytest.mark.needs("git", "npm")]

BUILT = ("page.js", "index.html", "manifest.json", "icon.png", "manual.zip")


@pytest.mark.parametrize(
    "options",
    [["--wheel"], pytest.param([], marks=pytest.mark.soak)],
    ids=["directly", "through the source archive"],
)
def test_it_has_the_web_page_the_manual_and_the_version_of_the_commit(tmp_path, options):
    # Without cargo: the native data path takes minutes, and is optional.
    folders = os.environ["PATH"].split(os.pathsep)
    path = os.pathsep.join(each for each in folders if not Path(each, "cargo").exists())
    run("git", "clone", "-q", ROOT, tmp_path)
    uv("build", "--python", sys.executable, "--build-constraints", "deploy/requirements/build.txt",
       *options, cwd=tmp_path, env={**os.environ, "PATH": path})  # fmt: skip
    (wheel,) = tmp_path.glob("dist/*.whl")
    with zipfile.ZipFile(wheel) as files:
        assert {f"dns_node/page/{name}" for name in BUILT} <= {*files.namelist()}
        assert parse_commit(files.read("dns_node/commit").decode()) == COMMIT
    assert wheel.name.split("-")[1] == VERSION
