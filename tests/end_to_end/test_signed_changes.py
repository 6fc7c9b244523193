"""A signed zone is right for every verifier after thousands of random changes."""

import io
import random
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from dns_node.interfaces.console.ctl import run_ctl
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.signed_parents import Parents
from tests.worlds import WORLD

CHANGES = 400
BATCH = 50
ASKED = 12
"""Names that are looked up after the changes."""
DS = f"DS 4711 13 2 {'AB' * 32}"
CONTENTS: list[tuple[str, ...]] = [
    ("A 192.0.2.{n}",), ("A 192.0.2.{n}", 'TXT "{n}"'), ("AAAA 2001:db8::{n}", "MX 10 m{n}.q."),
    ("CNAME www.z.example.",), ("NS ns{n}.q.",), ("NS ns{n}.q.", DS), ('7200 TXT "{n}"',), (), (),
]  # fmt: skip
"""What a name has after a change."""

pytestmark = pytest.mark.needs(
    "root",
    "nsd",
    "delv",
    "drill",
    "ldns-keygen",
    "ldns-signzone",
    "ldns-verify-zone",
    "dnssec-verify",
    "kzonecheck",
)


class Names:
    """The names of the zone, and what each is to have; *seed* decides the changes."""

    def __init__(self, seed: int):
        self._random = random.Random(seed)
        self.contents: dict[str, tuple[str, ...]] = {}

    def draw(self) -> str:
        """Return a name of one to four labels: many are above or below others."""
        first, *rest = self._random.choices("abcdefgh", k=self._random.randint(1, 4))
        return ".".join([self._random.choice([first, first, first, "*"]), *rest, "z.example."])

    def change(self) -> list[str]:
        """Return the lines that give a name other records."""
        name, number = self.draw(), self._random.randrange(256)
        lines = [f"REMOVE: {name} ANY"] if self.contents.pop(name, ()) else []
        found = [text.format(n=number) for text in self._random.choice(CONTENTS)]
        if name.startswith("*") and found and found[0].startswith("NS"):
            return lines  # BIND refuses them (RFC 4592 section 4.2).
        if found:
            self.contents[name] = tuple(found)
        return [*lines, *(f"ADD: {name} {text}" for text in found)]

    def is_resolvable(self, name: str) -> bool:
        """Return whether *name* is neither at nor below a delegation: those lead nowhere."""
        labels = name.split(".")
        above = [".".join(labels[at:]) for at in range(len(labels))]
        return not any(self.contents.get(each, ("",))[0].startswith("NS") for each in above)

    def is_empty(self, name: str) -> bool:
        """Return whether *name* exists only because there are names below it."""
        is_above = any(each.endswith(f".{name}") for each in self.contents)
        return is_above and name not in self.contents


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A node with the signed zone z.example, whose DS record is in the zone above."""
    folder = tmp_path_factory.mktemp("changes")
    cluster = Cluster(folder / "cluster", nodes=1)
    parents = Parents(folder, cluster)
    try:
        cluster.start_all(zones=False)
        (folder / "zone").write_text(
            "$ORIGIN z.example.\n$TTL 300\n@ SOA ns0 h 1 3600 600 86400 60\nwww A 192.0.2.1\n"
            + parents.name_servers
        )
        cluster.done(0, "LOAD", str(folder / "zone"))
        parents.start(cluster.done_with_keys(0, "DNSSEC", "z.example", "on").lines[1])
        key = next(parents.root.folder.glob("*.key"))
        (folder / "root.key").write_text(key.read_text())
        digest = parents.root.ds.split()[-4:]
        (folder / "delv.anchor").write_text(
            f'trust-anchors {{ "." static-ds {" ".join(digest[:3])} "{digest[3]}"; }};\n'
        )
        yield cluster
    finally:
        parents.stop()
        cluster.stop()


def run(*command: str | Path) -> str:
    """Return what *command* prints; it must succeed."""
    done = subprocess.run(command, capture_output=True, text=True, timeout=100, check=False)
    said = done.stdout + done.stderr
    assert done.returncode == 0, (command, said[-2000:])
    return said


@pytest.mark.parametrize("denial", ["nsec", "nsec3", "opt-out"])
def test_all_verifiers_agree_after_random_changes(cluster: Cluster, denial: str) -> None:
    cluster.done(0, "DNSSEC", "z.example", denial)
    names = Names(seed=len(denial))
    for _ in range(CHANGES // BATCH):
        lines = ["BEGIN", *(line for _ in range(BATCH) for line in names.change()), "COMMIT force"]
        out = io.StringIO()
        status = run_ctl(str(cluster.data_dir(0)), ["-"], out, out, iter(lines), world=WORLD)
    assert status == 0, out.getvalue()
    folder = cluster.folder.parent
    signed = folder / f"signed-{denial}"
    signed.write_text(cluster.done(0, "SHOW", "z.example", "AXFR").out)
    run("dnssec-verify", "-z", "-o", "z.example", signed)
    run("ldns-verify-zone", signed)
    run("kzonecheck", "-o", "z.example", "--dnssec", "on", signed)
    port = str(cluster.ports[0])
    asked = [*names.contents][:ASKED] + [names.draw() for _ in range(ASKED)]
    for name in filter(names.is_resolvable, asked):
        lookup = name.replace("*", "any")
        said = run(
            "delv", "@127.0.0.1", "-p", port, "-a", folder / "delv.anchor", "+root=.", lookup, "A"
        )
        # What a wildcard answers with opt-out counts as unsigned (RFC 5155 section 8.8).
        assert "fully validated" in said or (denial, "unsigned" in said) == ("opt-out", True), said
        if denial != "nsec" or not names.is_empty(name):  # drill takes them for missing names.
            run("drill", "-S", "-k", folder / "root.key", "-p", port, "@127.0.0.1", lookup, "A")
    cluster.done(0, "LOAD", str(folder / "zone"), "replace", "force")
