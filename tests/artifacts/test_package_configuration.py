"""What dpkg does with the configuration file. The packages here have no program, to be quick."""

import json
import shutil

import pytest

from tests.artifacts.system import System, run
from tests.end_to_end.cluster import ROOT

pytestmark = [pytest.mark.long, pytest.mark.needs("root", "mounts", "adduser", "dpkg")]

CONFIG = "/etc/dns-node/dns-config.json"
CONTROL = "Package: dns-node\nVersion: {}\nArchitecture: all\nMaintainer: none\nDescription: none\n"
DEBIAN = ROOT / "deploy/debian"


def install(system, version, files):
    for name, text in {"/DEBIAN/control": CONTROL.format(version), **files}.items():
        system.write(f"/root/{version}{name}", text).chmod(0o755)
    system.path(f"/root/{version}/DEBIAN").chmod(0o755)
    run("dpkg-deb", "--build", system.path(f"/root/{version}"))
    system.build(f"dpkg --install /root/{version}.deb")


def install_this_release(system):
    names = "conffiles", "preinst", "postinst", "prerm", "postrm"
    places = {f"/DEBIAN/{name}": name for name in names} | {
        "/etc/dns-node/node.env": "node.env",
        "/usr/share/dns-node/dns-config.json": "dns-config.json",
    }
    install(system, "2", {place: (DEBIAN / name).read_text() for place, name in places.items()})


@pytest.fixture
def system(tmp_path):
    made = System(tmp_path / "root")
    made.install(["adduser"])
    made.path("/opt/dns-node").mkdir(parents=True)
    yield made
    shutil.rmtree(made.root)


def test_a_new_installation_has_its_page_on_loopback_until_it_is_purged(system):
    install_this_release(system)
    assert json.loads(system.path(CONFIG).read_text())["nodes"]["0"]["http_loc"] == "127.0.0.1:8080"
    system.build("dpkg --remove dns-node")
    assert system.path(CONFIG).exists()
    system.build("dpkg --purge dns-node")
    assert not system.path(CONFIG).exists() and not system.path("/opt/dns-node").exists()


def test_purging_deletes_the_data_but_no_backup(system):
    install_this_release(system)
    data = system.path("/var/lib/dns-node/node-0")
    for name in "store/data.mdb", "cluster.keys", "backups/0-1.backup":
        (data / name).parent.mkdir(parents=True, exist_ok=True)
        (data / name).touch()
    system.build("dpkg --purge dns-node")
    assert [each.name for each in data.rglob("*")] == ["backups", "0-1.backup"]


def test_an_upgrade_leaves_the_unedited_conffile_of_an_earlier_release_alone(system):
    install(system, "1", {"/DEBIAN/conffiles": f"{CONFIG}\n", CONFIG: "{}"})
    install_this_release(system)
    assert system.path(CONFIG).read_text() == "{}"


@pytest.mark.parametrize("in_use", [{}, {"bin/release": "old"}])
def test_an_interrupted_return_to_the_previous_files_can_be_finished(system, in_use):
    install_this_release(system)
    files = {".previous/bin/release": "old", ".refused/bin/release": "new", **in_use}
    for name, text in files.items():
        system.write(f"/opt/dns-node/{name}", text)
    system.build("/var/lib/dpkg/info/dns-node.postinst configure 1")
    assert [each.name for each in system.path("/opt/dns-node").iterdir()] == ["bin"]
    assert system.path("/opt/dns-node/bin/release").read_text() == "new"
