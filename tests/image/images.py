"""Builds the images of commits."""

import os
import shutil
import sys
from pathlib import Path

from dns_node.transports.native_core import BUILT
from tests.artifacts.system import run, uv
from tests.end_to_end.cluster import ROOT
from tests.image.hosts import ROOT_SERVER, USES_DOCKER, engine_variables

EARLIER = "b8565249"
"""A commit whose image was always node 0, and ignored the cluster's `access.recursion`."""

_TEST_LAYER = """
COPY root.hints /etc/
ENV DNS_NODE_RECURSION_ROOT_HINTS=/etc/root.hints DNS_NODE_RECURSION_VALIDATION=false \
    DNS_NODE_TRANSFERS_NOTIFY_NS=false DNS_NODE_WORKERS=1
"""


class Images:
    """Builds images in *folder*, and reuses the downloads and the images that it finds there."""

    def __init__(self, folder: Path):
        self.folder, self._clone = folder, folder / "clone"
        self._variables = {} if USES_DOCKER else engine_variables(folder, folder)
        (folder / "done").mkdir(parents=True, exist_ok=True)
        if not USES_DOCKER and not (folder / "done/fetch").exists():
            run(Path(__file__).with_name("fetch"), folder, EARLIER)
            (folder / "done/fetch").touch()

    def from_source(self, command: str) -> str:
        """Return the image that *command* builds as `dns-node` in a clone with the worst
        properties of Windows and of a strict umask."""
        tag = f"dns-node:source-{_commit_id('HEAD')}"
        if not (self.folder / "done" / tag).exists():
            self._check_out("HEAD")
            self._shell(r"""
                git grep -Ilz '' | xargs -0 sed -i 's/$/\r/'
                find . -type f -exec chmod 600 {} +
            """)
            self._shell(command)
            self._add_test_layer("dns-node", tag)
        return tag

    def from_wheel(self, commit: str = "HEAD") -> str:
        """Return the image of *commit*, made from a ready wheel as in a release."""
        tag = f"dns-node:wheel-{_commit_id(commit)}"
        if not (self.folder / "done" / tag).exists():
            self._check_out(commit)
            self._shell("chmod -R a+rX .")
            self._build_wheel(has_native=commit != EARLIER)
            self._shell(f"docker build -t {tag}-plain -f deploy/docker/Dockerfile .")
            self._add_test_layer(f"{tag}-plain", tag)
        return tag

    def _shell(self, script: str) -> None:
        run("sh", "-ec", script, cwd=self._clone, env=os.environ | self._variables)

    def _check_out(self, commit: str) -> None:
        shutil.rmtree(self._clone, ignore_errors=True)
        self._clone.mkdir()
        self._shell(f"""
            umask 077
            git init
            git fetch --depth 1 '{ROOT}' {_commit_id(commit)}
            git -c core.symlinks=false checkout FETCH_HEAD
        """)

    def _build_wheel(self, has_native: bool) -> None:
        """Build a wheel with the native module of this checkout, or with none."""
        cargo = ROOT / "tests/artifacts/cargo" if has_native else "false"
        variables = os.environ | {"CARGO": str(cargo), "BUILT_MODULE": str(BUILT)}
        options = "--wheel --out-dir wheels --build-constraints deploy/requirements/build.txt"
        uv("build", "--python", sys.executable, *options.split(), cwd=self._clone, env=variables)
        if has_native:  # The earlier image has no Kerberos either.
            lock = "deploy/requirements/kerberos.txt"
            run(sys.executable, "-m", "pip", "wheel", "-w", "wheels", "-r", lock, cwd=self._clone)

    def _add_test_layer(self, image: str, tag: str) -> None:
        """Derive an image whose resolver asks only the mock root server."""
        context = self._clone / "test-layer"
        context.mkdir()
        (context / "Dockerfile").write_text(f"FROM {image}{_TEST_LAYER}")
        (context / "root.hints").write_text(f". 60 NS root.test.\nroot.test. 60 A {ROOT_SERVER}\n")
        (context / "root.hints").chmod(0o644)
        self._shell(f"docker build -t {tag} test-layer")
        (self.folder / "done" / tag).touch()


def _commit_id(commit: str) -> str:
    return run("git", "rev-parse", commit, cwd=ROOT).strip()
