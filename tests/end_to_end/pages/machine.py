"""The machine of the manual's reader: 192.0.2.1, with a running node and root's shell.

It has a network, processes and folders of its own: nothing leaves it, and nothing stays.
"""

import subprocess
import sys
import tempfile
from pathlib import Path
from types import TracebackType

ROOT = Path(__file__).resolve().parents[3]
NEEDS = ("root", "netns", "mounts")
BEGIN = f"CHECKOUT={ROOT} PYTHON={sys.executable}; source {Path(__file__).with_suffix('.sh')}"


class Machine:
    """Root's shell on the machine; `run` types into it."""

    def __init__(self) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="dns-node-pages-")
        self._count = 0
        words = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        self._shell = subprocess.Popen(
            [*words, "bash", "--norc"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        )  # fmt: skip

    def __enter__(self) -> Machine:
        status, output = self.run(BEGIN)
        if status:
            self.__exit__(None, None, None)
            raise AssertionError(f"the machine can't be set up: {output}")
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._shell.kill()
        self._shell.communicate()
        self._folder.cleanup()

    def run(self, command: str, given: str = "") -> tuple[int, str]:
        """Type *command* into the shell, and *given* into what it starts.  Return the exit status
        of the last command that failed (0: none), and what was printed."""
        assert self._shell.stdin and self._shell.stdout
        self._count += 1
        place = Path(self._folder.name) / str(self._count)
        place.with_suffix(".sh").write_text(f"{command}\n")
        place.with_suffix(".in").write_text(given)
        place.with_suffix(".out").touch()
        self._shell.stdin.write(
            f"failure=0; trap 'failure=$?' ERR; source {place}.sh <{place}.in >{place}.out 2>&1\n"
            "trap - ERR; echo $failure\n"
        )
        self._shell.stdin.flush()
        said = self._shell.stdout.readline().strip()
        output = place.with_suffix(".out").read_text(errors="replace")
        assert said, f"the shell ended: {output}"
        return int(said), output
