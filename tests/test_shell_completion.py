"""`dns-node completion`: what shells offer for an unfinished command line."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.fork_server import ROOT, run


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A folder with a configuration and a program called dns-node."""
    node = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}
    (tmp_path / "own.json").write_text(json.dumps({"nodes": {"amsterdam": node}}))
    (tmp_path / "data" / "alone").mkdir(parents=True)  # so that no other node is asked
    program = tmp_path / "dns-node"
    program.write_text(f'#!/bin/sh\nexec {sys.executable} -m dns_node "$@"\n')
    program.chmod(0o755)
    return tmp_path


@pytest.mark.parametrize(
    ("typed", "offered"),
    [
        (["co"], ["completion"]),
        (["--sil"], ["--silent"]),
        (["backup", "--un"], ["--unverified"]),
        (["query", "+tr"], ["+trace", "+tries="]),
        (["ctl", "-c", "own.json", "-n", ""], ["amsterdam"]),
        (["ctl", "-n", "amsterdam", "-c", "own.json", "dro"], ["DROP"]),
        (["ctl", "-n", "amsterdam", "-c", "own.json", "DROP", ""], []),
        (["ctl", "--dry-run", "--view", "kids", "dro"], ["DROP"]),
        (["ctl", "DROP", "a", "--dr"], ["--dry-run"]),
        (["ctl", "STATUS", "--config", "=", "own.json", "-n", ""], ["amsterdam"]),
        (["key", "e"], ["export"]),
        (["check", "-c", ""], []),
        (["ctl", "-n", "nobody", "-c", "absent.json", "he"], ["HELP"]),
    ],
)
def test_words_are_offered_by_their_place(
    folder: Path, typed: list[str], offered: list[str]
) -> None:
    done = run("completion", "words", *typed, cwd=folder)
    assert (done.stdout.split(), done.stderr) == (offered, "")


@pytest.mark.needs("bash")
@pytest.mark.long
def test_the_script_for_bash_completes(folder: Path) -> None:
    line = "COMP_WORDS=(./dns-node ctl STAT) COMP_CWORD=2; _dns_node; echo ${COMPREPLY[@]}"
    done = subprocess.run(
        ["bash", "--norc", "-c", f"source <(./dns-node completion bash); {line}"],
        cwd=folder, env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True, text=True, timeout=60,
    )  # fmt: skip
    assert (done.stdout, done.stderr) == ("STATUS\n", "")


@pytest.mark.parametrize("shell", ["zsh", "fish"])
def test_other_shells_have_their_scripts(folder: Path, shell: str) -> None:
    assert "completion words" in run("completion", shell, cwd=folder).stdout
    assert run("completion", "tcsh", cwd=folder).returncode == 64
