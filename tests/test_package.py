"""The package that pip makes of a repository."""

import os
import subprocess
import venv
import zipfile
from pathlib import Path

import pytest

from dns_node.version import RELEASE, parse_commit, version_of

ROOT = Path(__file__).resolve().parents[1]

pytestmark = [pytest.mark.long, pytest.mark.needs("git", "npm")]


@pytest.mark.parametrize("way", ["git URL", "source archive"])
def test_it_has_the_web_page_and_the_version_of_the_commit(tmp_path: Path, way: str) -> None:
    # Without cargo: the native data path takes minutes, and is optional.
    folders = os.environ["PATH"].split(os.pathsep)
    path = os.pathsep.join(each for each in folders if not Path(each, "cargo").exists())
    venv.create(tmp_path / "venv", with_pip=True)
    pip = tmp_path / "venv/bin/pip"
    command = [pip, "wheel", "--no-deps", f"git+file://{ROOT}"]
    if way == "source archive":  # build makes the archive, and the wheel from that.
        subprocess.run([pip, "install", "-q", "build"], check=True)
        subprocess.run(["git", "clone", "-q", ROOT, tmp_path / "clone"], check=True)
        command = [tmp_path / "venv/bin/python", "-m", "build", "--outdir", ".", "clone"]
    done = subprocess.run(
        command, cwd=tmp_path, env={**os.environ, "PATH": path}, capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
    (wheel,) = tmp_path.glob("*.whl")
    with zipfile.ZipFile(wheel) as files:
        assert {"dns_node/page/page.js", "dns_node/page/index.html"} <= {*files.namelist()}
        commit = files.read("dns_node/commit").decode().strip()
    head = subprocess.run(
        ["git", "rev-parse", "HEAD"], cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert commit.split()[0] == head.stdout.strip()
    assert wheel.name.split("-")[1] == version_of(RELEASE, parse_commit(commit))
