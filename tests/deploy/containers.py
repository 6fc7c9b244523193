"""Services of a Compose file as containers without Docker: each has a network of its own, and a
copy-on-write view of this machine's files with its volumes and configurations."""

import io
import json
import re
import shlex
import shutil
import subprocess
import sys
from ipaddress import ip_network
from pathlib import Path
from typing import Any

import dns.message
import dns.query
from ruamel.yaml import YAML

from dns_node.interfaces.console.ctl import run_ctl
from tests.chaos.cleanup import Cleanup
from tests.chaos.network import Network, run
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.processes import NodeProcess
from tests.worlds import WORLD

USER = 65532
IMAGE = {
    "PATH": "/usr/local/bin:/usr/bin:/bin",
    "PYTHONPATH": str(ROOT),
    "PYTHONUNBUFFERED": "1",
    "DNS_NODE_CONFIG": "/etc/dns-node/dns-config.json",
    "DNS_NODE_IMAGE": "dns-node",
    "container": "oci",
    "TEST_NATIVE_BUILD": "1",
}
"""What the environment has in every container."""
HOME = "/var/lib/dns-node"


def _environment_of(service):
    """Return the variables of the image and of *service*."""
    variables = IMAGE | service.get("environment", {})
    if variables["PYTHONPATH"] != IMAGE["PYTHONPATH"]:
        del variables["DNS_NODE_IMAGE"]  # The images of releases before 1.3 don't set it.
    return variables


def read_project(path: Path) -> dict[str, Any]:
    """Return the Compose file *path* with the defaults of its variables, and its configs read."""
    text = re.sub(r"\$\{\w+:-([^}]*)\}", r"\1", path.read_text(encoding="utf-8"))
    project: dict[str, Any] = YAML(typ="safe").load(text)
    for config in project.get("configs", {}).values():
        if "file" in config:
            config["content"] = (path.parent / config["file"]).read_text(encoding="utf-8")
    return project


