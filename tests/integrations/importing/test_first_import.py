"""What a first import meets: stock zones, networks in `listen-on`, and files of other kinds."""

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.integrations.importing.bind.named_conf import read_named_conf
from dns_node.integrations.importing.source import open_configuration
from dns_node.integrations.importing.stock_zones import without_stock_zones
from dns_node.wire.names import name_text

EMPTY = "$TTL 60\n@ SOA localhost. root.localhost. 1 1 1 1 1\n@ NS localhost.\n"


def test_stock_zones_are_left_out_unless_they_are_in_use(tmp_path):
    (tmp_path / "empty").write_text(EMPTY)
    (tmp_path / "local").write_text(f"{EMPTY}@ A 127.0.0.1\n")
    (tmp_path / "used").write_text(f"{EMPTY}1.0.0 PTR nas.lan.\n")
    stock = {"localhost.": "local", "255.in-addr.arpa.": "empty", "0.in-addr.arpa.": "db.0"}
    own = {"10.in-addr.arpa.": "used", "a.test.": "empty"}
    own["168.192.in-addr.arpa."] = "empty; allow-update { 192.168.0.1; }"
    zones = (f'zone "{name}" {{ type master; file {x}; }};' for name, x in (stock | own).items())
    (tmp_path / "named.conf").write_text("\n".join(zones))
    source = open_configuration(str(tmp_path / "named.conf"), "", None)
    for present in ((), ("localhost.",)):
        found = without_stock_zones(source, present).configuration
        assert {name_text(zone.apex) for zone in found.zones} == {*own, *present}
        assert "zone localhost" not in str(found.left)


@pytest.mark.parametrize(
    ("listed", "interfaces", "hosts"),
    [
        ("10.0.4/23", ["10.0.5.9/23", "192.0.2.1/24"], "10.0.5.9 127.0.0.1"),
        ("localnets", ["10.0.5.9/23"], "10.0.5.9 127.0.0.1"),
        ("!10.0.5.8; 10/8", ["10.0.5.8/23", "10.0.7.1/24"], "10.0.7.1 127.0.0.1"),
        ("10.0.4/23", None, "0.0.0.0"),
    ],
)
def test_a_network_in_listen_on_stands_for_the_addresses_in_it(listed, interfaces, hosts):
    text = f"options {{ listen-on {{ {listed}; }}; listen-on {{ 127.0.0.1; }}; }};"
    found = read_named_conf("named.conf", lambda path: [(path, text)], None, interfaces)
    assert found.settings["query_loc"] == [f"{host}:53" for host in (*hosts.split(), "[::]")]


@pytest.mark.parametrize(
    ("text", "command"),
    [
        (EMPTY, "LOAD"),
        (";; Domain: a.test.\na.test.\t1\tIN\tA\t192.0.2.1\n", "LOAD"),
        ('{"ResourceRecordSets": []}', "LOAD"),
        ("---\nkind: dns#resourceRecordSet\nname: a.test.\nrrdatas:\n- 192.0.2.1\n", "LOAD"),
        ("launch=gsqlite3\napi=yes\n", "import http"),
        (".:53 {\n  whoami\n}\n", "import @"),
        ("a.test b.test {\n  file db\n}\n", "CoreDNS"),
        ("(common) {\n  errors\n}\n. {\n  import common\n}\n", "CoreDNS"),
        ("import parts/*\ntls://a.test {\n  forward . ::1 # a; b\n}\n", "CoreDNS"),
        ("! Title\n||ads.test^\n", "LIST add"),
        ("upstreams:\n  init:\n    strategy: fast\n\n  groups:\n    default: [::1]\n", "blocky"),
        ("upstream:\r\n  # old\r\n  default:\r\n  - ::1\r\nfiltering:\r\n", "blocky"),
        ("---\nblocking:\n  denylists:\n    ads: [https://a.test/*]\nlog:\n", "blocky"),
    ],
)
def test_import_names_the_command_for_another_kind_of_file(tmp_path, text, command):
    (tmp_path / "file").write_text(text)
    with pytest.raises(InputError, match=command):
        open_configuration(str(tmp_path / "file"), "", None)


@pytest.mark.parametrize(
    ("text", "is_foreign"),
    [
        ('// Zones\nzone "a.test" IN {\n type master;\n};\n', True),
        ("# NSD\nzone:\n  name: a.test\n  zonefile: a\n", True),
        ("127.0.0.1 localhost\n10.0.0.1 nas nas.lan\n", True),
        ("address=/a.test/10.0.0.1\n", True),
        (f'key TXTT "x"\n{EMPTY}', False),
    ],
)
def test_load_refers_to_import_for_a_configuration(text, is_foreign):
    with pytest.raises(InputError) as caught:
        read_zone_file("a.test.zone", text=text)
    assert ("dns-node import" in str(caught.value)) == is_foreign
