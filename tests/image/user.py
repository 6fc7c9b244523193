"""What a user does on a host: follow docs/guides/containers.md, control the node, and ask it."""

import json
import re
import shlex

from tests.end_to_end.cluster import ROOT
from tests.end_to_end.pages.page import read_commands, read_examples
from tests.end_to_end.waiting import eventually
from tests.image.hosts import Machine

DEADLINE_S = 180


def manual(heading: str) -> list[str]:
    """Return the commands of the first example below *heading*."""
    _, section = (ROOT / "docs/guides/containers.md").read_text().split(f"# {heading}\n")
    return read_commands(read_examples(section)[0])


def with_options(command: str, options: str) -> str:
    """Return a `docker run` *command* with more options."""
    return command.replace("docker run", f"docker run {options}")


def on_host_network(command: str) -> str:
    """Return a `docker run` *command* with the host's network in place of published ports."""
    return with_options(re.sub(r" -p \S+", "", command), "--network host --user root")


def printed_command(reply: str, host: Machine) -> str:
    """Return the `docker run` command in a *reply* to JOIN-TOKEN, filled in for *host*."""
    (command,) = re.findall(r"^\s*(docker run .*)", reply, re.MULTILINE)
    return command.replace("ADDRESS", host.address)


def inspect(host: Machine) -> dict:
    """Return the description of the container."""
    return json.loads(host.shell("docker inspect dns"))[0]


def start(host: Machine, command: str) -> None:
    """Run a `docker run` *command*, and wait until the image's health check and `ctl` work."""
    host.shell(command)
    _, *check = inspect(host)["Config"]["Healthcheck"]["Test"]

    def is_healthy():
        assert inspect(host)["State"]["Running"], command
        return host.shell(f"docker exec dns {shlex.join(check)} >&2 && echo passed || :")

    eventually(is_healthy, DEADLINE_S, poll_s=2)
    # Workers answer from an existing store before the node process has opened its console.
    eventually(lambda: ctl(host, "MEMBER list"), DEADLINE_S, poll_s=2, ignore=(AssertionError,))


def recreate(host: Machine, command: str) -> None:
    """Replace the container with that of *command*.  The old one must stop cleanly."""
    stop, remove = manual("Upgrade or change a container")
    host.shell(stop)
    assert inspect(host)["State"]["ExitCode"] == 0
    assert "Traceback" not in host.shell("docker logs dns 2>&1")
    host.shell(remove)
    start(host, command)


def ctl(host: Machine, line: str) -> str:
    """Return the reply to a console command, which must succeed."""
    return host.shell(f"docker exec dns dns-node ctl {line}")


def wait_until_healthy(host: Machine) -> str:
    """Return the reply to STATUS once it succeeds, which it does not during an alarm."""
    return eventually(lambda: ctl(host, "STATUS"), DEADLINE_S, poll_s=2, ignore=(AssertionError,))


def ask(client: Machine, server: str, question: str) -> str:
    """Return the address in the answer, or else the response code; "" if there is no reply."""
    reply = client.shell(f"dig @{server} {question} +tries=1 +time=5 || :")
    found = re.search(r"\sIN\sA\s([\d.]+)", reply) or re.search(r"status: (\w+)", reply)
    return found[1] if found else ""


def expect(client: Machine, server: str, name: str, answer: str) -> None:
    """Wait until *server* gives *answer* over UDP and TCP."""

    def answers():
        assert [ask(client, server, f"{name} {how}") for how in ("+notcp", "+tcp")] == [answer] * 2
        return True

    eventually(answers, 60, f"{answer} for {name} at {server}", 1, (AssertionError,))
