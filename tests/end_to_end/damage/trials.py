"""One trial damages one file of one node, restarts it, and follows any remedy that it names.

The seed chooses the role of the node, the file, the harm, and whether the node is running, killed
or stopped at the time. The contents of the files differ from run to run.
"""

import random
import re
import shlex
import shutil
import signal
import subprocess
from contextlib import suppress

import dns.dnssec
import dns.message

from dns_node.diagnostics.errors import StoreError
from dns_node.store.audit_process import audit_directory
from dns_node.store.generation import current_generation, generation_path
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import HEALTHY, Cluster, run_program
from tests.end_to_end.damage.harms import HARMS
from tests.end_to_end.dns_client import exchange
from tests.end_to_end.http_client import fetch
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.simulator.running import world

ROLES = "leader", "follower", "lone"
PLAIN, SIGNED = "example.org", "example.net"
APEX = "$TTL 300\n@ SOA ns.example.com. admin 1 3600 600 604800 300\n@ NS ns.example.com.\n"
TEMPORARY = "damaged", "snapshot-in", "snapshot-out"
DEADLINE_S = 90


class Trials:
    """A running cluster of *size* nodes, with the addresses that it has acknowledged."""

    def __init__(self, folder, size):
        ports = free_ports(2 * size)
        self.http_ports, self.metrics_ports = ports[:size], ports[size:]
        places = {
            n: {
                "http_loc": f"127.0.0.1:{http}",
                "metrics_loc": f"127.0.0.1:{self.metrics_ports[n]}",
            }
            for n, http in enumerate(self.http_ports)
        }
        settings = {"transfers": {"notify_ns": False}}
        self.cluster = Cluster(folder, size, settings=settings, node_settings=places)
        self.addresses = {}
        self.key_file, self.backup = folder / "key.json", folder / "latest.backup"
        self.losses = []
        """The lines in which `recover` has named what is lost."""

    def begin(self):
        cluster = self.cluster.start_all(zones=False)
        for zone, count in (PLAIN, 250), (SIGNED, 40):
            addresses = {f"host{n}.{zone}": f"203.0.113.{n}" for n in range(count)}
            lines = "".join(f"{name}. A {address}\n" for name, address in addresses.items())
            (file := cluster.folder / zone).write_text(f"$ORIGIN {zone}.\n{APEX}{lines}")
            cluster.done_with_keys(0, f"LOAD {file} force")
            self.addresses |= addresses
        for line in f"DNSSEC {SIGNED} on", "ACCOUNT add anna viewer", "BLOCK add ads.example":
            cluster.done_with_keys(0, line)
        self.command(0, "key", "export", self.key_file)
        return self

    def command(self, n, *words, may_fail=False):
        cluster, passphrase = self.cluster, {"DNS_NODE_PASSPHRASE": "an example passphrase"}
        words = *words, "-n", n, "-c", cluster.config_file
        done = run_program(words, cluster.folder, deadline_s=DEADLINE_S, **passphrase)
        assert done.status == 0 or may_fail, done
        return done.out + done.err

    def run(self, seed, role):
        """Return a description of the damage, and the outcome: harmless, repaired or remedied."""
        rng, cluster = random.Random(seed), self.cluster
        eventually(lambda: self.add(0, f"before{seed}"), DEADLINE_S, "a change", 0.3)
        n = eventually(lambda: self.find(role), DEADLINE_S, f"a {role}")[0]
        shutil.rmtree(cluster.data_dir(n) / "damaged", ignore_errors=True)
        state, harm = rng.choice(("running", "killed", "stopped")), rng.choice(HARMS)
        if state == "killed":
            cluster.down(n)
        elif state == "stopped":
            self.stop(n)
        file = self.choose_file(n, rng)
        if role == "lone" and file.parent == self.store_of(n):
            self.backup.unlink(missing_ok=True)
            self.command(n, "backup", self.backup)
        what = f"{harm.__name__} at {harm(file, rng)} of {file.relative_to(cluster.data_dir(n))}"
        what = f"seed {seed}: {state} {role}, {what}"
        try:
            if state == "running":
                self.add(n, f"during{seed}")
                cluster.say(n, f"DNSSEC {SIGNED} resign")
                cluster.down(n)
            return what, self.restart(n, seed)
        except Exception as error:
            error.add_note("\n".join((what, *self.losses, self.log_of(n))))
            raise

    def find(self, role):
        wanted = "follower" if role == "follower" else "leader"
        cluster = self.cluster
        return [n for n in cluster.ports if cluster.document(n, "STATUS")["role"] == wanted]

    def add(self, n, label):
        name = f"{label}.{SIGNED}"
        if is_done := self.cluster.say(n, f"ADD: {name} A 192.0.2.1").status == 0:
            self.addresses[name] = "192.0.2.1"
        return is_done

    def stop(self, n):
        if self.cluster.processes[n].is_running():
            self.cluster.kill(n, signal.SIGTERM)
        self.cluster.processes[n].wait(30)
        self.cluster.forget(n)

    def log_of(self, n):
        process = self.cluster.processes.get(n)
        return "" if process is None else "\n".join(process.err.since()[-60:])

    def store_of(self, n):
        directory = self.cluster.data_dir(n)
        return generation_path(directory, current_generation(directory))

    def choose_file(self, n, rng):
        """Choose the store, the log or any other file, with equal chances."""
        directory = self.cluster.data_dir(n)
        store = [self.store_of(n) / "data.mdb"]
        log = [directory / "journal" / name for name in ("data.mdb", "write-ahead")]
        others = [
            file
            for file in sorted(directory.rglob("*"))
            if file.relative_to(directory).parts[0] not in TEMPORARY
            and file.name not in ("data.mdb", "write-ahead")
            and file.suffix != ".new"
            and file.is_file()
            and file.stat().st_size
            # While a node runs, LMDB's lock files are shared memory, which no disk changes.
            and (file.name != "lock.mdb" or n not in self.cluster.processes)
        ]
        return rng.choice(rng.choice((store, log, others)))

    def restart(self, n, seed):
        cluster, remedies = self.cluster, []
        cluster.start(n, zones=[])

        def has_ended():
            if remedy := self.follow_remedy(n):
                remedies.append(remedy)
                assert len(remedies) <= 2, f"the remedies don't work: {remedies}"
            return self.is_sound(n) and self.add(n, f"after{seed}")

        eventually(has_ended, DEADLINE_S, "a sound node, or an alarm with a remedy", 0.5)
        cluster.done_with_keys(n, f"DNSSEC {SIGNED} resign wait=all")
        cluster.wait_equal()
        for each in cluster.ports:
            self.check_answers(each)
        if remedies:
            return f"remedied ({', '.join(remedies)})"
        return "repaired" if (cluster.data_dir(n) / "damaged").exists() else "harmless"

    def alarms(self, n):
        metrics = fetch(self.metrics_ports[n], "/metrics")[1].decode()
        return re.findall(r'_alarm{subject="(.*)"}', metrics)

    def is_sound(self, n):
        with suppress(OSError, StoreError):
            if self.cluster.say(n, "STATUS").status == HEALTHY:
                is_ready = fetch(self.http_ports[n], "/health/ready")[0] == 200
                return is_ready and not audit_directory(self.cluster.data_dir(n), world())
        return False

    def follow_remedy(self, n):
        """Do what an alarm or the last words of node *n* say, and return a name for that."""
        cluster = self.cluster
        is_running = cluster.processes[n].is_running()
        said = cluster.say(n, "STATUS").out if is_running else self.log_of(n)
        if is_running and (outdated := re.search(r"cluster-key-(\w+)\.json", said)):
            cluster.say(n, f"KEY-EXPORTED {outdated[1]}")  # An earlier remedy has renewed the key.
        if len(cluster.ports) > 1:
            assert is_running or "join" in said, "the node has ended without a remedy"
            return "" if is_running else self.rejoin(n)
        if "rm -r" in said:
            folders = shlex.split(said.partition("rm -r")[2].splitlines()[0])
            subprocess.run(["rm", "-r", *folders], check=True)
            eventually(lambda: "rm -r" not in cluster.say(n, "STATUS").out, 30)
            return "rm"
        if "key import" in said:
            self.command(n, "key", "import", self.key_file)
            eventually(lambda: "key import" not in cluster.say(n, "STATUS").out, 60)
            return "key import"
        if "recover --force-new-cluster" in said:
            return self.recover(n)
        assert is_running, "the node has ended without a remedy"
        return ""

    def rejoin(self, n):
        cluster, other = self.cluster, (n + 1) % len(self.cluster.ports)
        cluster.forget(n)
        shutil.rmtree(cluster.data_dir(n))
        token = re.search("[0-9a-f]{64}", cluster.done_with_keys(other, "MEMBER add").out)[0]
        cluster.variables[n] = {"DNS_NODE_JOIN_TOKEN": token}
        cluster.start(n, "--join", f"127.0.0.1:{cluster.raft_ports[other]}", zones=[])
        del cluster.variables[n]
        return "join"

    def recover(self, n):
        self.stop(n)
        report = self.command(n, "recover", "--force-new-cluster", "--yes", may_fail=True)
        if "dns-node restore" in report:
            return self.restore(n)
        self.losses = [line for line in report.splitlines() if "DAMAGED" in line and "LOST" in line]
        self.cluster.restart(n)
        return "recover, with named losses" if self.losses else "recover"

    def restore(self, n):
        shutil.rmtree(self.cluster.data_dir(n))
        self.command(n, "restore", self.backup, "--key", self.key_file)
        self.cluster.restart(n)
        self.cluster.done_with_keys(n, "SETTINGS quiet false")
        return "restore"

    def check_answers(self, n):
        """Every acknowledged address is served, and has a valid signature if its zone is signed.
        Only a name whose loss was reported may be missing."""

        def ask(name, rrtype):
            query = dns.message.make_query(name, rrtype, want_dnssec=True)
            return exchange(self.cluster.ports[n], query, timeout_s=10)

        keys = ask(SIGNED, "DNSKEY").answer[0]
        for name, address in self.addresses.items():
            reply = ask(name, "A")
            if not reply.answer and any(f" {name}." in line for line in self.losses):
                continue
            assert dns_client.values(reply) == [address], f"node {n} answers {reply}"
            if name.endswith(SIGNED):
                dns.dnssec.validate(*reply.answer, {keys.name: keys}, now=world().clock.time())
