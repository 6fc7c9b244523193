"""HTTPS: who needs it, and certificates that come and go."""

from pathlib import Path

import pytest

from dns_node.config.http_section import Http
from dns_node.interfaces.http.listener import needs_https
from dns_node.transports.server_certificate import FILE_NAME, ServerCertificate
from tests.worlds import WORLD

OWN = Http(None, None, ())


@pytest.mark.parametrize(
    ("is_secure", "client", "path", "needed"),
    [
        (False, "192.0.2.1", "/v1/zones", True),
        (False, "2001:db8::1", "/", True),
        (True, "192.0.2.1", "/v1/zones", False),
        (False, "127.0.0.1", "/v1/zones", False),
        (False, "::ffff:127.0.0.1", "/v1/zones", False),
        (False, "192.0.2.1", "/health/ready", False),
    ],
)
def test_only_clients_on_other_machines_need_it(is_secure, client, path, needed):
    assert needs_https(is_secure, client, path) == needed


def test_a_missing_certificate_is_reported_with_its_substitute(tmp_path: Path):
    section = Http(str(tmp_path / "absent.pem"), None, ())
    found = ServerCertificate(str(tmp_path), ["localhost"], lambda: section, rng=WORLD.rng)
    assert FILE_NAME in found.problem


def test_a_new_certificate_is_taken_up_and_a_bad_one_changes_nothing(tmp_path: Path):
    for name in ("a", "b"):
        (tmp_path / name).mkdir()
        ServerCertificate(
            str(tmp_path / name), ["localhost", "192.0.2.1"], lambda: OWN, rng=WORLD.rng
        )
    used = tmp_path / "used.pem"
    used.write_bytes((tmp_path / "a" / FILE_NAME).read_bytes())
    found = ServerCertificate(
        str(tmp_path / "a"), [], lambda: Http(str(used), None, ()), rng=WORLD.rng
    )
    first = found.fingerprint
    used.write_bytes((tmp_path / "b" / FILE_NAME).read_bytes() + b"\n")
    found.refresh()
    second = found.fingerprint
    assert second != first and not found.problem
    used.write_text("nothing")
    found.refresh()
    assert found.fingerprint == second and "can't be used" in found.problem
