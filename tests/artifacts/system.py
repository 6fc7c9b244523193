"""A bare Debian system in a folder, and commands that run with that folder as their root.

Its files are copied from this machine's packages.  It has only those that every Debian has and
those that an artifact asks for.  The Python under test takes the place of Debian's.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from tests.artifacts import compiler_cache
from tests.end_to_end.cluster import ROOT

PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_UNUSED = re.compile(r"/usr/share/(doc|info|locale|man|bash-completion)/|/gconv/")
_FOR_DOWNLOADS = (
    "/etc/hosts", "/etc/resolv.conf", "/etc/pip.conf", "/etc/ssl/certs/ca-certificates.crt",
)  # fmt: skip
_DOWNLOADS = Path.home() / ".cache/dns-node"
"""The cache of scripts/install-python."""
_DOWNLOAD_VARIABLE = re.compile(r"(PIP|UV)_\w*INDEX\w*|\w+_proxy", re.IGNORECASE)


def run(*words: object, **options) -> str:
    """Return the output of a command, which must succeed."""
    command = list(map(str, words))
    options = options if "input" in options else {"stdin": subprocess.DEVNULL, **options}
    done = subprocess.run(command, capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command[-1][-300:]}\n{done.stdout}{done.stderr}"
    return done.stdout


def uv(*words: object, **options) -> str:
    """Run uv, which builds the packages, and return its output."""
    return run(sys.executable, "-m", "uv", *words, **options)


def package_names(depends: str) -> list[str]:
    """Return the packages in a Depends field; of alternatives, the first."""
    return re.findall(r"(?:^|,) *([\w+.-]+)", depends)


@cache
def _packages() -> dict[str, list[str]]:
    """Return the fields Essential, Version and Depends of the installed packages, by name."""
    fields = "${Package}\t${Essential}\t${Version}\t${Pre-Depends},${Depends}\n"
    rows = (line.split("\t") for line in run("dpkg-query", "-Wf", fields).splitlines())
    return {name: rest for name, *rest in rows}


@dataclass
class Process:
    """The conditions under which a program runs."""

    user: str = "0"
    group: str = "0"
    variables: dict[str, str] = field(default_factory=lambda: {"PATH": PATH})
    folder: str = "/"
    writable: list[str] = field(default_factory=list)
    capabilities: Sequence[str] = ()


class System:
    """A new system in the folder *root*, for which the package python3 is the program *python*."""

    def __init__(self, root: Path, python: Path | None = None):
        self.root, self._python = root, python
        self._installed: set[str] = set()
        for name in ("bin", "sbin", "lib", "lib64"):
            (root / "usr" / name).mkdir(parents=True)
            (root / name).symlink_to(f"usr/{name}")
        self.write("/var/lib/dpkg/status", "")
        self.install(name for name, (essential, *_) in _packages().items() if essential == "yes")
        for name in ("passwd", "group"):
            shutil.copy(f"/usr/share/base-passwd/{name}.master", root / "etc" / name)
        self.write("/etc/hosts", f"127.0.0.1 localhost {os.uname().nodename}\n")
        self.path("/dev/shm").mkdir()
        self.path("/tmp").chmod(0o1777)

    def path(self, inside: str | Path) -> Path:
        """Return the place on this machine of the absolute path *inside*."""
        return self.root / Path(inside).relative_to("/")

    def write(self, inside: str, text: str) -> Path:
        """Create a file, and return its place on this machine."""
        path = self.path(inside)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def install(self, names: Iterable[str]) -> None:
        """Add the files of the Debian packages *names* and of their dependencies."""
        wanted, added = [re.sub("^python3-(pip|venv)$", "python3", name) for name in names], []
        while wanted:
            name = wanted.pop()
            if name in self._installed:
                continue
            if name == "python3":
                self.path("/usr/bin/python3").symlink_to(self._python)
                self._register(name, run(self._python, "--version").split()[1])
            else:
                _, version, depends = _packages()[name]
                self._register(name, version)
                added.append(name)
                wanted += package_names(depends) & _packages().keys()  # The others are virtual.
        if added:
            self._copy_files(added)

    def _register(self, name: str, version: str) -> None:
        self._installed.add(name)
        self.write(f"/var/lib/dpkg/info/{name}.list", "")
        with self.path("/var/lib/dpkg/status").open("a") as status:
            status.write(f"Package: {name}\nStatus: install ok installed\nVersion: {version}\n")
            status.write("Architecture: all\nMaintainer: none\nDescription: none\n\n")

    def _copy_files(self, packages: list[str]) -> None:
        names = dict.fromkeys(run("dpkg-query", "--listfiles", *packages).splitlines())
        real_names = {os.path.realpath(name) for name in names if not os.path.islink(name)}
        for name in names:
            target = f"{self.root}{name}"
            if not name.startswith("/") or _UNUSED.search(name) or os.path.lexists(target):
                continue
            if os.path.isdir(name):
                os.makedirs(target)
            elif os.path.lexists(name):
                # ldconfig may have pointed a library's link at a newer file, of no package.
                is_library = ".so." in name and os.path.realpath(name) not in real_names
                shutil.copy(name, target, follow_symlinks=is_library and os.path.exists(name))

    def build(self, script: str, process: Process | None = None) -> None:
        """Run the shell commands *script* as root.  They may write everywhere, and download."""
        process = process or Process()
        variables = {k: v for k, v in os.environ.items() if _DOWNLOAD_VARIABLE.fullmatch(k)}
        variables |= {"UV_CACHE_DIR": _uv_cache(), "SSL_CERT_FILE": _FOR_DOWNLOADS[-1]}
        mounts = [self._share(each) for each in _FOR_DOWNLOADS if os.path.exists(each)]
        mounts.append(self._share(_uv_cache(), "rw"))
        mounts.append(self._add_compiler_cache())
        if _DOWNLOADS.exists():
            variables["XDG_CACHE_HOME"] = str(_DOWNLOADS.parent)
            mounts.append(self._share(_DOWNLOADS))
        variables["PYTHONPATH"] = "/root/site"
        words = ["sh", "-ec", script]
        run(*self._enter(mounts, process.folder, variables | process.variables, words))

    def _add_compiler_cache(self) -> list[object]:
        """Install `compiler_cache`, and return the arguments of `mount` for its folder."""
        self.write("/root/site/sitecustomize.py", Path(compiler_cache.__file__).read_text())
        folders = ROOT / "build/bytecode", self.path("/root/bytecode")
        for each in folders:
            each.mkdir(parents=True, exist_ok=True)
        return ["--bind", *folders]

    def command(self, process: Process, *words: str) -> list[str]:
        """Return the command that runs *words* as *process*, on a read-only root."""
        mounts = [["--rbind", self.path(each), self.path(each)] for each in process.writable]
        mounts.append(["-o", "remount,bind,ro", self.root])
        kept = ",".join(["-all", *(f"+{name}" for name in process.capabilities)])
        become = ["setpriv", "--reuid", process.user, "--regid", process.group, "--clear-groups",
                  "--no-new-privs", f"--inh-caps={kept}", f"--ambient-caps={kept}"]  # fmt: skip
        return self._enter(mounts, process.folder, process.variables, [*become, *words])

    def _share(self, path: str | Path, mode: str = "ro") -> list[object]:
        """Return the arguments of `mount` that show this machine's *path* in the system."""
        if os.path.isdir(path):
            self.path(path).mkdir(parents=True, exist_ok=True)
        elif not self.path(path).exists():
            self.write(str(path), "")
        return ["-o", f"bind,{mode}", path, self.path(path)]

    def _enter(
        self, mounts: list, folder: str, variables: dict[str, str], words: list[str]
    ) -> list[str]:
        mounts = [
            ["--bind", self.root, self.root],
            ["-t", "proc", "proc", self.path("/proc")],
            # These leave out the time zones and certificates that are installed beside the Python.
            *map(
                self._share, (self._python, self._python.parents[1] / "lib") if self._python else ()
            ),
            *(self._share(f"/dev/{name}", "rw") for name in ("null", "urandom")),
            *mounts,
        ]
        lines = [["mount", *each] for each in mounts]
        lines.append(["exec", "chroot", self.root, "/usr/bin/env", "-i", f"--chdir={folder}",
                      *map("=".join, variables.items()), *words])  # fmt: skip
        script = "\n".join(shlex.join(map(str, line)) for line in lines)
        return ["unshare", "--mount", "sh", "-ec", script]


@cache
def _uv_cache() -> str:
    return uv("cache", "dir").strip()
