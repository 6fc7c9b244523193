"""A PowerDNS client library rolls a ZSK, a KSK and the algorithm while Unbound validates.

Unbound keeps its cache throughout. Its clock and the node's are set forward instead of waiting for
TTLs.
"""

import json
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import pytest

from tests.end_to_end.clocks import clock_variables, set_clock
from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.signed_parents import Parents, Unbound
from tests.end_to_end.test_powerdns_clients import HERE, build, run
from tests.end_to_end.waiting import eventually
from tests.rpl.resolvers import Clock

pytestmark = [
    pytest.mark.long,
    pytest.mark.needs(
        "go", "root", "faketime", "nsd", "nsd-control", "unbound", "ldns-keygen", "ldns-signzone"
    ),
]

ZONE = """$TTL 60
$ORIGIN z.example.
@ SOA ns0 h 1 3600 600 86400 60
www A 192.0.2.1
long 3000 A 192.0.2.2
*.wild A 192.0.2.3
"""
Key = dict[str, Any]


class Scene:
    """A node with the zone z.example, the zones above it, a resolver and the client."""

    def __init__(self, folder: Path, stack: ExitStack):
        self._program = build(HERE / "powerdns_clients" / "keys", folder)
        self._address = f"127.0.0.1:{free_ports(1)[0]}"
        cluster = Cluster(folder / "cluster", 1, node_settings={0: {"http_loc": self._address}})
        self.parents, self._clock = Parents(folder, cluster), Clock(folder / "clock")
        self.resolver = Unbound(folder / "unbound", self.parents.root, self._clock.environment())
        clock_error, self._passed = folder / "clock-error", folder / "time-passed"
        for file in (clock_error, self._passed):
            set_clock(file, 0)
        cluster.variables[0] = clock_variables(clock_error, str(ROOT), self._passed)
        for each in (cluster, self.parents, self.resolver):
            stack.callback(each.stop)
        # A node that finds no root server at its start resolves nothing until its next probe.
        self.parents.start("")
        cluster.start_all(zones=False)
        (cluster.folder / "zone").write_text(ZONE + self.parents.name_servers)
        cluster.done(0, "LOAD", str(cluster.folder / "zone"))
        self._token = cluster.done(0, "ACCOUNT", "panel", "operator").lines[0]
        self.answers: Counter[str] = Counter()

    def send(self, action: str, key: Key, **fields: Any) -> str:
        """Have the library send *key* with the changed *fields*."""
        words = f"http://{self._address}", self._token, "z.example", action
        return run(self._program, *words, given=json.dumps(key | fields))

    def add(self, keytype: str, **fields: Any) -> Key:
        """Return a new key, which is active by default."""
        return dict(json.loads(self.send("create", {"keytype": keytype, "active": True}, **fields)))

    def wait(self) -> set[int]:
        """Resolve names until all TTLs have passed. Return the tags of the keys that sign then."""
        for _ in range(5):
            self._clock.move(1000)
            set_clock(self._passed, int(self._clock.offset_s))
            replies = [self._resolve(name) for name in ("www", "long", "x.wild", "wild", "none")]
        signatures = (each for each in replies[0].answer if each.rdtype == dns.rdatatype.RRSIG)
        return {signature.key_tag for each in signatures for signature in each}

    def _resolve(self, name: str) -> dns.message.Message:
        query = dns.message.make_query(f"{name}.z.example", "A", want_dnssec=True)
        reply = eventually(
            lambda: dns.query.tcp(query, "127.0.0.1", 5, self.resolver.port),
            60, f"an answer for {name}", ignore=(dns.exception.Timeout,),
        )  # fmt: skip
        is_secure = reply.flags & dns.flags.AD
        self.answers[dns.rcode.to_text(reply.rcode()) + ("" if is_secure else " insecure")] += 1
        return reply


@pytest.fixture
def scene(tmp_path: Path) -> Iterator[Scene]:
    """A scene whose zone is not signed yet."""
    with ExitStack() as stack:
        yield Scene(tmp_path, stack)


def ds_of(key: Key) -> str:
    """Return the DS record of *key*."""
    return f"z.example. IN DS {key['ds'][0]}"


def test_every_answer_is_secure_while_a_library_rolls_the_keys(scene: Scene) -> None:
    old_ksk, old_zsk = scene.add("ksk"), scene.add("zsk")
    scene.parents.replace_ds(ds_of(old_ksk))
    scene.resolver.start()
    scene.wait()

    zsk = scene.add("zsk", active=False)
    assert scene.wait() == {old_zsk["id"]}
    scene.send("change", zsk, active=True)
    scene.send("change", old_zsk, active=False)
    with pytest.raises(AssertionError, match=str(old_zsk["id"])):
        scene.send("delete", old_zsk)
    assert scene.wait() == {zsk["id"]}
    scene.send("delete", old_zsk)

    ksk = scene.add("ksk")
    with pytest.raises(AssertionError, match=str(old_ksk["id"])):
        scene.send("delete", old_ksk)
    scene.wait()
    scene.parents.replace_ds(ds_of(ksk))
    scene.wait()
    scene.send("delete", old_ksk)
    scene.wait()

    csk = scene.add("csk", algorithm="ed25519", published=False)
    scene.wait()
    scene.send("change", csk, published=True)
    scene.wait()
    scene.parents.replace_ds(ds_of(csk))
    scene.wait()
    for key in (ksk, zsk):
        scene.send("change", key, active=True, published=False)
    scene.wait()
    for key in (ksk, zsk):
        scene.send("delete", key)
    assert scene.wait() == {csk["id"]}
    assert scene.answers == {"NOERROR": 220, "NXDOMAIN": 55}
