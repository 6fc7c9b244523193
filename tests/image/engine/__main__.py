"""The command line of `docker`.  Unknown commands and options fail."""

import json
import math
import os
import secrets
import shutil
import subprocess
import sys
from argparse import REMAINDER, ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Callable
from pathlib import Path

from tests.end_to_end.waiting import eventually
from tests.image.engine import bridge
from tests.image.engine.container import HOST, Container, containers, read_config

FOLDER = Path(os.environ["ENGINE_FOLDER"])


def find_image(name: str) -> Path:
    """Return the folder of an image.  The host's own tags come first."""
    for folder in (HOST, FOLDER):
        if (link := folder / "tags" / name.removesuffix(":latest")).exists():
            return link.resolve()
    raise ArgumentTypeError(f"no such image: {name}")


def find_container(name: str) -> Container:
    """Return the container with this name or id."""
    for each in containers().values():
        if name in (each.name, each.id):
            return each
    raise ArgumentTypeError(f"no such container: {name}")


def build(given: Namespace) -> int:
    """Build an image without a network."""
    (HOST / "tags" / given.tag).unlink(missing_ok=True)
    script = Path(__file__).with_name("build")
    options = [f"--{name}={value}" for name in ("file", "target") if (value := vars(given)[name])]
    return subprocess.call(["unshare", "-mn", script, FOLDER, given.tag, *options, given.context])


def tag(given: Namespace) -> None:
    """Give an image another name on this host."""
    link = HOST / "tags" / given.name
    link.parent.mkdir(exist_ok=True)
    link.unlink(missing_ok=True)
    link.symlink_to(given.image)


def run(given: Namespace) -> int | None:
    """Create and start a container.  Without -d, print its output when it has ended."""
    container = _new_container(given)
    if container.name in containers():
        sys.exit(f"docker: the container name {container.name} is already in use")
    container.create()
    container.start()
    if given.detach:
        print(container.id)
        return 0
    eventually(lambda: not container.is_running(), math.inf)
    logs(Namespace(container=container))
    status = container.exit_status()
    if given.rm:
        container.remove()
    return status


def _new_container(given: Namespace) -> Container:
    config, container_id = read_config(given.image), secrets.token_hex(6)
    volumes = [os.path.abspath(each) if each[0] == "." else each for each in given.volume]
    volumes += given.volumes_from.volumes if given.volumes_from else []
    anonymous = set(config["Volumes"] or ()) - {each.split(":")[1] for each in volumes}
    taken = {each.address for each in containers().values()}
    address = next(each for each in bridge.ADDRESSES if each not in taken)
    entry_point = [given.entrypoint] if given.entrypoint else config["Entrypoint"]
    return Container(
        id=container_id,
        name=given.name or container_id,
        image=str(given.image),
        command=entry_point + given.command,
        variables=config["Env"] + given.env,
        user=given.user or config["User"] or "root",
        volumes=volumes + [f"{secrets.token_hex(6)}:{target}" for target in anonymous],
        address="" if given.network == "host" else address,
        ports=given.publish,
        is_read_only=given.read_only,
    )


def execute(given: Namespace) -> int:
    """Run a command in a container."""
    return given.container.execute(given.command, given.user, given.interactive)


def logs(given: Namespace) -> None:
    """Print the output of a container."""
    sys.stdout.write((given.container.folder / "log").read_text())


def inspect(given: Namespace) -> None:
    """Print the configuration and the state of a container."""
    container = given.container
    state = {"Running": container.is_running(), "ExitCode": container.exit_status() or 0}
    config = container.config | {"Env": container.variables, "User": container.user}
    print(json.dumps([{"Config": config, "State": state}], indent=2))


def list_containers(given: Namespace) -> None:
    """List containers."""
    for each in containers().values():
        state = "Up" if each.is_running() else f"Exited ({each.exit_status()})"
        if given.all or each.is_running():
            print(each.id if given.quiet else f"{each.id}  {state}  {each.name}")


def change_state(given: Namespace) -> None:
    """Stop, start or restart containers."""
    for each in given.containers:
        if given.verb != "start":
            each.stop()
        if given.verb != "stop":
            each.start()
        print(each.name)


def remove(given: Namespace) -> None:
    """Delete containers."""
    for each in given.containers:
        if each.is_running() and not given.force:
            sys.exit(f"docker: container {each.name} is running; stop it, or add -f")
        each.remove()
        print(each.name)


def remove_volume(given: Namespace) -> None:
    """Delete a volume that no container uses."""
    used = {volume.split(":")[0] for each in containers().values() for volume in each.volumes}
    if given.name not in {each.name for each in HOST.glob("volumes/*")} - used:
        sys.exit(f"docker: the volume {given.name} is in use or does not exist")
    shutil.rmtree(HOST / "volumes" / given.name)


_FLAG = {"action": "store_true"}
_REPEATED = {"action": "append", "default": []}
_IMAGE = {"image": {"type": find_image}}
_CONTAINER = {"container": {"type": find_container}}
_CONTAINERS = {"containers": {"type": find_container, "nargs": "+"}}
_COMMAND = {"command": {"nargs": REMAINDER}}
_EXEC_OPTIONS = {"-i --interactive": _FLAG, "-t --tty": _FLAG, "-u --user": {}}
_RUN_OPTIONS = {
    "-d --detach": _FLAG,
    "-e --env": _REPEATED,
    "-p --publish": _REPEATED,
    "-v --volume": _REPEATED,
    "--entrypoint": {},
    "--name": {},
    "--network": {"choices": ["bridge", "host"]},
    "--read-only": _FLAG,
    "--restart": {"choices": ["no", "always", "on-failure", "unless-stopped"]},
    "--rm": _FLAG,
    "--volumes-from": {"type": find_container},
}
_BUILD_OPTIONS = {"-t --tag": {"required": True}, "-f --file": {}, "--target": {}}
VERBS: dict[str, tuple[Callable[[Namespace], int | None], dict[str, dict]]] = {
    "build": (build, _BUILD_OPTIONS | {"context": {}}),
    "exec": (execute, _EXEC_OPTIONS | _CONTAINER | _COMMAND),
    "inspect": (inspect, _CONTAINER),
    "logs": (logs, _CONTAINER),
    "ps": (list_containers, {"-a --all": _FLAG, "-q --quiet": _FLAG}),
    "restart": (change_state, _CONTAINERS),
    "rm": (remove, {"-f --force": _FLAG} | _CONTAINERS),
    "run": (run, _RUN_OPTIONS | _EXEC_OPTIONS | _IMAGE | _COMMAND),
    "start": (change_state, _CONTAINERS),
    "stop": (change_state, _CONTAINERS),
    "tag": (tag, _IMAGE | {"name": {}}),
    "volume": (remove_volume, {"action": {"choices": ["rm"]}, "name": {}}),
}
"""For each command, its function and the keywords of `add_argument` for its arguments."""


def main() -> int | None:
    """Run the command, and return its exit status."""
    os.umask(0o022)
    parser = ArgumentParser("docker")
    parsers = parser.add_subparsers(dest="verb", required=True)
    for verb, (function, arguments) in VERBS.items():
        each = parsers.add_parser(verb, help=function.__doc__, allow_abbrev=False)
        each.set_defaults(function=function)
        for names, keywords in arguments.items():
            each.add_argument(*names.split(), **keywords)
    given = parser.parse_args()
    return given.function(given)


if __name__ == "__main__":
    sys.exit(main())
