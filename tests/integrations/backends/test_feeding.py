"""Real backends get the contents of a real node, whatever has happened to them meanwhile."""

import logging
import socket
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from dns_node.integrations.backends.coredns_rows import rows_of
from dns_node.integrations.backends.coredns_tables import CorednsTables
from dns_node.integrations.backends.feeder import PROBE_S, Feeder
from dns_node.integrations.backends.last_known import LastKnown
from dns_node.integrations.backends.retries import WAITS_S
from dns_node.integrations.backends.store_source import StoreSource
from dns_node.integrations.backends.target import NewerContentsError, Target, TargetError
from dns_node.integrations.backends.zone_copy import compose_zone_file
from dns_node.integrations.backends.zone_file_server import ZoneFileServer
from dns_node.transfers.backend_state import BackendState
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import (
    PASSWORD,
    Bind,
    MariaDb,
    NameServerProcess,
    Nsd,
    section_of,
)
from tests.worlds import WORLD

CHECK_S = 600.0
NOWHERE = Path("/proc/none")
"""A file that can't be written."""
ZONES = 20
ZONE = """$TTL 300
@ SOA ns h 1 3600 600 86400 300
@ NS ns
@ MX 10 mail
ns A 192.0.2.1
mail A 192.0.2.2
* TXT "anything else"
sub NS ns.sub
ns.sub A 192.0.2.3
$GENERATE 1-120 many A 10.0.0.$
"""


RARE = (
    "ALIAS mail.z12.example.",
    "HTTPS 1 . alpn=h2 ohttp",
    "RESINFO qnamemin",
    "WALLET BTC x",
    "AMTRELAY 10 0 1 192.0.2.1",
)
"""What some servers don't know or don't like; they would refuse the whole zone."""


def do(node: Cluster, line: str) -> None:
    """Say a line on the node's console."""
    node.done(0, *line.split())


class Clock:
    """A clock that only the test moves."""

    def __init__(self) -> None:
        self.now_s = 1000.0

    def monotonic(self) -> float:
        return self.now_s

    def time_ns(self) -> int:
        return self.unix_ms() * 10**6

    def unix_ms(self) -> int:
        return 10**12 + int(self.now_s * 1000)


def write_zones(folder: Path, count: int) -> str:
    """Write zone files; return the pattern for the configuration."""
    folder.mkdir()
    for number in range(count):
        (folder / f"z{number}.example.zone").write_text(ZONE)
    return f"{folder}/*.zone"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """One node with some zones."""
    folder = tmp_path_factory.mktemp("node")
    pattern = write_zones(folder / "zones", ZONES)
    cluster = Cluster(folder, nodes=1, settings={"zone_files": [pattern]})
    try:
        cluster.start_all(zones=False)
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture(scope="module")
def source(node: Cluster) -> StoreSource:
    """The store of the node.  A process may open it only once."""
    return StoreSource(node.data_dir(0), ["*.example"])


@pytest.fixture(scope="module")
def database(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MariaDb]:
    """A database."""
    server = MariaDb(tmp_path_factory.mktemp("database"))
    yield server
    server.stop()


