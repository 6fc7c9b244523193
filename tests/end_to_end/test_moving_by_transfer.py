"""`dns-node import --transfer` takes each view's records from the running BIND."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.end_to_end.dns_client import values
from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.test_moving_in import SECRET
from tests.end_to_end.test_moving_views import HEAD, NAMED_CONF, ask
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.needs("named")]

OPTIONS = NAMED_CONF.partition("view ")[0].replace("{ none; };\n};", "{ any; };\n};")
OPTIONS += f'key import-lab {{ algorithm hmac-sha256; secret "{SECRET}"; }};\n'
VIEWS = """
view office { match-clients { !key import-lab; 127.1.0.0/16; };
  zone "a.example" { type primary; file "office"; }; };
view lab { match-clients { key import-lab; 10.9.0.0/16; };
  zone "a.example" { type primary; file "lab"; }; };
view public { match-clients { any; };
  zone "a.example" { type primary; file "public"; }; };
"""
ADDRESSES = {"office": "10.1.0.1", "lab": "10.9.0.1", "public": "192.0.2.1"}


@contextlib.contextmanager
def running_bind(folder: Path, views: str) -> Iterator[OldServer]:
    """Run a BIND in which www has another address in each view."""
    folder.mkdir()
    (folder / "b").write_text(HEAD)
    for name, address in ADDRESSES.items():
        (folder / name).write_text(f"{HEAD}www A {address}\n")
    old = OldServer(folder, "named.conf", OPTIONS + views, awaited="a.example")
    old.start()
    try:
        yield old
    finally:
        old.stop()


def transfer(newcomer, old: OldServer, *words: str):
    """Import by transfer, and return the finished process."""
    newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")
    return newcomer.bring(str(old.file), "--transfer", f"127.0.0.1:{old.port}", *words)


def test_each_view_gets_its_records_without_any_usable_file(newcomer, tmp_path):
    views = VIEWS.replace('"public";', '"public"; dnssec-policy default; inline-signing yes;')
    views = views.replace("{ any; };", '{ any; }; zone "b.example" { type primary; file "b"; };')
    with running_bind(tmp_path / "bind", views) as old:
        signatures = old.port, "127.2.0.1", "www.a.example", "RRSIG"
        eventually(lambda: values(ask(*signatures), "RRSIG"), 30, "BIND to sign the zone")
        (old.folder / "public").write_text(f"{HEAD}www A 192.0.2.99\n")
        (old.folder / "office.jnl").write_text("damaged")
        old.file.write_text(old.file.read_text().replace('file "lab"', 'database "sql zones"'))
        done = transfer(newcomer, old, "--verify", f"127.0.0.1:{old.port}")
    assert done.returncode == 0, done.stdout + done.stderr
    for source, view in ("127.1.0.1", "office"), ("127.2.0.1", "public"):
        reply = ask(newcomer.cluster.ports[0], source, "www.a.example")
        assert values(reply, "A") == [ADDRESSES[view]]
    assert ADDRESSES["lab"] in newcomer.cluster.done(0, "SHOW www.a.example view=lab").out
    (key,) = old.folder.glob("*.private")
    tag = int(key.stem.rpartition("+")[2])
    assert f" DS {tag} 13 2 " in newcomer.cluster.done(0, "DNSSEC a.example").out


def test_nothing_is_imported_unless_it_is_certain_which_view_answers(newcomer, tmp_path):
    office = "!key import-lab; 127.1.0.0/16; };"
    for number, (before, after, status, advice) in enumerate((
        ("{ key import-lab; ", "{ ", 78, "!key import-lab;"),
        (office, "any; }; match-destinations { 127.0.0.1; };", 78, "!key import-public;"),
        ('file "lab";', 'file "lab"; allow-transfer { none; };', 1, "key import-lab;"),
    )):  # fmt: skip
        with running_bind(tmp_path / f"bind-{number}", VIEWS.replace(before, after)) as old:
            done = transfer(newcomer, old)
        assert done.returncode == status and advice in done.stdout + done.stderr, done
        assert "a.example" not in newcomer.cluster.done(0, "ZONES").out


def test_an_inner_view_that_answers_for_the_public_one_is_not_published(newcomer, tmp_path):
    with running_bind(tmp_path / "bind", VIEWS.replace("127.1.0.0/16", "127.0.0.0/8")) as old:
        old.file.write_text(old.file.read_text().replace("127.0.0.0/8", "127.1.0.0/16"))
        done = transfer(newcomer, old, "--force")
    assert done.returncode == 1, done.stdout + done.stderr
    assert "a.example" not in newcomer.cluster.done(0, "ZONES").out
