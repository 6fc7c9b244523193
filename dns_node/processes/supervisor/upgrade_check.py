"""Tries the installed release in a child process before the supervisor switches to it."""

import os
from functools import partial
from typing import Any

from dns_node.processes.supervisor.private_files import PrivateFiles
from dns_node.system import process
from dns_node.system.launch import SupervisedNode
from dns_node.system.memory_file import create_memory_file, read_memory_file
from dns_node.system.world import World


class UpgradeCheck:
    """A running check, which fails at *deadline_s*. Raises OSError if it can't be started."""

    def __init__(self, world: World, launch: SupervisedNode, files: PrivateFiles, now_s: float):
        self.deadline_s = now_s + launch.upgrade_check_s
        self._errors = create_memory_file("upgrade-check")
        try:
            self._child = world.start_child(
                launch.upgrade_check_command, partial(_prepare, files), stderr=self._errors
            )
        except OSError:
            os.close(self._errors)
            raise

    def is_over(self, now_s: float) -> bool:
        """Return whether the check has ended or run out of time."""
        return self._child.poll() is not None or now_s >= self.deadline_s

    def finish(self) -> str:
        """End the check. Return why the release can't run, or '' if it can."""
        returncode = self._child.poll()
        self._child.kill()
        self._child.wait()
        lines = read_memory_file(self._errors).decode(errors="replace").strip().splitlines()
        os.close(self._errors)
        if returncode is None:
            return "trying it takes too long"
        if returncode == 0:
            return ""
        return lines[-1] if lines else process.exit_reason(returncode)


def _prepare(files: PrivateFiles) -> dict[str, Any]:
    """In the child: restore the variables that configure the node; return the start description."""
    invocation = files.read_invocation()
    for name, text in invocation.variables.items():
        if not name.startswith(process.ADMIN_VARIABLES):
            os.environ[name] = text
    own = {name: text for name, text in invocation.environment.items() if "DNS_NODE_JOIN" in name}
    return {"words": invocation.words, "environment": own}
