"""The files that an imported zone file may include."""

from pathlib import Path

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.source import open_configuration
from dns_node.wire.names import name_text


def read_names(root: Path, configuration_dir: str, zone_dir: str, included: str) -> set[str]:
    main = f"{configuration_dir}/named.conf"
    zone = f'zone a.test {{ type primary; file "/{zone_dir}/db"; }};'
    files = {
        main: f'options {{ directory "/var/cache/bind"; }}; {zone}',
        f"{zone_dir}/db": f"$TTL 60\n@ SOA ns. me. 1 2 3 4 5\n@ NS ns.\n$INCLUDE /{included}\n",
        included: "www A 192.0.2.1\n",
    }
    for path, text in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text)
    source = open_configuration(str(root / main), str(root), None)
    return set(map(name_text, source.read(source.configuration.zones[0]).nodes))


@pytest.mark.parametrize("places", [
    "etc/bind var/cache/bind etc/bind/common", "etc/bind var/lib/bind etc/bind/common",
    "etc/bind etc/bind/zones var/cache/bind/common", "etc/bind home/customer home/customer/common",
])  # fmt: skip
def test_a_zone_includes_files_of_its_owner(tmp_path: Path, places: str) -> None:
    assert "www.a.test." in read_names(tmp_path, *places.split())


@pytest.mark.parametrize("places", [
    "etc var/cache/bind etc/other", "etc/bind home/customer etc/bind/common",
    "etc/bind var/cache/bind etc/bind/../other",
])  # fmt: skip
def test_other_files_are_refused_with_a_remedy(tmp_path: Path, places: str) -> None:
    with pytest.raises(InputError, match="--transfer"):
        read_names(tmp_path, *places.split())
