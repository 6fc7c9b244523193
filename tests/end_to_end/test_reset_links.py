"""A reset link in a cluster."""

import json
from pathlib import Path

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.http_client import fetch
from tests.end_to_end.ports import free_ports
from tests.simulator.running import world

pytestmark = [pytest.mark.simulated, pytest.mark.long]


def test_a_reset_link_survives_a_restart_and_works_on_only_one_other_node(tmp_path: Path) -> None:
    ports = free_ports(3)
    listeners = {n: {"http_loc": f"127.0.0.1:{port}"} for n, port in enumerate(ports)}
    cluster = Cluster(tmp_path, nodes=3, node_settings=listeners)

    def post(n: int, path: str, **body: str) -> int:
        text = json.dumps({"password": "the new password", **body})
        return fetch(ports[n], path, "POST", text)[0]

    try:
        cluster.start_all(zones=False)
        cluster.done(0, "ACCOUNT", "add", "Jörg Müller", "parent")
        url = cluster.done(0, "LOGIN", "Jörg Müller", "reset", "totp", "for", "2d").lines[0]
        link = url.partition("/#/reset/")[2]
        for n in range(3):
            cluster.restart_hard(n)
        cluster.wait_equal()
        with world().new_pool("clients", 3) as pool:
            statuses = pool.map(lambda n: post(n, "/v1/session/link", link=link), (1, 2))
        assert sorted(statuses) == [200, 401]
        assert post(0, "/v1/session", name="jörg müller") == 200
    finally:
        cluster.stop()
