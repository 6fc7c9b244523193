"""What the import takes from a real PowerDNS besides records and rights."""

import pytest

from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns, ask
from tests.end_to_end.test_moving_in import PDNS_CONF

pytestmark = [pytest.mark.long, pytest.mark.needs("pdns_server")]


def test_comments_disabled_records_and_the_served_serial_move_in(newcomer, tmp_path):
    rrset = {
        "name": "www.a.example.",
        "type": "A",
        "ttl": 60,
        "records": [{"content": f"192.0.2.{n}", "disabled": n == 2} for n in (1, 2)],
        "comments": [{"content": 'Café "(\n$INCLUDE x', "account": ""}],
    }
    zone = {"name": "a.example.", "kind": "Native", "nameservers": ["ns.invalid."]}
    spare = {"name": "old.a.example.", "type": "MX", "ttl": 90}
    spare["records"] = [{"content": "5 mx.example.", "disabled": True}]
    zone |= {"soa_edit": "INCREMENT-WEEKS", "rrsets": [rrset, spare]}
    (tmp_path / "key").write_text(KEY)
    old = PowerDns(tmp_path)
    try:
        ask(old.port, KEY, "POST", ZONES, zone)
        there = ask(old.port, KEY, "GET", f"{ZONES}/a.example.")[2]
        source = f"http://127.0.0.1:{old.port}", "--key", str(tmp_path / "key")
        done = newcomer.bring(*source)
        history = newcomer.cluster.done(0, "HISTORY").out
        again = newcomer.bring(*source)
    finally:
        old.stop()
    assert done.returncode == 0, done.stdout + done.stderr
    here = newcomer.cluster.done(0, "EXPORT a.example").out
    assert there["edited_serial"] > there["serial"] and str(there["edited_serial"]) in here
    assert 'A: Café "(' in here and "A: $INCLUDE x" in here
    disabled = [line.partition(": ")[2].split() for line in here.splitlines() if "disabled" in line]
    assert sorted(disabled) == [
        ["old.a.example.", "90", "IN", "MX", "5", "mx.example."],
        ["www.a.example.", "60", "IN", "A", "192.0.2.2"],
    ]
    assert here.count("192.0.2.2") == 1 and "192.0.2.2" not in done.stdout + again.stdout
    assert newcomer.cluster.done(0, "HISTORY").out == history


@pytest.mark.needs("pdns-bind")
def test_zones_of_the_bind_backend_move_in(newcomer, tmp_path):
    (api,) = free_ports(1)
    lines = [line for line in PDNS_CONF.splitlines() if "gsqlite3" not in line]
    lines += ["launch=bind", "bind-config=FOLDER/zones.conf"]
    text = "\n".join(lines).replace("API", str(api))
    old = OldServer(tmp_path, "pdns.conf", text, awaited="a.example")
    (tmp_path / "zones.conf").write_text(f'zone "a.example" {{ file "{tmp_path}/zone"; }};')
    (tmp_path / "zone").write_text("@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n")
    (tmp_path / "key").write_text("of-the-tests")
    old.start()
    try:
        done = newcomer.bring(f"http://127.0.0.1:{api}", "--key", str(tmp_path / "key"))
    finally:
        old.stop()
    assert done.returncode == 0 and "unknown" not in done.stdout, done.stdout + done.stderr
    assert "a.example" in newcomer.cluster.done(0, "ZONES").out
