"""The configuration for dnsmasq, the routes and the devices from a Pi-hole that served DHCP."""

import subprocess
from pathlib import Path
from typing import Any, cast

import pytest

from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.dhcp_import import DhcpImport, parse_dhcp_host
from dns_node.integrations.importing.import_run import ImportRun
from dns_node.integrations.importing.node_client import RunningNode, Setting
from dns_node.integrations.importing.resolvers.other_resolver import Device
from dns_node.integrations.importing.resolvers.reserved_devices import name_reserved
from dns_node.integrations.importing.source import open_configuration
from dns_node.wire.names import name_text
from tests.integrations.importing.resolver_files import dhcp_teleporter, zipped

pytestmark = pytest.mark.needs("dnsmasq")

MAC, OTHER_MAC = "00:00:5e:00:53:01", "00:00:5e:00:53:02"
NAS = f"{MAC},192.168.1.10,nas"


class Cluster:
    """Two nodes in the home network and one outside, with the *routes*."""

    def __init__(self, folder: Path, routes: Any = (), *, is_dry_run: bool = False):
        self.data_dir, self.routes, self.is_dry_run, self.user = (
            str(folder),
            routes,
            is_dry_run,
            None,
        )

    def setting(self, name: str) -> Setting:
        return Setting(self.routes, False)

    def serving_members(self) -> dict[str, str]:
        return {"0": "127.0.0.1", "1": "192.168.1.3", "2": "203.0.113.1"}


class Moved:
    """The result of importing *archive*. dnsmasq has checked the *lines* of its file."""

    def __init__(self, folder: Path, archive: bytes, host: str = "192.168.1.2", **cluster: Any):
        (folder / "teleporter").write_bytes(archive)
        source = open_configuration(str(folder / "teleporter"), "", None)
        assert source.resolver and source.resolver.dhcp
        self.found, self.dhcp = source.resolver, source.resolver.dhcp
        node = cast(RunningNode, Cluster(folder, **cluster))
        run = ImportRun(node, Address("192.168.1.2", 53), source, "pi-hole", dhcp_host=host)
        run.is_saving_files = True
        move = DhcpImport(run, self.found, self.dhcp)
        move.plan("0", set())
        move.finish([])
        self.files = {file.name: file.text for file in run.files}
        self.lines = self.files["dhcp.conf"].splitlines()
        self.routes = {name_text(x): route["servers"] for x, route in self.found.routes.items()}
        (folder / "dhcp.conf").write_text(self.files["dhcp.conf"])
        subprocess.run(["dnsmasq", "--test", f"--conf-file={folder}/dhcp.conf"], check=True)

    def values(self, option: str) -> list[str]:
        return [x.partition("=")[2] for x in self.lines if x.partition("=")[0] == option]


def test_pi_hole_5_and_6_give_the_same_files(tmp_path: Path) -> None:
    leases = f"1798500000 {OTHER_MAC} 192.168.1.150 phone 01:{OTHER_MAC}\n"
    variables = """DHCP_ACTIVE=true DHCP_START=192.168.1.100 DHCP_END=192.168.1.199 DHCP_IPv6=true
        DHCP_ROUTER=192.168.1.1 DHCP_LEASETIME=24 PIHOLE_DOMAIN=lan PIHOLE_INTERFACE=end0
        DHCP_rapid_commit=true"""
    old = Moved(tmp_path, zipped({
        "setupVars.conf": "\r\n".join(variables.split()), "adlist.json": "[]",
        "04-pihole-static-dhcp.conf": f"dhcp-host={NAS}\r\n", "dhcp.leases": leases + "damaged\n",
    }))  # fmt: skip
    keys: Any = {"dhcp_ipv6": True, "dhcp_rapidCommit": True, "dns_interface": "end0"}
    new = Moved(tmp_path, dhcp_teleporter(NAS, leases=leases, **keys))
    assert sorted(old.lines) == sorted(new.lines)
    assert old.files["dnsmasq.leases"] == new.files["dnsmasq.leases"] == leases
    assert new.values("dhcp-range") == [
        "192.168.1.100,192.168.1.199,24h",
        "::,constructor:end0,ra-names,ra-stateless,64",
    ]
    assert "option:dns-server,192.168.1.2,192.168.1.3" in new.values("dhcp-option")
    assert old.routes == dict.fromkeys(("lan.", "1.168.192.in-addr.arpa."), ["192.168.1.2:5335"])


def test_every_form_of_a_reservation_is_kept(tmp_path: Path) -> None:
    hosts = [
        f"{MAC},{OTHER_MAC},192.168.1.10,nas,infinite", "00:00:5e:00:53:03,192.168.1.11",
        "00:00:5e:00:53:04,tv", "printer,192.168.1.12,45m", "00:00:5e:00:53:05,ignore",
        "00:00:5e:00:53:06,set:kids,tag:known,id:*,tablet,[::56]", "00:00:5e:*:*:*,set:lab",
        "id:01:02:02:04,192.168.1.13",
    ]  # fmt: skip
    done = Moved(tmp_path, dhcp_teleporter(*hosts, "00-00-5E-00-53-07, 192.168.1.14 ,"))
    assert done.values("dhcp-host") == [*hosts, "00:00:5e:00:53:07,192.168.1.14"]
    name_reserved(done.found, done.dhcp.reserved, (), ())
    assert done.found.devices == [
        Device("nas", ["192.168.1.10"], [MAC, OTHER_MAC]),
        Device("tv", [], ["00:00:5e:00:53:04"]),
        Device("tablet", [], ["00:00:5e:00:53:06"]),
    ]


