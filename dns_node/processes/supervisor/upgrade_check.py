"""Tries the installed release in a child process before the supervisor switches to it."""

import subprocess

from dns_node.system import process
from dns_node.system.launch import SupervisedNode


class UpgradeCheck:
    """A running check, which fails at *deadline_s*. Raises OSError if it can't be started."""

    def __init__(self, launch: SupervisedNode, now_s: float):
        self.deadline_s = now_s + launch.upgrade_check_s
        own = {name: text for name, text in launch.environment.items() if "DNS_NODE_JOIN" in name}
        start = {"words": launch.words, "environment": own}
        self._child = process.start_child(
            launch.upgrade_check_command, start, (), is_foreground=False, stderr=subprocess.PIPE
        )

    def is_over(self, now_s: float) -> bool:
        """Return whether the check has ended or run out of time."""
        return self._child.poll() is not None or now_s >= self.deadline_s

    def finish(self) -> str:
        """End the check. Return why the release can't run, or '' if it can."""
        returncode = self._child.poll()
        self._child.kill()
        lines = self._child.communicate()[1].decode(errors="replace").strip().splitlines()
        if returncode is None:
            return "trying it takes too long"
        if returncode == 0:
            return ""
        return lines[-1] if lines else process.exit_reason(returncode)
