"""The life of the Debian package under systemd.  Each test continues from the previous one."""

import json
import shutil

import pytest

from dns_node.version import VERSION
from tests.artifacts.booted import boot, make_tree
from tests.artifacts.installations import build_previous_package, build_release

pytestmark = [
    pytest.mark.soak,
    pytest.mark.needs("root", "mounts", "netns", "native", "dpkg", "git", "nspawn"),
    pytest.mark.needs("gssapi", "previous-release"),
]

CONFIG = "etc/dns-node/dns-config.json"
INSTALL = "apt-get install -y --reinstall --no-install-recommends ./new.deb"
VERSION_FILE = "/opt/dns-node/python/lib/python3.15/site-packages/dns_node/version.py"
ANSWERS = "getent hosts www.example.test | grep 192.0.2.7"


@pytest.fixture(scope="module")
def system(tmp_path_factory):
    """A running Debian system with the package in /root."""
    folder = tmp_path_factory.mktemp("systemd")
    root = folder / "root"
    make_tree(root)
    build_release(folder).debian_package.rename(root / "root/new.deb")
    build_previous_package(folder / "previous").rename(root / "root/previous.deb")
    (root / "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
    (root / "etc/dpkg/dpkg.cfg.d/fast").write_text("force-unsafe-io\n")
    with boot(root) as booted:
        yield booted
        print(booted.run("journalctl -u dns-node"))
    shutil.rmtree(folder)


def test_apt_ctl_and_import_name_a_taken_port_and_the_node_starts_once_it_is_free(system):
    system.run("systemd-run --unit=other dnsmasq --keep-in-foreground --no-resolv")
    assert "127.0.0.1:53" in system.run(INSTALL)
    system.wait_for("dns-node ctl SETUP 2>&1 | grep 127.0.0.1:53")
    system.run("echo address=/nas.lan/192.0.2.9 >dnsmasq.conf")
    system.wait_for("dns-node import dnsmasq.conf 2>&1 | grep 127.0.0.1:53")
    system.run("systemctl stop other")
    system.wait_for("dns-node ctl STATUS")
    assert int(system.run("systemctl show --value -p NRestarts dns-node")) < 6


def test_a_user_is_told_to_use_sudo(system):
    assert "sudo" in system.run("cd /; ! runuser -u nobody dns-node ctl STATUS")


def test_root_loads_a_file_from_outside_the_sandbox(system):
    zone = "$TTL 60\n@ SOA ns.test. admin 1 3600 600 86400 60\n@ NS ns.test.\n$INCLUDE hosts\n"
    (system.root / "root/example.test.zone").write_text(zone)
    system.run("echo www A 192.0.2.7 >hosts; dns-node ctl LOAD example.test.zone")
    system.run(ANSWERS)


def test_port_443_opens_on_a_late_address_and_a_hidden_list_is_explained(system):
    config = json.loads((system.root / CONFIG).read_text())
    config["nodes"]["0"]["http_loc"] = "192.0.2.1:443"
    config["recursion"] = {"policy": {"block_lists": ["file:///home/ads.txt"]}}
    (system.root / CONFIG).write_text(json.dumps(config))
    system.run("echo ads.example >/home/ads.txt; systemctl restart dns-node")
    system.run("ip address add 192.0.2.1/32 dev lo")
    system.wait_for("""python3 -c 'import ssl; ssl.get_server_certificate(("192.0.2.1", 443))'""")
    system.wait_for("dns-node ctl STATUS full | grep 'ads.txt.*systemd'")


def test_a_refused_upgrade_keeps_the_old_release_until_the_cause_is_corrected(system):
    pid = system.run("systemctl show -p MainPID dns-node")
    system.run(f"echo '# previous' >>{VERSION_FILE}; sed -i s/data_dir/data_dri/ /{CONFIG}")
    assert "data_dri" in system.run(f"! {INSTALL}")
    system.run(f"dns-node ctl STATUS full | grep data_dri; grep '# previous' {VERSION_FILE}")
    system.run(ANSWERS)

    system.run(f"sed -i s/data_dri/data_dir/ /{CONFIG}; dpkg --configure dns-node")
    assert "/opt" not in system.run("dpkg --verify dns-node")
    assert "data_dri" not in system.run("dns-node ctl STATUS full || :")
    assert system.run("systemctl show -p MainPID dns-node") == pid
    system.run(ANSWERS)


def test_purging_leaves_nothing(system):
    system.run("systemctl enable dns-node@1; apt-get purge -y dns-node")
    assert system.run("find /etc /opt /var/lib -name 'dns-node*' 2>/dev/null || :") == ""


def test_the_previous_release_hands_over_to_the_bundled_python_under_load(system):
    system.run("apt-get install -y --no-install-recommends ./previous.deb")
    # That package has the native module of this release, which it refuses.
    system.run(
        "echo DNS_NODE_DATA_PATH=Python >>/etc/dns-node/node.env; systemctl restart dns-node"
    )
    system.wait_for("dns-node ctl ADD: www.example.test A 192.0.2.7 force")
    pid = system.run("systemctl show --value -p MainPID dns-node").strip()
    assert system.run(f"readlink /proc/{pid}/exe").startswith("/usr/bin/python3")
    load = f"until [ -e /root/enough ]; do {ANSWERS} >>/root/load || echo lost >>/root/load; done"
    system.run(f"systemd-run --unit=load sh -c '{load}'")

    system.run(f"sed -i s/data_dir/data_dri/ /{CONFIG}")
    assert "data_dri" in system.run(f"! {INSTALL}")
    assert "2.0.0" in system.run("dns-node --version").split()
    system.run(f"sed -i s/data_dri/data_dir/ /{CONFIG}; dpkg --configure dns-node")

    assert system.run(f"readlink /proc/{pid}/exe").startswith("/opt/dns-node/python/")
    assert f"version: {VERSION}" in system.run("dns-node ctl STATUS full")
    assert system.run("ls -A /opt/dns-node").split() == ["bin", "python"]
    system.run("dns-node ctl ADD: new.example.test A 192.0.2.8; touch enough")
    system.wait_for("! systemctl is-active load")
    assert system.run("sort -u load").split() == ["192.0.2.7", "www.example.test"]


def test_the_previous_release_can_be_installed_again(system):
    pid = system.run("systemctl show --value -p MainPID dns-node").strip()
    system.run("apt-get install -y --allow-downgrades ./previous.deb")
    assert system.run(f"readlink /proc/{pid}/exe").startswith("/usr/bin/python3")
    system.run("getent hosts new.example.test")
