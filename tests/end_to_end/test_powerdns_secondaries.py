"""A node that is set up through the PowerDNS API transfers a zone from a real PowerDNS."""

from functools import partial

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.differential.sequences import APEX, ZONE
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns, ask
from tests.interfaces.programs import rrset

pytestmark = [pytest.mark.needs("pdns_server"), pytest.mark.long]


@pytest.fixture
def servers(tmp_path):
    """Functions that ask the node and the primary, and the primary's address."""
    (port,) = free_ports(1)
    cluster = Cluster(tmp_path, 1, node_settings={0: {"http_loc": f"127.0.0.1:{port}"}})
    primary = PowerDns(tmp_path / "pdns", "--allow-axfr-ips=")
    try:
        cluster.start_all(zones=False)
        cluster.done(0, "SETTINGS transfers.notify_ns false")
        token = cluster.done(0, "ACCOUNT", "panel", "allow all").lines[0]
        address = f"127.0.0.1:{primary.dns_port}"
        yield partial(ask, port, token), partial(ask, primary.port, KEY), address
    finally:
        primary.stop()
        cluster.stop()


def test_a_zone_is_transferred_with_a_key_and_changes_its_kind(servers):
    here, there, address = servers

    def texts():
        rrsets = here("GET", f"{ZONE}?rrset_type=TXT")[2]["rrsets"]
        return [each["records"][0]["content"] for each in rrsets]

    key = {"name": "k", "algorithm": "hmac-sha256", "key": "a" * 44}
    text = '@ 60 SOA ns hostmaster 5 3600 600 86400 60\n@ 60 NS ns\n@ 60 TXT "there"\n'
    made = {"name": APEX, "kind": "Native", "zone": text, "master_tsig_key_ids": ["k."]}
    for server in (here, there):
        assert server("POST", "/api/v1/servers/localhost/tsigkeys", key)[0] == 201
        assert server("POST", ZONES, made)[2]["master_tsig_key_ids"] == ["k."]
    assert texts() == ['"there"']
    assert here("PUT", ZONE, {"master_tsig_key_ids": []})[0] == 204
    assert here("GET", ZONE)[2]["master_tsig_key_ids"] == []
    assert here("DELETE", ZONE)[0] == 204

    slave = {"name": APEX, "kind": "Slave", "masters": [address]}
    assert here("POST", ZONES, slave)[0] == 201
    assert here("PUT", f"{ZONE}/axfr-retrieve")[0] == 422
    for _ in range(2):
        assert here("PUT", ZONE, slave | {"slave_tsig_key_ids": ["k."]})[0] == 204
        status, _, reply = here("PUT", f"{ZONE}/axfr-retrieve")
        assert (status, texts()) == (200, ['"there"']), reply
        assert here("PUT", ZONE, here("GET", ZONE)[2] | {"kind": "Native"})[0] == 204
        here("PATCH", ZONE, {"rrsets": [rrset(APEX, "TXT", '"here"')]})
        assert texts() == ['"here"']