@pytest.fixture(scope="module", params=[Bind, Nsd])
def name_server(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[NameServerProcess]:
    """BIND, then NSD."""
    server = request.param(tmp_path_factory.mktemp(request.param.kind))
    server.start()
    yield server
    server.stop()


def feed(
    source: StoreSource, target: Target, clock: Clock, known: Path = NOWHERE, **more: bool
) -> Feeder:
    """Return a new feeder; it looks at everything, as after a restart of the node."""
    about = BackendState("it", "a type", "0")
    last_known = LastKnown(known, "it")
    return Feeder(about, source, target, CHECK_S, clock, last_known, **more)


def tables_of(database: MariaDb, source: StoreSource) -> CorednsTables:
    return CorednsTables(section_of(database.backend()), PASSWORD, source.cluster, world=WORLD)


def check_rows(database: MariaDb, source: StoreSource, feeder: Feeder) -> None:
    """Assert that the database holds exactly the zones of the node."""
    assert feeder.state.pending == 0 and not feeder.state.last_error, feeder.state
    names = sorted(feeder.ledger.wanted)
    assert [name for (name,) in database.ask("SELECT zone_name FROM zones ORDER BY 1")] == names
    for copy in source.read(names):
        found = database.ask(
            "SELECT hostname, type, data, ttl, online FROM records JOIN zones ON zones.id = zone_id"
            " WHERE zone_name = %s",
            copy.name,
        )
        assert sorted(found) == sorted(rows_of(copy))


def test_a_database_has_what_coredns_asks_for(
    node: Cluster, source: StoreSource, database: MariaDb
) -> None:
    feeder = feed(source, tables_of(database, source), Clock())
    feeder.turn()
    check_rows(database, source, feeder)
    zone = "z1.example."
    assert database.answer(zone, "@", "MX") == node.values(0, zone, "MX") == ["10 mail.z1.example."]
    assert database.answer(zone, "*", "TXT") == node.values(0, f"x.{zone}", "TXT")
    assert database.answer(zone, "sub", "NS") == ["ns.sub.z1.example."]
    assert database.answer(zone, "ns.sub", "A") == ["192.0.2.3"]
    assert database.answer(zone, "missing", "A") == []


def test_a_database_that_was_away_longer_than_all_retries_gets_todays_contents(
    node: Cluster, source: StoreSource, database: MariaDb
) -> None:
    clock = Clock()
    feeder = feed(source, tables_of(database, source), clock)
    feeder.turn()
    database.stop()
    do(node, "ADD: www.z2.example. 60 A 192.0.2.9")
    feeder.turn()
    assert feeder.state.last_error and feeder.state.pending == 1
    tried = feeder.state.next_try_ms
    assert tried is not None and feeder.state.behind_since_ms is not None
    assert tried - feeder.state.behind_since_ms == WAITS_S[0] * 1000
    for wait_s in (*WAITS_S, *WAITS_S):
        clock.now_s += wait_s
        feeder.turn()
        assert feeder.state.pending > 0
    do(node, "REMOVE: www.z2.example. A 192.0.2.9")
    do(node, "ADD: www.z2.example. 60 A 192.0.2.10")
    do(node, "ADD: www.created.example. 60 A 192.0.2.11")
    do(node, "DROP z3.example.")
    feeder.turn()
    assert feeder.state.pending == 3
    database.start()
    clock.now_s += PROBE_S
    feeder.turn()
    check_rows(database, source, feeder)
    assert database.answer("z2.example.", "www", "A") == ["192.0.2.10"]
    assert database.answer("created.example.", "www", "A") == ["192.0.2.11"]


def test_a_node_that_starts_knows_what_a_database_has_that_is_away(
    node: Cluster, source: StoreSource, database: MariaDb, tmp_path: Path
) -> None:
    clock, known = Clock(), tmp_path / "known"
    feeder = feed(source, tables_of(database, source), clock, known)
    feeder.turn()
    zones = feeder.state.zones
    assert zones and not known.exists()
    database.stop()
    try:
        unknown = feed(source, tables_of(database, source), clock, known)
        unknown.turn()
        assert (unknown.state.zones, unknown.state.pending) == (None, None)
        do(node, "ADD: away.z11.example. 60 A 192.0.2.9")
        feeder.turn()
        restarted = feed(source, tables_of(database, source), clock, known)
        restarted.turn()
        assert (restarted.state.zones, restarted.state.pending) == (zones, 1)
    finally:
        database.start()
    clock.now_s += PROBE_S
    restarted.turn()
    check_rows(database, source, restarted)
    assert not known.exists()


def test_a_database_is_fed_through_its_socket(source: StoreSource, database: MariaDb) -> None:
    place = {**database.backend(), "host": f"{database.folder}/socket", "port": None}
    target = CorednsTables(section_of(place), PASSWORD, source.cluster, world=WORLD)
    feeder = feed(source, target, Clock())
    feeder.turn()
    check_rows(database, source, feeder)
    assert target.is_there()
    database.stop()
    try:
        assert not target.is_there()
    finally:
        database.start()


def test_rows_that_somebody_else_has_changed_are_repaired_and_reported(
    source: StoreSource, database: MariaDb, caplog: pytest.LogCaptureFixture
) -> None:
    clock = Clock()
    feeder = feed(source, tables_of(database, source), clock)
    feeder.turn()
    with database.connection() as cursor:
        cursor.execute("SELECT id FROM zones WHERE zone_name = 'z4.example.'")
        (number,) = cursor.fetchone()
        cursor.executemany(
            "INSERT INTO records (zone_id, hostname, type, data, online) "
            "VALUES (%s, %s, %s, %s, 1)",
            [(number, "www", "A", f"192.0.2.{n}") for n in range(3)],
        )
        cursor.execute("DELETE FROM zones WHERE zone_name = 'z5.example.'")
        cursor.execute("UPDATE records SET online = 0 WHERE hostname = 'mail' LIMIT 1")
        cursor.execute("INSERT INTO zones (zone_name) VALUES ('theirs.example.')")
    feeder.turn()
    assert feeder.state.repaired == 0, "it is not time to look yet"
    clock.now_s += CHECK_S
    with caplog.at_level(logging.WARNING):
        feeder.turn()
    assert feeder.state.repaired == 3 and "z4.example." in caplog.text
    assert database.ask("SELECT 1 FROM zones WHERE zone_name = 'theirs.example.'"), "left alone"
    feeder = feed(source, tables_of(database, source), clock, removes_others=True)
    feeder.turn()
    check_rows(database, source, feeder)


def test_a_zone_that_the_database_refuses_does_not_stop_the_others(
    node: Cluster, source: StoreSource, database: MariaDb
) -> None:
    feeder = feed(source, tables_of(database, source), Clock())
    feeder.turn()
    database.ask("ALTER TABLE records MODIFY data VARCHAR(120) NOT NULL")
    do(node, f"ADD: long.z6.example. 60 TXT {'x' * 150}")
    do(node, "ADD: short.z7.example. 60 TXT x")
    feeder.turn()
    assert (feeder.state.refused, feeder.state.pending) == (1, 1)
    assert feeder.state.last_error.startswith("z6.example. Data too long")
    assert database.answer("z7.example.", "short", "TXT") == ['"x"']
    database.ask("ALTER TABLE records MODIFY data TEXT NOT NULL")
    do(node, "ADD: new.z6.example. 60 A 192.0.2.1")
    feeder.turn()
    check_rows(database, source, feeder)


def test_an_old_leader_and_another_cluster_overwrite_nothing(
    source: StoreSource, database: MariaDb
) -> None:
    feeder = feed(source, tables_of(database, source), Clock())
    feeder.turn()
    old = tables_of(database, source)
    held = old.open()
    with pytest.raises(NewerContentsError):
        old.write([], ["z1.example."], source.revision - 1)
    old.close()
    with pytest.raises(TargetError, match=source.cluster):
        CorednsTables(section_of(database.backend()), PASSWORD, "another", world=WORLD).open()
    assert tables_of(database, source).open() == held


@pytest.mark.parametrize("greeting", [b"", b"\0" * 99, b"\5\0\0\0\nab\xff\0", b"HTTP/1.1 400 Bad"])
def test_a_server_that_is_no_database_is_reported_like_one_that_is_away(greeting: bytes) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:

        def greet() -> None:
            for _ in range(2):  # It is asked once more whether it is there.
                connection, _ = server.accept()
                with connection:
                    connection.sendall(greeting)

        thread = threading.Thread(target=greet, daemon=True)
        thread.start()
        backend = {"name": "db", "type": "coredns_mysql", "port": server.getsockname()[1]}
        with pytest.raises(TargetError):
            CorednsTables(section_of(backend), PASSWORD, "cluster", world=WORLD).open()
        thread.join()


def check_files(server: NameServerProcess, source: StoreSource, feeder: Feeder) -> None:
    """Assert that the server has the files and serves the serials of the node's zones."""
    assert feeder.state.pending == 0 and not feeder.state.last_error, feeder.state
    files = {path.name: path.read_bytes() for path in server.included.parent.glob("zones/*")}
    copies = source.read(sorted(feeder.ledger.wanted))
    assert files == {f"{copy.name}zone": compose_zone_file(copy) for copy in copies}
    assert {copy.name: server.serial(copy.name) for copy in copies} == {
        copy.name: copy.serial for copy in copies
    }


def test_a_name_server_follows_and_its_files_are_repaired(
    node: Cluster, source: StoreSource, name_server: NameServerProcess
) -> None:
    server, clock, name = name_server, Clock(), name_server.kind
    place = section_of(server.backend()), server.included.parent, server.control
    feeder = feed(source, ZoneFileServer(*place, source.cluster, world=WORLD), clock)
    feeder.turn()
    check_files(server, source, feeder)
    for data in RARE:
        do(node, f"ADD: {name}-rare.z12.example. 60 {data}")
    # The node adds the address that the ALIAS leads to.
    eventually(lambda: node.values(0, f"{name}-rare.z12.example.", "A"), 30, "the address")
    feeder.turn()
    check_files(server, source, feeder)
    for address in ("192.0.2.1", "192.0.2.2"):  # It must not be taken for an option.
        do(node, f"ADD: www.-{name}.example. 60 A {address}")
        feeder.turn()
    check_files(server, source, feeder)
    do(node, f"ADD: {name}.z8.example. 60 A 192.0.2.9")
    do(node, f"ADD: www.{name}-new.example. 60 A 192.0.2.9")
    do(node, f"DROP {name}-new.example.")
    do(node, f"ADD: www.{name}.example. 60 A 192.0.2.9")
    feeder.turn()
    check_files(server, source, feeder)
    server.stop()
    do(node, f"DROP {name}.example.")
    do(node, f"ADD: {name}2.z8.example. 60 A 192.0.2.9")
    for wait_s in WAITS_S:
        feeder.turn()
        assert feeder.state.pending == 2 and feeder.state.last_error
        clock.now_s += wait_s
    server.start()
    feeder.turn()
    check_files(server, source, feeder)
    assert server.serial(f"{name}.example.") is None
    zones = server.included.parent / "zones"
    (zones / "z9.example.zone").write_text("; mine")
    (zones / "z10.example.zone").unlink()
    server.included.write_text("")
    clock.now_s += CHECK_S
    feeder.turn()
    assert feeder.state.repaired == 2
    check_files(server, source, feeder)
    if name == "bind":
        do(node, "ADD: z13.example. NS nowhere.z13.example.")
        feeder.turn()
        assert "nowhere.z13.example. has no address" in feeder.state.last_error
        do(node, "ADD: nowhere.z13.example. A 192.0.2.9")
        feeder.turn()
        check_files(server, source, feeder)
    do(node, "ADD: www.taken.example. 60 A 192.0.2.9")
    do(node, f"ADD: {name}3.z8.example. 60 A 192.0.2.9")
    feeder.turn()
    assert (feeder.state.refused, feeder.state.pending) == (1, 1), "the others go on"
    assert server.serial("taken.example.") == 9
    do(node, "DROP taken.example.")
    feeder.turn()
    check_files(server, source, feeder)
    with pytest.raises(TargetError, match=source.cluster):
        ZoneFileServer(*place, "another", world=WORLD).open()


pytestmark = pytest.mark.needs(
    "mariadb-install-db", "mariadbd", "named", "rndc", "nsd", "nsd-control"
)