class Containers:
    """Runs *services* of *project*, one container for each name; ``dns-worker.2`` is another one of
    the service ``dns-worker``.  *cleanup* ends them."""

    def __init__(
        self, project: dict[str, Any], services: list[str], folder: Path, cleanup: Cleanup
    ):
        self._project, self._names, self._folder = project, services, folder
        self._network = Network(len(services), cleanup)
        self._addresses = {name: self._network.address(n) for n, name in enumerate(services)}
        self._processes: dict[str, NodeProcess] = {}
        self._cleanup = cleanup
        hosts = ["127.0.0.1 localhost\n", *self._hosts()]
        for network in project.get("networks", ()):
            hosts += self._connect(network)
        (folder / "hosts").write_text("".join(hosts))

    @property
    def outside(self) -> str:
        """The address of this machine for the containers."""
        return self._network.client_address

    def address(self, name: str) -> str:
        """The address of the container *name*."""
        return self._addresses[name]

    def _hosts(self) -> list[str]:
        lines = []
        for name, address in self._addresses.items():
            service = name.partition(".")[0]
            networks = self._project["services"][service].get("networks", {})
            aliases = networks.get("default", {}).get("aliases", [])
            lines += [f"{address} {each}\n" for each in dict.fromkeys((name, service, *aliases))]
        return lines

    def _connect(self, network: str) -> list[str]:
        """Give the containers of the internal *network* a second address, to which this machine has
        no route.  Return the lines of /etc/hosts for their aliases."""
        (pool,) = self._project["networks"][network]["ipam"]["config"]
        prefix_length = ip_network(pool["subnet"]).prefixlen
        lines = []
        for n, name in enumerate(self._names):
            networks = self._project["services"][name.partition(".")[0]].get("networks", {})
            if network in networks:
                address = networks[network].get("ipv4_address", ip_network(pool["ip_range"])[n + 2])
                inside = ("ip", "-n", self._network.namespace(n), "addr")
                run(*inside, "add", f"{address}/{prefix_length}", "dev", "eth0")
                lines += [f"{address} {each}\n" for each in networks[network].get("aliases", ())]
        return lines

    def start(self, name: str, **environment: str) -> NodeProcess:
        """Start the container *name*; returns at once."""
        service = self._project["services"][name.partition(".")[0]]
        root = self._folder / name
        root.mkdir()
        words = [*service.get("entrypoint", ["dns-node"]), *service.get("command", [])]
        words = [word.replace("$$", "$") for word in words]
        script = "\n".join(("set -e", *self._mounts(service, root), *_become(root, words)))
        variables = _environment_of(service) | environment
        inside = self._network.inside(self._names.index(name))
        process = NodeProcess([*inside, "unshare", "--mount", "sh", "-c", script], root, variables)
        self._cleanup.later(process.end)
        self._processes[name] = process
        return process

    def end(self, name: str, grace_s: float = 8.0) -> list[str]:
        """End the container *name*, and return what did not end within *grace_s*; it can be started
        again."""
        complaints = self._processes.pop(name).end(grace_s)
        shutil.rmtree(self._folder / name)
        return complaints

    def find_illness(self, name: str) -> str:
        """Return what the health check of the image says in the container *name* if it fails."""
        pid = self._processes[name].pid
        service = self._project["services"][name.partition(".")[0]]
        words = ["nsenter", f"--target={pid}", "--mount", "--net", "--root", f"--wdns={HOME}",
                 "dns-node", "health"]  # fmt: skip
        variables = _environment_of(service)
        variables["PATH"] += ":/usr/sbin"
        done = subprocess.run(words, env=variables, capture_output=True, text=True)
        return done.stdout + done.stderr if done.returncode else ""

    def move(self, name: str) -> str:
        """Give the container *name* another address, as it runs; return that."""
        n = self._names.index(name)
        before = self._addresses[name]
        after = self._addresses[name] = f"{before.rpartition('.')[0]}.{100 + n}"
        inside = ("ip", "-n", self._network.namespace(n), "addr")
        run(*inside, "del", f"{before}/24", "dev", "eth0")
        run(*inside, "add", f"{after}/24", "dev", "eth0")
        return after

    def _mounts(self, service: dict[str, Any], root: Path) -> list[str]:
        """Return the commands that make the files of a container below *root*/all."""
        new, everything = root / "new", root / "all"
        lines = [
            f"mkdir {new} {everything}",
            f"mount -t tmpfs tmpfs {new}",
            f"mkdir {new}/upper {new}/work",
            f"mount -t overlay overlay -o lowerdir=/,upperdir={new}/upper,workdir={new}/work "
            f"{everything}",
            f"mount --rbind /proc {everything}/proc",
            f"mount --rbind /dev {everything}/dev",
            f"cp {self._folder}/hosts {everything}/etc/hosts",
        ]
        volumes = [volume.split(":")[:2] for volume in service.get("volumes", ())]
        if HOME not in (place for _, place in volumes):
            volumes.append([f"of-{root.name}", HOME])
        for volume, place in volumes:
            source = self._folder / "volumes" / volume
            source.mkdir(parents=True, exist_ok=True)
            lines += [
                f"chown {USER}:{USER} {source}",
                f"mkdir -p {everything}{place}",
                f"mount --bind {source} {everything}{place}",
            ]
        for each in service.get("configs", ()):
            text = self._project["configs"][each["source"]]["content"]
            (root / "config").write_text(text)
            target = f"{everything}{each['target']}"
            lines.append(f"install -D -m 444 {root}/config {target}")
        return lines

    def ask(self, name: str, qname: str, rrtype: str = "A", port: int = 53) -> list[str]:
        """Return the records with which the container *name* answers at *port*."""
        query = dns.message.make_query(qname, rrtype)
        reply = dns.query.udp(query, self._addresses[name], 2, port)
        return [str(record) for rrset in reply.answer for record in rrset]

    def ask_who(self, name: str) -> str:
        """Return the id of the node that answers at the container *name*."""
        query = dns.message.make_query("id.server", "TXT", "CH")
        return str(dns.query.udp(query, self._addresses[name], 2).answer[0][0])


def _become(root: Path, words: list[str]) -> list[str]:
    """Return the commands that run *words* in the container, as a user without rights."""
    program = f'#!/bin/sh\nexec {sys.executable} -m dns_node "$@"\n'
    # Python may lie below a home directory, which only here becomes readable for others.
    ways = {*Path(sys.executable).resolve().parents, *ROOT.parents} - {Path("/")}
    return [
        *(f"chmod a+rx {root}/all{way}" for way in sorted(ways)),
        f"printf %s {shlex.quote(program)} >{root}/all/usr/local/bin/dns-node",
        f"chmod 755 {root}/all/usr/local/bin/dns-node",
        "echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start",
        f"exec /usr/sbin/chroot {root}/all setpriv --reuid {USER} --regid {USER} --clear-groups "
        f"env --chdir={HOME} {shlex.join(words)}",
    ]


def ctl(data_dir: Path, line: str) -> bool:
    """Return whether the node at *data_dir* did what *line* says."""
    return run_ctl(str(data_dir), [line], io.StringIO(), io.StringIO(), world=WORLD) == 0


def node_settings(project: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the configurations of nodes in *project* by their names."""
    contents = {name: each["content"] for name, each in project["configs"].items()}
    return {name: json.loads(text) for name, text in contents.items() if text.startswith("{")}