@pytest.mark.parametrize(
    "name",
    ["a\ndhcp-script=/bin/x", '"a\\ndhcp-script=/bin/x"', "a" * 990 + "dhcp-script=/bin/x",
     "Kim's iPad", "küche", "-x", 'a"b c', "a\0b"],
)  # fmt: skip
def test_no_text_of_the_source_becomes_an_option(tmp_path: Path, name: str) -> None:
    lines = [f"dhcp-option=15,{name}", f"domain={name}", "dhcp-script=/bin/x", "port=53"]
    keys: Any = {"misc_dnsmasq_lines": lines, "dns_interface": name, "dhcp_ipv6": True}
    done = Moved(tmp_path, dhcp_teleporter(f"{MAC},192.168.1.10,{name}", **keys))
    assert done.values("dhcp-host") == [f"{MAC},192.168.1.10"]
    assert (done.values("dhcp-script"), done.values("port")) == ([], ["5335"])
    assert max(map(len, done.lines)) < 1024


def test_further_lines_are_kept_but_not_the_old_dns_servers(tmp_path: Path) -> None:
    kept = [
        "dhcp-range=set:iot,10.7.0.50,10.7.1.99,255.255.254.0,1h", "domain=iot.lan,10.7.0.0/23",
        "dhcp-option=tag:free,6,9.9.9.9", 'dhcp-option=252,"\\n"', "dhcp-option=42,192.168.1.6",
        "dhcp-option=option:netmask,255.255.255.0", "dhcp-option=option:default-ttl,6",
        "dhcp-lease-max=500",
    ]  # fmt: skip
    left = [
        "dhcp-option=6,192.168.1.8", "dhcp-option-force=tag:iot,option:dns-server,10.7.0.8",
        "dhcp-lease-max=300", "server=/office.lan/192.168.1.1",
    ]  # fmt: skip
    router = ["true,192.168.1.0/24,192.168.1.1,lan"]
    done = Moved(tmp_path, dhcp_teleporter(misc_dnsmasq_lines=left + kept, dns_revServers=router))
    assert set(kept) <= set(done.lines) and set(left).isdisjoint(done.lines)
    for suffix in "lan.", "iot.lan.", "1.168.192.in-addr.arpa.", "1.7.10.in-addr.arpa.":
        assert done.routes[suffix] == ["192.168.1.2:5335"]


def test_a_public_domain_keeps_its_other_names(tmp_path: Path) -> None:
    keys: Any = {"dns_domain_name": "example.com", "dns_domain_local": False}
    done = Moved(tmp_path, dhcp_teleporter(dns_upstreams=["9.9.9.9", "192.168.1.1"], **keys))
    assert done.values("server") == ["/example.com/9.9.9.9"] and "example.com." in done.routes
    done = Moved(tmp_path, dhcp_teleporter(dns_upstreams=["192.168.1.1"], **keys))
    assert not done.values("server") and "example.com." not in done.routes


def test_a_dry_run_saves_nothing_and_an_import_overwrites_nothing(tmp_path: Path) -> None:
    def saved() -> list[str]:
        return [path.read_text() for path in sorted(tmp_path.glob("pi-hole-*"))]

    text = Moved(tmp_path, dhcp_teleporter(), is_dry_run=True).files["dhcp.conf"]
    assert saved() == []
    (tmp_path / "pi-hole-dhcp.conf").write_text("# Mine")
    for _ in range(2):
        Moved(tmp_path, dhcp_teleporter())
        assert saved() == ["# Mine", text]


def test_a_later_import_keeps_the_machine_of_dnsmasq(tmp_path: Path) -> None:
    routes = [{"suffix": "lan", "servers": ["127.0.0.1:5335", "192.168.1.7:5335"]}]
    assert Moved(tmp_path, dhcp_teleporter(), "", routes=routes).routes["lan."] == [
        "192.168.1.7:5335"
    ]


@pytest.mark.parametrize("text", ["127.0.0.1", "0.0.0.0", "pi", "192.168.1.2\nport=53", "fd00::1"])
def test_the_machine_of_dnsmasq_needs_an_address_that_all_nodes_reach(text: str) -> None:
    with pytest.raises(InputError):
        parse_dhcp_host(text)


def test_the_machine_of_dnsmasq_must_be_in_a_served_network(tmp_path: Path) -> None:
    with pytest.raises(InputError):
        Moved(tmp_path, dhcp_teleporter(), "192.168.2.2")


def test_a_reservation_completes_a_client_and_yields_to_a_device_here(tmp_path: Path) -> None:
    hosts = NAS, f"{OTHER_MAC},192.168.1.11,tv"
    done = Moved(tmp_path, dhcp_teleporter(*hosts, clients={"192.168.1.10": "Storage"}))
    name_reserved(done.found, done.dhcp.reserved, [{"name": "Mine", "macs": [OTHER_MAC]}], ())
    assert done.found.devices == [Device("Storage", ["192.168.1.10"], [MAC])]


def test_a_pi_hole_without_dhcp_has_nothing_to_move(tmp_path: Path) -> None:
    (tmp_path / "teleporter").write_bytes(dhcp_teleporter(NAS, dhcp_active=False))
    found = open_configuration(str(tmp_path / "teleporter"), "", None).resolver
    assert found and not (found.dhcp or found.routes or found.devices or found.records)
