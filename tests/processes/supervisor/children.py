"""Fake children for the supervisor: they record what they are told, and obey files."""

import json
import os
import selectors
import signal
import socket
import sys
import time
from pathlib import Path
from typing import Any

from dns_node.system import pipe
from dns_node.system.launch import read_start


def note(folder: Path, **values: Any) -> None:
    """Append one line about this process to events.jsonl."""
    with open(folder / "events.jsonl", "a") as out:
        out.write(json.dumps({"pid": os.getpid(), **values}) + "\n")


def encoded(**values: Any) -> bytes:
    """Return *values* as a JSON object."""
    return json.dumps(values).encode()


def worker(folder: Path) -> None:
    """Answer every datagram with the worker's number; die at once while a file ``die-N`` is there.
    Control messages are noted.  It is not ready while a file ``slow`` is there.  SIGTERM ends it
    between two answers."""
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    start = read_start(os.environ)
    number = start["worker"]
    note(folder, kind="worker", worker=number, start=start, group=os.getpgid(0))
    if (folder / f"die-{number}").exists():
        os._exit(3)
    udp = [socket.socket(fileno=item["fd"]) for item in start["udp"]]
    control = socket.socket(fileno=start["control"])
    while (folder / "slow").exists():
        time.sleep(0.01)
    note(folder, kind="worker-ready", worker=number)
    pipe.send(control, {"ready": True})
    pipe.send(control, {"loaded": True})
    selector = selectors.DefaultSelector()
    for each in (*udp, control):
        selector.register(each, selectors.EVENT_READ)
    while signal.SIGTERM not in signal.sigpending():
        for ready in (key.fileobj for key, _ in selector.select(0.02)):
            if ready is control:
                message = pipe.receive(control)
                note(folder, kind="worker-message", worker=number, message=message)
                if message == {"do": "stop"}:
                    sys.exit(0)
                continue
            _, peer = ready.recvfrom(512)
            ready.sendto(str(number).encode(), peer)


def node(folder: Path) -> None:
    """Say "serve" when a file ``serve`` is there, and how many workers are to run when a file
    ``workers`` says so; tell which are ready; note all messages; exit with the number that
    stands in a file ``exit``; do not stop while a file ``linger`` is there."""
    start = read_start(os.environ)
    stdin = os.readlink("/proc/self/fd/0")
    join = os.environ.get("DNS_NODE_JOIN")
    note(folder, kind="node", start=start, group=os.getpgid(0), stdin=stdin, join=join)
    signal.signal(signal.SIGHUP, lambda *_: note(folder, kind="node-signal", signal="HUP"))

    def stop(number: int, _: object) -> None:
        note(folder, kind="node-signal", signal=signal.Signals(number).name[3:])
        if not (folder / "linger").exists():
            sys.exit(0)

    signal.signal(signal.SIGTERM, stop)
    signal.signal(signal.SIGUSR2, stop)
    channel = socket.socket(fileno=start["supervisor"])
    workers = [socket.socket(fileno=item["control"]) for item in start["workers"]]
    has_served = False
    while True:
        if (folder / "serve").exists() and not has_served:
            has_served = True
            pipe.send(channel, {"serve": True})
        if (folder / "exit").exists():
            os._exit(int((folder / "exit").read_text()))
        if (folder / "replace").exists():
            (folder / "replace").unlink()
            pipe.send(channel, {"replace": 0, "why": "a test"})
        if (folder / "workers").exists():
            if (folder / "settings").exists():
                settings = json.loads((folder / "settings").read_text())
                pipe.send(channel, {"keep_for": "worker"}, encoded(settings=settings))
                pipe.send(channel, {"log": [settings["logging"]["level"], "UTC"]})
            pipe.send(channel, {"workers": int((folder / "workers").read_text())})
            (folder / "workers").unlink()
        for number, control in enumerate(workers):
            if (pipe.receive(control) or {}).get("ready"):
                pipe.send(channel, {"ready": number})
        while (message := pipe.receive(channel)) is not None:
            note(folder, kind="node-message", message=message)
            if message.get("state") == "started":
                pipe.send(workers[message["worker"]], {"hello": os.getpid()})
        time.sleep(0.01)


def supervisor(folder: Path) -> None:
    """Run a supervisor over these children, with the options of ``options.json``."""
    from dns_node.diagnostics.errors import InputError
    from dns_node.processes.supervisor.private_files import PrivateFiles
    from dns_node.processes.supervisor.supervisor import SupervisedNode, run
    from dns_node.system.world import World

    options = json.loads((folder / "options.json").read_text())
    options["addresses"] = tuple((host, port) for host, port in options["addresses"])
    options.setdefault("upgrade_check_command", ["true"])
    listeners = options.pop("listeners", {})
    options["listeners"] = {
        listener: tuple(map(tuple, places)) for listener, places in listeners.items()
    }

    def command(kind: str) -> tuple[str, ...]:
        return (sys.executable, "-m", "tests.processes.supervisor.children", kind, str(folder))

    parts = {
        "worker": encoded(settings=options.pop("worker_settings", {})),
        "node": encoded(arguments=options.pop("arguments", {})),
    }
    files = PrivateFiles()
    files.fill(None, options.pop("environment", dict(os.environ)), parts)
    launch = SupervisedNode(
        node="0", config=None, data_dir=str(folder / "data"), node_command=command("node"),
        worker_command=command("worker"), **options,
    )  # fmt: skip
    try:
        status = run(World(), launch, files)
    except InputError as error:
        print(error, file=sys.stderr)
        status = 1
    note(folder, kind="supervisor-end", has_reactor="twisted.internet.reactor" in sys.modules)
    sys.exit(status)


if __name__ == "__main__":
    {"worker": worker, "node": node, "supervisor": supervisor}[sys.argv[1]](Path(sys.argv[2]))
