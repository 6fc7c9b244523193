"""Find out whether a journal makes LMDB crash, by reading it in a child process."""

import resource
import sys
from contextlib import closing, suppress
from pathlib import Path

from dns_node.cluster.replication.journal_disk import JournalDamageError, JournalDisk
from dns_node.cluster.replication.journal_repair import read_sound
from dns_node.diagnostics.errors import StoreError
from dns_node.system.process import has_crashed, init_helper, run_helper
from dns_node.system.world import World


def find_fatal_damage(path: Path, applied: tuple[int, int]) -> JournalDamageError | None:
    """Return an error if using the journal *path* would crash this process. The error says whether
    `read_sound` is safe for a store that has *applied* (index, term). Raises OSError."""

    def crashes(job: str) -> bool:
        start = {"path": str(path), "applied": applied, "job": job}
        return has_crashed(run_helper(__name__, start))

    is_readable = not crashes("salvage")
    if is_readable and not crashes("use"):
        return None
    return JournalDamageError("a page of its file is malformed", is_readable=is_readable)


def main(world: World) -> int:
    """Read the journal. Only a crash matters, because the parent finds all other faults itself."""
    start = init_helper("dns-audit")
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with suppress(StoreError):
        if start["job"] == "salvage":
            read_sound(Path(start["path"]), start["applied"], world.rng)
            return 0
        with closing(JournalDisk(Path(start["path"]), world.rng)) as disk:
            disk.exercise()
    return 0


if __name__ == "__main__":
    sys.exit(main(World()))
