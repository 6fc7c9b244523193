"""SIGUSR2 switches only to a release that can be imported."""

import os
import re
import signal
import socket
import sys
from configparser import ConfigParser
from importlib.metadata import packages_distributions

import pytest

from dns_node.processes.self_check import LIBRARIES
from dns_node.system.launch import SupervisedNode
from tests.processes.supervisor.conftest import ROOT, ask, eventually, is_alive

REAL_CHECK = SupervisedNode("0", None, "", (), 1).upgrade_check_command
HANGS = (sys.executable, "-c", "import signal; signal.pause()")


@pytest.fixture
def systemd(monkeypatch):
    """The socket that gets the supervisor's notifications."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
        listener.bind("")
        listener.settimeout(90)
        monkeypatch.setenv("NOTIFY_SOCKET", f"@{listener.getsockname()[1:].decode()}")
        yield listener


def begin_upgrade(supervised, systemd):
    os.kill(supervised.pid, signal.SIGUSR2)
    assert systemd.recv(4096) == b"RELOADING=1"


def refusal(supervised, systemd):
    """Ask for an upgrade that must leave the node running; return what systemd is told."""
    port = supervised.serve()
    begin_upgrade(supervised, systemd)
    told = systemd.recv(4096).decode()
    assert told.startswith("READY=1")
    assert ask(port, 30.0) and all(map(is_alive, supervised.pids()))
    assert not supervised.events("node-signal")
    return told


def test_an_upgrade_is_refused_until_its_libraries_work(supervised, systemd, monkeypatch):
    site = supervised.folder / "site"
    site.mkdir()
    monkeypatch.setenv("PYTHONPATH", str(site))
    supervised.start(upgrade_check_command=REAL_CHECK).serve()
    for file, text, name in (
        ("sitecustomize.py", "import sys; sys.modules['pyroute2'] = None", "pyroute2"),
        ("twisted.py", "import a_new_library", "a_new_library"),
    ):
        (site / file).write_text(text)
        assert name in refusal(supervised, systemd)
        (site / file).unlink()

    begin_upgrade(supervised, systemd)
    eventually(lambda: len(supervised.events("node")) == 2, "the new node process", 90)
    os.kill(supervised.pid, signal.SIGTERM)
    assert "a_new_library" in supervised.end()[1]


@pytest.mark.parametrize("command", [HANGS, ("/nonexistent/python",)])
def test_an_upgrade_is_refused_if_its_check_hangs_or_cannot_start(supervised, systemd, command):
    supervised.start(upgrade_check_command=command, upgrade_check_s=0.1)
    assert refusal(supervised, systemd)


def test_a_node_can_be_stopped_during_the_check(supervised, systemd):
    supervised.start(upgrade_check_command=HANGS).serve()
    begin_upgrade(supervised, systemd)
    os.kill(supervised.pid, signal.SIGTERM)
    assert supervised.end()[0] == 0
    assert [event["signal"] for event in supervised.events("node-signal")] == ["TERM"]


def test_the_check_knows_every_required_library():
    def normalized(name):
        return re.sub(r"[_.]", "-", name.lower())

    setup = ConfigParser()
    setup.read(ROOT / "setup.cfg")
    required = re.findall(r"^[\w.-]+", setup["options"]["install_requires"], re.MULTILINE)
    providers = packages_distributions()
    checked = {each for name in LIBRARIES for each in providers.get(name, [name])}
    missing = set(map(normalized, required)) - set(map(normalized, checked))
    assert not missing, "add their modules to LIBRARIES in dns_node/processes/self_check.py"
