"""Files go missing or back in time, and machines crash in the middle of a remedy.

Run ``python -m tests.end_to_end.damage.mishaps KIND SIZE [EVERY]`` for every trial of one of the
`KINDS` on a cluster of SIZE nodes, or for a part of them. Each trial begins with the same disks.
"""

import re
import shutil
import sys
import traceback
from functools import partial
from itertools import combinations_with_replacement, count

from dns_node.store.generation import current_generation, numbers
from tests.end_to_end.damage.harms import PAGE_OCTETS, overwrite, replace_octets
from tests.end_to_end.damage.remedies import MOVED, Operator
from tests.end_to_end.waiting import eventually
from tests.simulator.namespace import FOLDER, run_isolated
from tests.simulator.running import simulating, simulation, world

FAILED = "FAILED"
SAVED = FOLDER / "saved"
STORE, LOG = "store/N/data.mdb", "journal/data.mdb"
"""N stands for the number of the current generation."""
BULK = "".join(f"t{n} TXT {(chr(34) + 'x' * 250 + chr(34) + ' ') * 9}\n" for n in range(1300))
"""Records of which each fills a page. The store is compacted when they are gone."""
_DATA = re.compile(r"store|journal|damaged|snapshot|salvage|restoring|node\.|\.keys|\.mdb")


class Mishaps(Operator):
    """Keeps copies of all disks: ``old`` from before a compaction and a change of the keys,
    ``bloated`` from just before that compaction, and ``new``."""

    def __init__(self, size):
        super().__init__(size)
        self._saved_labels = {}
        self._save("old")
        self.cluster.done_with_keys(0, "ROTATE-KEY")
        self.load("bulk.example", BULK)
        self.change()
        self.cluster.done(0, "ZONE remove bulk.example force")
        for n in self.nodes:
            self.cluster.machines[n].crashes_before = lambda call: "store/" in call
        for number in range(12):
            self.cluster.say(0, f"KV SET step {number}")
        self._wait_for(lambda: not all(map(self.is_up, self.nodes)))
        self._save("bloated")
        self._wait_for(lambda: all(map(self._is_compacted, self.nodes)))
        self.back_up()
        for _ in range(3):
            self.change()
        world().clock.sleep(5)
        self._save("new")

    def _save(self, name):
        self.kill(*self.nodes)
        for n in self.nodes:
            self.cluster.machines[n].crashes_before = None
            _copy(self.cluster.data_dir(n), SAVED / name / str(n))
        self._saved_labels[name] = list(self.labels)
        self.start(*self.nodes)

    def _wait_for(self, condition):
        eventually(condition, 900, poll_s=2)

    def _is_compacted(self, n):
        file = self._file(n, STORE)
        return len(numbers(self.cluster.data_dir(n))) == 1 and file.stat().st_size < 3 << 20

    def reset(self, name="new"):
        self.kill(*self.nodes)
        shutil.rmtree(MOVED, ignore_errors=True)
        MOVED.mkdir()
        for n in self.nodes:
            self.cluster.machines[n].crashes_before = None
            for path in self.cluster.data_dir(n).iterdir():
                _remove(path)
            _copy(SAVED / name / str(n), self.cluster.data_dir(n))
        self.labels, self.remedies = list(self._saved_labels[name]), []
        self.is_loss_named = False

    def judge(self, on_disk):
        """Mend the cluster, and check that the labels that were *on_disk* still are. Only a label
        whose loss was announced may be missing from the answers."""
        self.mend()
        self.let_old_stores_go()
        missing = self.missing_labels()
        assert on_disk <= self.labels_on_disk(), "a sound copy was destroyed"
        assert self.is_loss_named or not missing, f"silently lost: {missing}"
        outcome = ", ".join(filter(None, self.remedies)) or "no remedy needed"
        return outcome + (", with an announced loss" if missing else "")

    # Harms

    def _file(self, n, name):
        return _locate(self.cluster.data_dir(n), name)

    def remove(self, n, name):
        _remove(self._file(n, name))

    def outdate(self, n, name):
        _remove(target := self._file(n, name))
        _copy(_locate(SAVED / "old" / str(n), name), target)

    def flip(self, n, name):
        replace_octets(self._file(n, name), bytes([192, 0, 2, 1]), bytes([192, 0, 2, 3]))

    def zero(self, n, name):
        overwrite(self._file(n, name), 0, bytes(2 * PAGE_OCTETS))

    def harm(self, *harms):
        self.reset()
        for n, (how, name) in enumerate(harms):
            getattr(self, how)(n, name)
        on_disk = self.labels_on_disk()
        self.start(*self.nodes)
        return self.judge(on_disk)

    def files(self):
        """Yield the trials in which one file or folder is missing or out of date."""
        new = SAVED / "new/0"
        for path in sorted(new.rglob("*")):
            name = re.sub(r"store/\d+", "store/N", str(path.relative_to(new)))
            yield f"remove {name}", partial(self.harm, ("remove", name))
            if _locate(SAVED / "old/0", name).exists():
                yield f"outdate {name}", partial(self.harm, ("outdate", name))

    def pairs(self):
        """Yield the trials in which two nodes are damaged at once."""
        lost = "store", "journal", "cluster.keys", "node.key"
        harms = [("flip", STORE), ("zero", STORE), ("zero", LOG), ("outdate", "store")]
        harms += [("remove", name) for name in lost]
        for pair in combinations_with_replacement(harms, 2):
            yield " and ".join(map(" ".join, pair)), partial(self.harm, *pair)

    # Crashes

    def _crash_before(self, step):
        """Let node 0 crash before its file operation number *step*. Return the list that gets the
        operations."""
        calls, machine = [], self.cluster.machines[0]

        def crashes(call):
            calls.extend([call] if _DATA.search(call) else [])
            if is_due := len(calls) > step:
                machine.crashes_before = None
            return is_due

        machine.crashes_before = crashes
        return calls

    def _each_step(self, begin, resume):
        """Yield a trial for each file operation of *begin(arm)*, which calls `arm()` first."""

        def trial(step):
            on_disk, calls = set(), []

            def arm():
                nonlocal calls
                on_disk.update(self.labels_on_disk())
                calls = self._crash_before(step)

            begin(arm)
            self.cluster.machines[0].crashes_before = None
            steps[:] = steps or calls
            resume(step)
            return self.judge(on_disk)

        steps = []
        yield "no crash", partial(trial, sys.maxsize)
        for step in count():
            if step >= len(steps):
                return
            yield f"crash before {steps[step].replace(str(FOLDER), '')}", partial(trial, step)

    def _run_until(self, is_done):
        self.start(*self.nodes)
        self._wait_for(lambda: not self.is_up(0) or is_done())

    def compaction(self):
        def begin(arm):
            self.reset("bloated")
            arm()
            self._run_until(partial(self._is_compacted, 0))

        return self._each_step(begin, lambda step: self.start(0))

    def repair(self, how="flip", name=STORE):
        def begin(arm):
            self.reset()
            getattr(self, how)(0, name)
            arm()
            old = self._file(0, STORE)
            kept = self.cluster.data_dir(0) / "damaged"
            self._run_until(lambda: kept.exists() if name == LOG else not old.exists())

        return self._each_step(begin, lambda step: self.start(0))

    def restores(self):
        def begin(arm):
            self.reset()
            for n in self.nodes:
                self.move_away(n)
            self.is_loss_named = True  # The backup is older.
            arm()
            self.restore()

        def resume(step):
            if step % 2 and any(self.cluster.data_dir(0).glob("*/*")):
                self.start(0)  # Starting the node too early does no harm.
                world().clock.sleep(10)
                assert self.is_up(0) or "restore again" in self.read(0)
                self.kill(0)
            is_done, said = self.restore()
            assert is_done or (self.cluster.data_dir(0) / "journal").exists(), said
            self.found_again(0)

        return self._each_step(begin, resume)

    def recoveries(self, *harm):
        def begin(arm):
            self.reset()
            if harm:
                getattr(self, harm[0])(0, harm[1])
            arm()
            self.recover(0)

        def resume(step):
            if step % 2:  # Starting the node too early does no harm.
                self.start(0)
                world().clock.sleep(10)
                simulation().skip(60)
                world().clock.sleep(3)
                self.kill(0)
            is_done, said = self.recover(0)
            assert is_done, said
            self.found_again(0)

        return self._each_step(begin, resume)


