"""Start child processes, tie their lives to the parent's, and set titles and resource limits.

The supervisor's own children are forks (`forking`).  The node process starts its helpers with
`start_helper`, and each of them calls `init_helper` first.  A process that reads untrusted files is
started with `start_isolated`.
"""

import ctypes
import os
import resource
import signal
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from dns_node.diagnostics.errors import InputError, Problem, this_user
from dns_node.system.helper_process import HelperProcess
from dns_node.system.launch import START_VARIABLE, module_command, passed_start, read_start
from dns_node.system.privileges import act_as, acted_user

PR_SET_PDEATHSIG = 1
PR_SET_DUMPABLE = 4
PR_SET_NAME = 15
PR_SET_THP_DISABLE = 41
ADMIN_VARIABLES = "DNS_NODE_ADMIN_"
TITLE_OCTETS_MAX = 15
PACKAGE_ROOT = str(Path(__file__).resolve().parents[2])

_libc = ctypes.CDLL(None, use_errno=True)


def set_title(title: str) -> None:
    """Set the title of the calling thread in `ps -T` and `top -H` (15 octets; longer ones are cut
    off).  The main thread's title is the process's.  Never raises."""
    _libc.prctl(PR_SET_NAME, title.encode()[:TITLE_OCTETS_MAX], 0, 0, 0)


def avoid_huge_pages() -> None:
    """Turn off transparent huge pages for this process and its children. Over time, the kernel
    would merge the pages that they share into private ones."""
    _libc.prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0)


def allow_inspection() -> None:
    """Let this user read /proc for this process and its forks. After a change of user, the kernel
    forbids that until the next exec."""
    _libc.prctl(PR_SET_DUMPABLE, 1, 0, 0, 0)


def die_with(parent_pid: int) -> None:
    """Have the kernel kill this process when its parent ends, and end now if it has ended already.

    It uses SIGKILL, since an orphan that hangs would share the port with a later node; node and
    workers can be killed safely at any time.
    """
    _libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    # The parent may have died before the call above; in that case no signal comes.
    if os.getppid() != parent_pid:
        os._exit(1)


def allow_descriptors(number: int) -> None:
    """Let this process open *number* files, or as many as the hard limit allows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    most = number if hard == resource.RLIM_INFINITY else min(number, hard)
    if soft != resource.RLIM_INFINITY and soft < most:
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, hard))


def check_runnable(program: str) -> None:
    """Raise InputError when this process's user can't execute *program* or read this package, since
    no child could start.  This easily happens after root has switched to another user."""
    needed = ((program, os.X_OK, "executed"), (__file__, os.R_OK, "read"))
    for path, mode, what in needed:
        if os.path.exists(path) and os.access(path, mode):
            continue
        user = this_user()
        hint = f"Install dns-node where {user} can read it, for example in /opt/dns-node."
        raise InputError([Problem(path, f"cannot be {what} by the user {user}.", hint)])


def start_helper(
    module: str,
    start: Mapping[str, Any],
    descriptors: Iterable[int] = (),
    *,
    stdin: int = subprocess.DEVNULL,
    stdout: int | None = None,
    stderr: int | None = None,
) -> subprocess.Popen[bytes]:
    """Start a child process that runs *module*. Raises OSError if it can't be started.

    The helper inherits *descriptors* under the same numbers. Its call of `init_helper` returns the
    parameters in *start*. It has its own process group, so signals from the terminal don't reach
    it. The kernel kills it when the calling thread ends.

    If root is acting as another user, who may be unable to read this Python, the helper starts as
    root. `init_helper` then makes it act as that user too.
    """
    # This process has threads, so it can't safely call `die_with` between fork and exec.
    command = (*module_command("dns_node.system.helper_start"), module, str(os.getpid()))
    # Helpers process input from unauthenticated peers, so they get no administrator's password.
    environment = {
        name: text for name, text in os.environ.items() if not name.startswith(ADMIN_VARIABLES)
    }
    value, more = passed_start(helper_parameters(start))
    try:
        return HelperProcess(
            module, command,
            env=environment | {START_VARIABLE: value, "PYTHONPATH": python_path()},
            pass_fds=(*descriptors, *more), process_group=0,
            stdin=stdin, stdout=stdout, stderr=stderr, **_real_user(),
        )  # fmt: skip
    finally:
        for descriptor in more:
            os.close(descriptor)


def helper_parameters(start: Mapping[str, Any]) -> dict[str, Any]:
    """Return *start* with the parameters that `init_helper` needs in a child of this process."""
    return {**start, "parent": os.getpid(), "user": acted_user()}


def run_helper(module: str, start: Mapping[str, Any]) -> int:
    """Run a helper that waits for nothing but the disk, and return its exit status. Its error
    output is discarded. Raises OSError."""
    return start_helper(module, start, stderr=subprocess.DEVNULL).wait()


def init_helper(title: str) -> dict[str, Any]:
    """Set up a helper process to die with its parent, and return its start parameters."""
    start = read_start(os.environ)  # type: ignore[arg-type]
    if user := start.get("user"):
        act_as(*user)
    die_with(start["parent"])  # A change of user cancels the call in `helper_start`.
    set_title(title)
    return start


def start_isolated(module: str, descriptor: int, *words: str) -> subprocess.Popen[bytes]:
    """Run *module* with the arguments *descriptor* and *words*; raises OSError.

    The process inherits only *descriptor*, and writes to a pipe.  It gets none of this process's
    environment variables, since they may contain passphrases.  If root is acting as another user,
    the process starts as root, and must drop that itself.
    """
    return subprocess.Popen(
        (*module_command(module), str(descriptor), *words),
        env={"PYTHONPATH": python_path()},
        cwd="/",
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        pass_fds=(descriptor,),
        **_real_user(),
    )


def _real_user() -> dict[str, Any]:
    """Return the options of Popen with which a child does not inherit `acting_as`."""
    return {"user": os.getuid(), "group": os.getgid()} if acted_user() else {}


def python_path() -> str:
    """Return the PYTHONPATH with which a new interpreter finds this package."""
    given = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    return os.pathsep.join(dict.fromkeys([PACKAGE_ROOT, *given]))


def has_crashed(returncode: int) -> bool:
    """Return whether a child was ended by a fault of its own, as opposed to being killed."""
    return -returncode in (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGSEGV)


def exit_reason(returncode: int) -> str:
    """Describe how a child exited: ``exit status 1`` or ``signal 9 (SIGKILL)``."""
    if returncode >= 0:
        return f"exit status {returncode}"
    try:
        return f"signal {-returncode} ({signal.Signals(-returncode).name})"
    except ValueError:
        return f"signal {-returncode}"
