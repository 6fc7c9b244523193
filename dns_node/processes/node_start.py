"""Starts a node in such a way that this process, its supervisor, never holds a secret.

Python can't erase memory. So a child reads the configuration, and if the environment has private
variables, the process first executes its command line again without them.
"""

import json
import os
import signal
import sys
from collections.abc import Callable

from dns_node.system.gc_pauses import without_collection
from dns_node.system.launch import START_VARIABLE
from dns_node.system.memory_file import create_memory_file, read_memory_file, write_memory_file
from dns_node.system.private_variables import private_variables
from dns_node.system.world import World


def run_command(words: list[str], world: World) -> int:
    """Run a node until it stops; return the exit status."""
    variables = _hide_private_variables(may_exec=words == sys.argv[1:])
    if not sys.flags.safe_path:
        sys.path.append(sys.path.pop(0))  # A twisted.py here must not replace the library.
    with without_collection():  # Imported only now, because the exec would waste the time.
        import msgspec

        from dns_node.processes.command_line import describe_node, node_parser
        from dns_node.processes.supervisor import supervisor
        from dns_node.processes.supervisor.private_files import PrivateFiles
        from dns_node.system.systemd_service import reporting_failed_start

    def describe() -> bytes:
        os.environ.update(json.loads(read_memory_file(variables)))
        return msgspec.json.encode(describe_node(words, files, world.rng))

    with open(variables, "rb"), reporting_failed_start():
        node_parser().parse_args(words)  # This exits for --help and for mistakes.
        for name in private_variables():  # There are some only if the exec was impossible.
            del os.environ[name]
        files = PrivateFiles()
        launch = msgspec.json.decode(_call_in_child(describe), type=supervisor.SupervisedNode)
        return supervisor.run(world, launch, files)


def _hide_private_variables(*, may_exec: bool) -> int:
    """Return the descriptor of a JSON file with the private variables, which this process lacks.
    A program that calls `run_command` with other words than its own can't be executed again."""
    if (passed := os.environ.pop(START_VARIABLE, None)) is not None:
        os.set_inheritable(int(passed), False)
        return int(passed)
    private = private_variables()
    descriptor = write_memory_file("variables", json.dumps(private).encode())
    if private and may_exec:
        os.set_inheritable(descriptor, True)
        public = {name: text for name, text in os.environ.items() if name not in private}
        command = [sys.executable, *sys.orig_argv[1:]]
        os.execve(sys.executable, command, public | {START_VARIABLE: str(descriptor)})
    return descriptor


def _call_in_child(function: Callable[[], bytes]) -> bytes:
    """Return the result of *function*, or raise its DnsNodeError. If the child ends in another way,
    exit with its status."""
    from dns_node.diagnostics.errors import DnsNodeError
    from dns_node.system.process import die_with

    with open(create_memory_file("result"), "wb", buffering=0) as file:
        parent = os.getpid()
        if not (child := os.fork()):
            die_with(parent)
            try:
                file.write(function())
            except DnsNodeError as error:
                file.write(os.fsencode(str(error)))
                os._exit(1)
            except KeyboardInterrupt:
                os._exit(128 + signal.SIGINT)
            os._exit(0)
        # The child may be at a prompt. SIG_IGN would discard a signal that is held.
        handler = signal.signal(signal.SIGINT, lambda *_: None)
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        signal.signal(signal.SIGINT, handler)
        result = read_memory_file(file.fileno())
    if not result:
        sys.exit(status if status >= 0 else 128 - status)
    if status:
        raise DnsNodeError(os.fsdecode(result))
    return result
