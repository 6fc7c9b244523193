"""A simulated cluster, and an operator who does what its alarms and error messages say."""

import re
import shlex
import shutil
from itertools import count

from tests.driver.cluster_site import DISK_OCTETS
from tests.end_to_end.cluster import HEALTHY, Cluster
from tests.end_to_end.damage.trials import APEX, SIGNED
from tests.end_to_end.waiting import eventually
from tests.simulator.namespace import FOLDER, mount_disk
from tests.simulator.running import simulation, world

KEY, BACKUP, MOVED = FOLDER / "key", FOLDER / "backup", FOLDER / "moved"
PATIENCE_S = 40
"""How long the operator lets the nodes try by themselves before each remedy."""
REMEDIES_MAX = 4
RECOVER = "recover", "--force-new-cluster"


class Operator:
    """Runs *size* nodes. *labels* are the names in the signed zone that have been acknowledged."""

    def __init__(self, size):
        settings = {"transfers": {"notify_ns": False}, "history": {"size_max_mib": 1}}
        self.cluster, self.nodes = Cluster(FOLDER / "cluster", size, settings=settings), range(size)
        self.labels, self.remedies, self._numbers = [], [], count()
        self.is_loss_named = False
        for n in self.nodes:
            mount_disk(self.cluster.data_dir(n), DISK_OCTETS)
        self.cluster.start_all(zones=False)
        self.load(SIGNED, "")
        self.cluster.done_with_keys(0, f"DNSSEC {SIGNED} on")
        self.change()

    # Daily work

    def load(self, zone, records):
        (file := FOLDER / zone).write_text(f"$ORIGIN {zone}.\n{APEX}{records}")
        self.cluster.done_with_keys(0, f"LOAD {file} force")

    def try_change(self, n):
        label = f"acknowledged{next(self._numbers)}x"
        if is_done := self.cluster.say(n, f"ADD: {label}.{SIGNED} A 192.0.2.1").status == 0:
            self.labels.append(label)
        return is_done

    def change(self):
        eventually(lambda: self.try_change(0), 60, "a change", 0.5)
        self.cluster.wait_equal()

    def command(self, n, *words):
        """Run a subcommand; return whether it has succeeded, and what it has said."""
        answer = self.cluster.run(n, *words, text="a long passphrase\n")
        return answer.status == 0, answer.out + answer.err

    def back_up(self):
        assert self.command(0, "key", "export", KEY, "--passphrase-file", "-")[0]
        assert self.command(0, "backup", BACKUP)[0]

    def is_up(self, n):
        return n in self.cluster.processes and self.cluster.processes[n].is_running()

    def kill(self, *nodes):
        for n in nodes:
            if n in self.cluster.processes:
                self.cluster.down(n)

    def start(self, *nodes):
        for n in nodes:
            self.kill(n)
            self.cluster.start(n, zones=[])

    def move_away(self, n):
        self.kill(n)
        (target := MOVED / str(next(self._numbers))).mkdir(parents=True)
        for path in self.cluster.data_dir(n).iterdir():
            path.unlink() if path.is_socket() else shutil.move(path, target)

    # Remedies

    def restore(self):
        return self.command(0, "restore", BACKUP, "--key", KEY, "--passphrase-file", "-")

    def recover(self, n):
        return self.command(n, *RECOVER, "--yes")

    def read(self, n):
        """Return the status of node *n*, or its last words."""
        if self.is_up(n):
            answer = self.cluster.say(n, "STATUS")
            return answer.out + answer.err
        return "\n".join(self.cluster.processes[n].err.since()[-10:])

    def is_well(self):
        is_healthy = all(self.cluster.say(n, "STATUS").status == HEALTHY for n in self.nodes)
        return is_healthy and all(map(self.try_change, self.nodes))

    def mend(self):
        """Follow remedies until all nodes are healthy and accept changes."""
        for _ in range(REMEDIES_MAX):
            for _ in range(PATIENCE_S // 2):
                world().clock.sleep(2)
                if self.is_well():
                    return
            said = {n: self.read(n) for n in self.nodes}
            remedy = next(filter(None, (self._follow(n, said[n]) for n in self.nodes)), "")
            self.remedies.append(remedy)
        raise AssertionError(f"after the remedies {self.remedies}, the nodes say: {said}")

    def _follow(self, n, said):
        if "restore again" in said:
            assert self.restore()[0]
            self.start(n)
            return "restore again"
        if "SETTINGS quiet false" in said:
            self.cluster.done(n, "SETTINGS quiet false")
            return "end quiet"
        if "rm -r" in said:
            for path in shlex.split(said.partition("rm -r")[2].splitlines()[0]):
                shutil.move(path, MOVED / str(next(self._numbers)))
            self.is_loss_named = True
            return "remove the log"
        outdated = re.search(r"cluster-key-(\w+)\.json", said)
        if outdated and self.cluster.say(n, f"KEY-EXPORTED {outdated[1]}").status == 0:
            return "key export"
        if "key import" in said:
            assert self.command(n, "key", "import", KEY, "--passphrase-file", "-")[0]
            return "key import"
        if re.search(r"join\w* again", said) and self._join_again(n):
            return "join again"
        return self._recover_best() if " ".join(RECOVER) in said else ""

    def _join_again(self, n):
        for other in filter(self.is_up, set(self.nodes) - {n}):
            if token := re.search("[0-9a-f]{64}", self.cluster.say(other, "MEMBER add").out):
                self.move_away(n)
                self.cluster.variables[n] = {"DNS_NODE_JOIN_TOKEN": token[0]}
                seed = f"127.0.0.1:{self.cluster.raft_ports[other]}"
                self.cluster.start(n, "--join", seed, zones=[])
                del self.cluster.variables[n]
                return True
        return False

    def _recover_best(self):
        """Recover the node that loses least, or else restore the backup. The others join it."""
        self.kill(*self.nodes)
        previews = {n: self.command(n, *RECOVER)[1] for n in self.nodes}
        ranks = [
            (-int(found[1]), said.count("LOST"), n)
            for n, said in previews.items()
            if (found := re.search(r"at revision (\d+)", said))
        ]
        if ranks:
            first = min(ranks)[2]
            is_done, said = self.recover(first)
            self.is_loss_named |= bool(re.search("(DAMAGED|verified).*LOST", said))
        else:
            assert "dns-node restore" in previews[first := 0], previews
            self.move_away(0)
            is_done, said = self.restore()
            self.is_loss_named = True
        assert is_done, said
        self.found_again(first)
        return "recover" if ranks else "restore"

    def found_again(self, first):
        """Start the node *first*, which has a new cluster, and the others with empty disks."""
        for n in set(self.nodes) - {first}:
            self.move_away(n)
        self.start(*self.nodes)

    # Checks

    def labels_on_disk(self):
        """Return the labels that any store or log contains, wherever it is kept."""
        found = set()
        for path in (*self.cluster.folder.rglob("*"), *MOVED.rglob("*")):
            if re.match(r"data\.mdb|write-ahead|replaced-store", path.name) and path.is_file():
                found.update(re.findall(rb"acknowledged\d+x", path.read_bytes()))
        return {each.decode() for each in found}.intersection(self.labels)

    def missing_labels(self):
        """Return the labels for which some node does not have the right address."""
        self.cluster.wait_equal()
        return {
            label
            for label in self.labels
            for n in self.nodes
            if self.cluster.values(n, f"{label}.{SIGNED}") != ["192.0.2.1"]
        }

    def let_old_stores_go(self):
        """Let the time pass after which the nodes audit their stores and delete old ones."""
        for _ in range(2):
            simulation().skip(31)
            world().clock.sleep(3)