KINDS = {
    "files": Mishaps.files,
    "pairs": Mishaps.pairs,
    "compaction": Mishaps.compaction,
    "repair": Mishaps.repair,
    "rescue": partial(Mishaps.repair, how="zero"),
    "log-repair": partial(Mishaps.repair, how="zero", name=LOG),
    "restore": Mishaps.restores,
    "recover": Mishaps.recoveries,
    "salvage": lambda site: site.recoveries("flip", STORE),
}


def _locate(directory, name):
    return directory / name.replace("/N", f"/{current_generation(directory)}")


def _copy(source, target):
    if source.is_dir():
        shutil.copytree(source, target, ignore=shutil.ignore_patterns("*.sock"), dirs_exist_ok=True)
    else:
        shutil.copy(source, target)


def _remove(path):
    shutil.rmtree(path) if path.is_dir() else path.unlink()


def run_trials(kinds, size, every=1, only=""):
    """Run every so many trials of *kinds*; return (kind, what has happened, outcome) for each."""
    results = []
    with simulating(seed=1):
        site = Mishaps(size)
        for kind in kinds:
            for number, (what, trial) in enumerate(KINDS[kind](site)):
                if number and (number % every or not re.search(only, what)):
                    continue
                try:
                    outcome = trial()
                except Exception:
                    logs = (each.err.since()[-6:] for each in site.cluster.processes.values())
                    outcome = "\n".join([FAILED, traceback.format_exc(-2), *sum(logs, [])])
                results.append((kind, what, outcome))
                print(f"{size} {kind}: {what}: {outcome}", flush=True)
    return results


def main(kinds, size, every="1", only=""):
    results = run_isolated(run_trials, kinds.split(","), int(size), int(every), only)
    return any(outcome.startswith(FAILED) for *_, outcome in results)


if __name__ == "__main__":
    from tests.end_to_end.damage import mishaps

    sys.exit(mishaps.main(*sys.argv[1:]))
