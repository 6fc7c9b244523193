"""Journals, raw zone files and added zones, in a copy of the files of a running BIND."""

import shutil
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import dns.query
import dns.update
import lmdb
import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.source import open_configuration
from dns_node.wire.names import name_text, parse_name
from tests.end_to_end.other_servers import OldServer, run
from tests.end_to_end.ports import free_ports

pytestmark = [
    pytest.mark.long,
    pytest.mark.needs("named", "rndc", "named-checkzone"),
]

KEY = 'key control { algorithm hmac-sha256; secret "c2VjcmV0IG9mIHRoZSB0ZXN0cw=="; };'
CONFIGURATION = """
controls { inet 127.0.0.1 port %d allow { 127.0.0.1; } keys { control; }; };
options {
    directory "FOLDER"; pid-file none; session-keyfile none;
    listen-on port PORT { 127.0.0.1; }; listen-on-v6 { none; };
    recursion no; dnssec-validation no; notify no;
    allow-new-zones yes; allow-update { 127.0.0.1; }; allow-transfer { 127.0.0.1; };
};
view Everybody {
    zone raw.example { type primary; file "raw"; masterfile-format raw; journal "changes"; };
    zone text.example { type primary; file "text"; };
};
"""
ZONE = "$TTL 300\n@ SOA ns h 4294967294 3600 600 86400 300\n@ NS ns\nns A 192.0.2.1\nold TXT a\n"
ZONES = ("text.example.", "raw.example.", "added.example.")


class Copy(NamedTuple):
    root: Path
    folder: Path

    def open(self):
        return open_configuration(str(self.folder / "named.conf"), str(self.root), None)

    def zones(self):
        return {name_text(zone.apex): zone for zone in self.open().configuration.zones}

    def read(self, name):
        return self.open().read(self.zones()[name])


@pytest.fixture(scope="module")
def named(tmp_path_factory):
    folder = tmp_path_factory.mktemp("named")
    (control,) = free_ports(1)
    for name, text in ("text", ZONE), ("added", ZONE), ("key", KEY):
        (folder / name).write_text(text)
    run("named-checkzone", "-i", "none", "-Fraw", "-o", f"{folder}/raw", ZONES[1], f"{folder}/text")
    rndc = ("rndc", "-s", "127.0.0.1", "-p", str(control), "-k", f"{folder}/key")
    server = OldServer(folder, "named.conf", KEY + CONFIGURATION % control, awaited=ZONES[0])
    server.start()
    try:
        run(*rndc, "addzone", 'added.example IN Everybody { type primary; file "added"; };')
        for step in range(4):
            for zone in ZONES:
                update = dns.update.UpdateMessage(zone)
                update.replace("ns", 400 + step, "A", f"192.0.2.{step}")
                update.add("Mail", 60, "MX", f"{step} MX.example.net.")
                if step == 3:
                    update.delete("old")
                assert not dns.query.tcp(update, "127.0.0.1", 10, server.port).rcode()
            if step == 0:
                run(*rndc, "sync", "raw.example")
        yield server
    finally:
        server.stop()


@pytest.fixture
def copy(named, tmp_path):
    return Copy(tmp_path, shutil.copytree(named.folder, tmp_path / named.folder.relative_to("/")))


@pytest.mark.parametrize("zone", ZONES)
def test_the_files_give_the_records_that_bind_serves(named, copy, zone):
    served = {
        (parse_name(str(rrset.name)), rrset.rdtype, rrset.ttl, rdata.to_digestable())
        for message in dns.query.xfr("127.0.0.1", zone, port=named.port, relativize=False)
        for rrset in message.answer
        for rdata in rrset
    }
    assert served == {
        (owner, rrset.rrtype, rrset.ttl_s, rdata)
        for owner, rrset in copy.read(zone).nodes.rrsets()
        for rdata in rrset.rdatas
    }


@pytest.mark.parametrize("file", ["raw", "changes"])
def test_a_truncated_file_is_refused(copy, file):
    path = copy.folder / file
    path.write_bytes(path.read_bytes()[:-1])
    with pytest.raises(InputError):
        copy.read("raw.example.")


@pytest.mark.parametrize("file", ["raw", "changes"])
def test_a_damaged_file_is_read_or_refused(copy, file):
    path, source, zone = copy.folder / file, copy.open(), copy.zones()["raw.example."]
    octets = path.read_bytes()
    for offset in range(0, len(octets), 3):
        path.write_bytes(octets[:offset] + b"\xff" + octets[offset + 1 :])
        with suppress(InputError):
            source.read(zone)


def test_a_zone_file_older_than_its_journal_is_refused(copy):
    (copy.folder / "text").write_text(ZONE.replace("4294967294", "4294967000"))
    with pytest.raises(InputError):
        copy.read("text.example.")


def test_a_zone_file_newer_than_its_journal_gets_a_warning(copy):
    (copy.folder / "text").write_text(ZONE.replace("4294967294", "100"))
    assert any("text.jnl" in warning for warning in map(str, copy.read("text.example.").warnings))


def test_a_dynamic_zone_copied_without_its_journal_gets_a_warning(copy):
    (copy.folder / "text.jnl").unlink()
    assert any("text.jnl" in warning for warning in map(str, copy.read("text.example.").warnings))


def test_added_zones_are_read_from_a_text_file(copy):
    (database,) = copy.folder.glob("*.nzd")
    database.unlink()
    database.with_suffix(".nzf").write_text('# Added\nzone "b.example" { type master; file "b"; };')
    assert "b.example." in copy.zones()


def test_added_zones_are_read_from_all_pages_of_a_database(copy):
    (database,) = copy.folder.glob("*.nzd")
    with lmdb.open(str(database), subdir=False, lock=False) as env, env.begin(write=True) as txn:
        for n in range(300):
            txn.put(b"z%d.example" % n, b'{ type primary; %s file "z"; }' % (b" " * 20 * n))
    assert len(copy.zones()) == 300 + len(ZONES)


def test_a_damaged_database_is_reported(copy):
    (database,) = copy.folder.glob("*.nzd")
    database.write_bytes(database.read_bytes()[:8200])
    assert any(database.name in problem.what for problem in copy.open().configuration.left)
