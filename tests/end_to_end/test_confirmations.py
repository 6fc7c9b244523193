"""Risky commands on real terminals: the node's own, the console of `ctl`, and a shell."""

import shlex
import sys
from contextlib import closing

import pytest

from tests.end_to_end.cluster import Cluster, environment
from tests.end_to_end.waiting import eventually
from tests.pty_terminal import PtyTerminal

pytestmark = [pytest.mark.slow, pytest.mark.needs("bash")]

QUESTION, DONE = "[y/N]", "OK revision"
PAUSE = "disable blocking 5m lift-own-rules"
DEVICE = "192.0.2.7"
CTRL_C, CTRL_D = "\x03", "\x04"


def command(cluster, *words):
    return [sys.executable, "-m", "dns_node", *words, "-n", "0", "-c", str(cluster.config_file)]


def window(cluster, words, **variables):
    variables = {"HOME": str(cluster.folder), "TERM": "vt100", **variables}
    return closing(PtyTerminal(words, cluster.folder, **environment(**variables)))


def is_paused(cluster):
    return "paused" in str(cluster.say(0, "BLOCKING"))


@pytest.fixture
def desk(tmp_path):
    """Three voters and a device with an own rule, and the terminal in which node 0 runs."""
    cluster = Cluster(tmp_path)
    try:
        for node in (1, 2):
            cluster.start(node, zones=[])
        with window(cluster, command(cluster, "--workers", "1")) as console:
            console.wait_for("dns-node>", 120)
            for node in (1, 2):
                cluster.wait_ready(node)
            console.type(f"BLOCK add own.example device={DEVICE}\r")
            console.wait_for(DONE)
            yield cluster, console
            console.popen.terminate()
            console.popen.wait(30)
    finally:
        cluster.stop()


def answer(terminal, keys, outcome):
    terminal.wait_for(QUESTION)
    terminal.type(keys)
    terminal.wait_for(outcome)


def check_answers(cluster, terminal, line, prompt):
    for keys in ("\r", "n\r", CTRL_C, CTRL_D, "y\r"):
        assert not is_paused(cluster)
        terminal.wait_for_line(prompt)
        terminal.type(f"{line}\r")
        terminal.wait_for(DEVICE)
        answer(terminal, keys, DONE if keys == "y\r" else "REFUSED")
    assert is_paused(cluster)
    cluster.say(0, "BLOCKING resume")


def check_pastes(cluster, terminal, prompt):
    """Lines after the command are not the answer. They run, or Ctrl-C reports them as skipped."""
    for paste in (terminal.paste, terminal.type):
        for keys, outcome in (("\r", "own.example"), (CTRL_C, "2 lines")):
            terminal.wait_for_line(prompt)
            paste(f"{PAUSE}\ry\rBLOCK list\r")
            terminal.type("\r" if paste == terminal.paste else "")
            answer(terminal, keys, outcome)
            assert not is_paused(cluster)


def check_shell(cluster, shell):
    line = shlex.join(command(cluster, "ctl", *PAUSE.split()))
    check_answers(cluster, shell, line, "$")
    shell.wait_for_line("$")
    shell.type(f"{line}\recho status=$?")
    shell.wait_for("REFUSED")
    shell.wait_for_line("$ echo status=$?")
    shell.type("\r")
    shell.wait_for("status=1")
    sudo = cluster.folder / "sudo"  # Like the real one, it makes its command a foreground job.
    sudo.write_text('#!/bin/bash\nset -m\n"$@"\n')
    sudo.chmod(0o755)
    shell.type(f"./sudo {line}; echo status=$?\r")
    answer(shell, "n\r", "status=1")
    (cluster.folder / "script").write_text(f"{line} && ./sudo {line}\n")
    for unattended in ("bash script", f"{line} </dev/null", f"{line} | cat", f"{line} -o json"):
        assert not is_paused(cluster)
        shell.type(f"{unattended}; echo status=$?\r")
        shell.wait_for("status=0")
        assert is_paused(cluster)
        cluster.say(0, "BLOCKING resume")


def check_removals(cluster, console):
    for line in ("remove node 2", "remove node 2;", "REMOVE-MEMBER 1", "MEMBER remove 0"):
        console.type(f"{line}\r")
        answer(console, "n\r", "REFUSED")
    cluster.down(2)
    eventually(lambda: "2 of 3" in str(cluster.say(0, "STATUS")), 60, "a missing voter")
    console.type("MEMBER remove 2\r")
    console.wait_for("removed node 2")
    console.type("MEMBER remove 1\r")
    answer(console, "yes\r", "removed node 1")


def test_a_person_is_asked_on_every_terminal_and_a_script_is_not(desk):
    cluster, console = desk
    check_answers(cluster, console, PAUSE, "dns-node>")
    check_pastes(cluster, console, "dns-node>")
    with window(cluster, command(cluster, "ctl")) as ctl:
        check_answers(cluster, ctl, PAUSE, "ctl>")
        check_pastes(cluster, ctl, "ctl>")
        ctl.type(f"{PAUSE}\r")
        ctl.wait_for(QUESTION)
        ctl.hang_up()
        ctl.popen.wait(20)
    with window(cluster, command(cluster, "ctl"), TERM="dumb") as dumb:
        dumb.wait_for_line("ctl>")
        dumb.type(f"{PAUSE}\ry\rBLOCK list\r")
        dumb.wait_for("own.example")
        assert not is_paused(cluster)
        dumb.type(f"{PAUSE}\r")
        answer(dumb, "n\r", "REFUSED")
    with window(cluster, ["bash", "--norc"], PS1="$ ") as shell:
        check_shell(cluster, shell)
    with window(cluster, command(cluster, "ctl", *PAUSE.split())) as like_ssh:
        like_ssh.wait_for(DONE)
    check_removals(cluster, console)
