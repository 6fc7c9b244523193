"""A release: its packages name what exists."""

import json
import re
from pathlib import Path

import pytest

from dns_node.config.load import load
from scripts.lib.release_contents import bill_of_materials, debian_packages, python_packages

ROOT = Path(__file__).resolve().parents[2]
DEPLOY = ROOT / "deploy"


@pytest.mark.parametrize("kind", ["debian", "docker"])
def test_the_configuration_in_a_package_is_good(kind):
    settings = load(str(DEPLOY / kind / "dns-config.json"))
    assert {address.port for address in settings.nodes["0"].query_loc} == {53}


def test_the_units_start_the_program_of_the_debian_package():
    python = (DEPLOY / "debian" / "dns-node").read_text().partition("\n")[0].removeprefix("#!")
    for unit in DEPLOY.glob("*.service"):
        (program,) = re.findall(r"^ExecStart=(\S+)", unit.read_text(), re.MULTILINE)
        assert Path(program) == Path(python).with_name("dns-node")


def test_the_bill_of_materials_lists_what_is_in_the_image(tmp_path):
    status = tmp_path / "var/lib/dpkg/status"
    status.parent.mkdir(parents=True)
    status.write_text(
        "Package: libc6\nStatus: install ok installed\nVersion: 2.41-12\nDescription: C\n more: x\n"
        "\nPackage: gone\nStatus: deinstall ok config-files\nVersion: 1\n"
    )
    info = tmp_path / "opt/dns-node/python/lib/python3.15/site-packages/ruamel_yaml-0.18.dist-info"
    info.mkdir(parents=True)
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: ruamel.yaml\nVersion: 0.18\n")
    found = {*debian_packages(tmp_path), *python_packages(tmp_path)}
    assert found == {("deb/debian", "libc6", "2.41-12"), ("pypi", "ruamel.yaml", "0.18")}
    document = json.loads(json.dumps(bill_of_materials("1.2.3", found)))
    assert [each["purl"] for each in document["components"]] == [
        "pkg:deb/debian/libc6@2.41-12", "pkg:pypi/ruamel.yaml@0.18"]  # fmt: skip
