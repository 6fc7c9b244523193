"""Random requests from the OpenAPI document: no faults, and no replies that it does not name."""

import importlib.util
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.ports import free_ports

CHECKS = (
    "not_a_server_error,status_code_conformance,content_type_conformance,"
    "response_schema_conformance"
)


ZONES = "^/v1/(?!zones/.*/check(/|$))(zones|rrsets|records|deleted-zones|changes|history)"
SLOW = "^/v1/(events|queries|debug|resolver/explain)"
"""What takes its time by design."""
OUTGOING = "^/v1/(imports|zones/.*/check(/|$)|setup/ads|blocking/services)"
"""These would contact other hosts: a random address, the root servers, or default sources."""


@pytest.mark.slow
@pytest.mark.parametrize(
    "paths", [("--include", ZONES), ("--exclude", f"{ZONES}|{SLOW}|{OUTGOING}")]
)
def test_the_document_keeps_its_word(cluster_of: ClusterOf, paths: tuple[str, str]) -> None:
    if importlib.util.find_spec("schemathesis") is None:
        assert "CI" not in os.environ
        pytest.skip("pip install schemathesis")
    (port,) = free_ports(1)
    cluster = cluster_of(nodes=1, node_settings={0: {"http_loc": f"127.0.0.1:{port}"}})
    cluster.start_all(zones=False)
    # It must not change its own account.
    verbs = "read, update, apex, create, drop, keys, resolver, settings, members"
    token = cluster.done(0, "ACCOUNT", "tester", f"allow {verbs}").lines[0]
    done = subprocess.run(
        [
            Path(sys.executable).with_name("schemathesis"), "run",
            f"http://127.0.0.1:{port}/v1/openapi.json", "-H", f"Authorization: Bearer {token}",
            "--max-examples", "5", "--phases", "coverage,fuzzing", "-c", CHECKS,
            f"{paths[0]}-path-regex", paths[1], "--generation-deterministic",
        ],
        cwd=cluster.folder, capture_output=True, text=True, timeout=600,
    )  # fmt: skip
    assert done.returncode == 0, done.stdout[-8000:] + done.stderr[-2000:]
