"""Zones are imported as Knot DNS serves them, also if their files are out of date."""

import shutil

import dns.query
import dns.rcode
import dns.update
import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.model.differences import is_harmful
from dns_node.integrations.importing.other_server import open_server
from dns_node.integrations.importing.source import open_configuration
from dns_node.transfers.client import Primary
from dns_node.wire.names import parse_name
from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.test_moving_in import KNOT_CONF
from tests.worlds import WORLD

pytestmark = [pytest.mark.long, pytest.mark.needs("knotd")]

OPTIONS = {
    "changes": ["zonefile-sync: -1"],
    "merged": ["zonefile-sync: -1", "journal-max-depth: 2"],
    "whole": ["zonefile-sync: -1", "journal-content: all", "zonefile-load: difference-no-serial"],
    "signed": ["zonefile-sync: -1", "dnssec-signing: on"],
    "flushed": [],
}
ZONE = "$TTL 60\n@ SOA ns.invalid. a.invalid. 7 60 60 600 60\n@ NS ns.invalid.\nold A 192.0.2.1\n"
SEVERAL_CHUNKS = "".join(f"text{n // 50} TXT {n:0200}\n" for n in range(500))


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    text = KNOT_CONF.partition("include:")[0]
    text += "acl:\n  - id: all\n    address: 127.0.0.1\n    action: [update, transfer]\nzone:\n"
    for name, lines in OPTIONS.items():
        text += f"  - domain: {name}\n" + "".join(f"    {each}\n" for each in (*lines, "acl: all"))
    server = OldServer(tmp_path_factory.mktemp("knot"), "knot.conf", text, awaited="signed")
    for name in OPTIONS:
        (server.folder / f"{name}.zone").write_text(ZONE + SEVERAL_CHUNKS)
    server.start()
    try:
        for name in OPTIONS:
            for n in range(5):
                update = dns.update.UpdateMessage(name)
                update.delete("old")
                update.add("new", 100 + n, "MX", f"{n} mail")
                reply = dns.query.tcp(update, "127.0.0.1", 20, server.port)
                assert reply.rcode() == dns.rcode.NOERROR
        (server.folder / "whole.zone").unlink()
        yield server
    finally:
        server.stop()


def read(source, name):
    (zone,) = (each for each in source.configuration.zones if each.apex == parse_name(name))
    return source.read(zone)


def test_zones_equal_their_transfers(old):
    files = open_configuration(str(old.file), "", None)
    server = open_server(Primary("127.0.0.1", old.port), None, (), OPTIONS, world=WORLD)
    for name in OPTIONS:
        assert dict(read(files, name).nodes) == dict(read(server, name).nodes), name


@pytest.fixture
def copy(old, tmp_path):
    folder = tmp_path / old.folder.relative_to("/")
    shutil.copytree(old.folder, folder, ignore=shutil.ignore_patterns("*.sock"))
    return folder


@pytest.mark.parametrize(("file", "damage"), [
    ("journal/data.mdb", lambda octets: octets[:8192]),
    ("changes.zone", lambda octets: octets.replace(b" 7 ", b" 6 ")),
])  # fmt: skip
def test_a_zone_whose_journal_does_not_apply_is_refused(copy, tmp_path, file, damage):
    (copy / file).write_bytes(damage((copy / file).read_bytes()))
    source = open_configuration(str(copy / "knot.conf"), str(tmp_path), None)
    with pytest.raises(InputError, match=r"data\.mdb"):
        read(source, "changes")


def test_a_missing_journal_is_reported_if_the_file_may_be_out_of_date(copy, tmp_path):
    shutil.rmtree(copy / "journal")
    source = open_configuration(str(copy / "knot.conf"), str(tmp_path), None)
    losses = filter(is_harmful, read(source, "changes").warnings)
    assert any("data.mdb" in each for each in map(str, losses))
    assert not any("data.mdb" in each for each in map(str, read(source, "flushed").warnings))
