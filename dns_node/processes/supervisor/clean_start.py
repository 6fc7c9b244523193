"""Turns the process that has read the configuration into a supervisor that has seen no secret.

Python can't erase memory, so the process executes its own command line again. `dns_node.__main__`
then finds a start description, and calls `resume`.
"""

import os
import sys
from typing import NoReturn

import msgspec

from dns_node.diagnostics.printable import flush_output
from dns_node.processes.supervisor.private_files import PrivateFiles, is_private
from dns_node.system.launch import START_VARIABLE, SupervisedNode, passed_start, read_start
from dns_node.system.process import avoid_huge_pages, python_path
from dns_node.system.systemd_service import reporting_failed_start


def become_supervisor(launch: SupervisedNode, files: PrivateFiles) -> NoReturn:
    """Replace this program with the supervisor of *launch*."""
    start, more = passed_start(msgspec.to_builtins({"launch": launch, "files": files}))
    for descriptor in (*files.descriptors(), *more):
        os.set_inheritable(descriptor, True)
    environment = {name: text for name, text in os.environ.items() if not is_private(name)}
    environment |= {START_VARIABLE: start, "PYTHONPATH": python_path()}
    options = () if sys.flags.safe_path else ("-P",)  # See `module_command`.
    avoid_huge_pages()
    flush_output()
    os.execve(sys.executable, [sys.executable, *options, *sys.orig_argv[1:]], environment)


def resume() -> int:
    """Run the supervisor that `become_supervisor` has described; return its exit status."""
    from dns_node.processes.supervisor import supervisor  # Not needed before the exec.

    start = read_start(os.environ)  # type: ignore[arg-type]
    files = PrivateFiles(**start["files"])
    for descriptor in files.descriptors():
        os.set_inheritable(descriptor, False)
    with reporting_failed_start():
        return supervisor.run(msgspec.convert(start["launch"], SupervisedNode), files)
