"""`dns-node import --verify` compares what each kind of client gets from BIND and from the node."""

import pytest

from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.test_moving_in import newcomer  # noqa: F401
from tests.end_to_end.test_moving_views import INTERNAL, NAMED_CONF, PUBLIC

pytestmark = [pytest.mark.long, pytest.mark.needs("named")]


def test_a_correct_import_passes_and_each_planted_difference_is_found(newcomer, tmp_path):  # noqa: F811
    folder = tmp_path / "bind"
    folder.mkdir()
    (folder / "public").write_text(PUBLIC + "only-there A 192.0.2.9\n")
    (folder / "internal").write_text(INTERNAL)
    (folder / "internal.conf").write_text(
        'zone "a.example" { type primary; file "internal"; allow-transfer { key inside-key; }; };'
        'zone "private.example" { type primary; file "internal"; };'
    )
    (folder / "external.conf").write_text(
        'zone "a.example" { type primary; file "public"; allow-transfer { 127.3.0.1; }; };'
    )
    old = OldServer(folder, "named.conf", NAMED_CONF, awaited="a.example")
    old.start()
    try:
        newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")
        newcomer.moves_in(str(old.file), zones=2, old=old)
        (folder / "public").write_text(PUBLIC)  # BIND still serves the name.
        for line in (
            "REMOVE: only-there.a.example A",
            "ADD: only-inside.a.example A 10.0.0.7 view=internal",
            'SETTINGS transfers.rules ["allow transfer on a.example from 127.0.0.1"]',
        ):
            newcomer.cluster.done(0, line)
        done = newcomer.bring(str(old.file), "--dry-run", "--verify", f"127.0.0.1:{old.port}")
    finally:
        old.stop()
    lines = [line for line in done.stdout.splitlines() if line.startswith("Different:")]
    assert done.returncode == 1
    for subject, client in (
        ("only-there.a.example. A", "127.0.0.1"),
        ("only-inside.a.example. A", "127.1.0.0"),
        ("only-inside.a.example. A", "inside-key"),
        ("a.example. AXFR", "127.0.0.1"),
        ("a.example. AXFR", "127.3.0.1"),
    ):
        assert any(subject in line and client in line for line in lines), done.stdout
    assert not any("private.example" in line for line in lines)


def test_a_changed_exception_is_found_and_a_repeated_import_applies_it(newcomer, tmp_path):  # noqa: F811
    folder = tmp_path / "bind"
    folder.mkdir()
    (folder / "public").write_text(PUBLIC)
    newcomer.cluster.done(0, "SETTINGS transfers.notify_ns false")
    for exceptions in "!127.3.0.13;", "!127.3.0.13; !127.3.0.14;", "!127.3.0.14;":
        text = NAMED_CONF.partition("view ")[0] + (
            'zone "a.example" { type primary; file "public"; '
            f"allow-transfer {{ {exceptions} 127.3.0.0/24; key inside-key; }}; }};"
        )
        old = OldServer(folder, "named.conf", text, awaited="a.example")
        words = str(old.file), "--verify", f"127.0.0.1:{old.port}"
        old.start()
        try:
            before, after = newcomer.bring(*words, "--dry-run"), newcomer.bring(*words)
        finally:
            old.stop()
        assert (before.returncode, after.returncode) == (1, 0), before.stdout + after.stdout
