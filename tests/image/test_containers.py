"""The manual's containers work on simulated hosts, and survive being recreated and upgraded.

These tests are one module, so that only one part of the soak builds the images.
"""

import shlex
from pathlib import Path

import pytest

from dns_node.version import VERSION
from tests.end_to_end.waiting import eventually
from tests.image import stale_bytecode
from tests.image.hosts import RESOLVED
from tests.image.images import EARLIER
from tests.image.user import (
    DEADLINE_S,
    ask,
    ctl,
    expect,
    manual,
    on_host_network,
    printed_command,
    recreate,
    start,
    wait_until_healthy,
    with_options,
)

pytestmark = [pytest.mark.soak, pytest.mark.timeout(3600)]

# The client asks each of these addresses of host 1 from its own address in the same network.
PRIVATE, PUBLIC = "192.168.1.1", "192.0.2.1"
HOME, CLUSTER = "A home resolver in a container", "A cluster in containers"


def test_an_image_compiled_in_any_clone_runs_on_a_bridge(images, lan):
    build, run, dig, add = manual("In a container")
    host = lan.add_host(1, images.from_source(build))
    start(host, run)
    assert host.shell(dig).split() == [RESOLVED]
    host.shell(add)
    assert ask(lan.client, PRIVATE, "www.example.com") == ""

    recreate(host, with_options(run, "--read-only -p 8080:8080"))
    expect(host, "127.0.0.1", "www.example.com", "192.0.2.7")
    assert VERSION in host.shell("docker exec dns dns-node --version")
    assert "data path: native" in wait_until_healthy(host)
    assert "page.js" in lan.client.shell(f"curl -fsSk --noproxy '*' https://{PRIVATE}:8080/")


def test_no_module_has_stale_bytecode(images, lan):
    host = lan.add_host(1, images.from_wheel())
    program = shlex.quote(Path(stale_bytecode.__file__).read_text())
    assert host.shell(f"docker run --rm --entrypoint python dns-node -B -c {program}") == ""


def test_a_container_that_cannot_start_names_the_remedy(images, lan, tmp_path):
    host = lan.add_host(1, images.from_wheel())
    assert "--user root" in host.shell("! docker run --rm --network host dns-node 2>&1")
    tmp_path.chmod(0o755)
    folder_of_root = f"-v {tmp_path}:/var/lib/dns-node"
    assert "65532" in host.shell(f"! docker run --rm {folder_of_root} dns-node 2>&1")


def test_a_stopped_container_can_be_recovered(images, lan):
    run, _ = manual(HOME)
    host = lan.add_host(1, images.from_wheel())
    start(host, run)
    ctl(host, "ADD: www.example.com A 192.0.2.7")
    host.shell("docker stop dns")
    host.shell("docker run --rm --volumes-from dns dns-node recover --force-new-cluster --yes")
    host.shell("docker start dns")
    expect(lan.client, PRIVATE, "www.example.com", "192.0.2.7")


def block_for_the_client(host, identifier):
    ctl(host, f"DEVICE add Tablet {identifier}")
    ctl(host, "BLOCK add games.example.net device=Tablet")


def assert_only_the_client_is_blocked(lan, host):
    expect(lan.client, PRIVATE, "games.example.net", "NXDOMAIN")
    expect(lan.client, PRIVATE, "news.example.net", RESOLVED)
    expect(host, PRIVATE, "games.example.net", RESOLVED)


def test_a_home_resolver_recognizes_its_clients_and_is_told_who_may_ask(images, lan):
    run, setup = manual(HOME)
    host = lan.add_host(1, images.from_wheel())
    start(host, run)
    expect(lan.client, PRIVATE, "news.example.net", "REFUSED")
    assert "192.168.1." in host.shell(setup)
    ctl(host, "SETUP allow 192.168.1.0/24")
    assert host.shell("docker exec dns grep Uid /proc/1/status").split()[1:] == ["65532"] * 4
    block_for_the_client(host, "00:00:5e:00:53:09")
    assert_only_the_client_is_blocked(lan, host)
    expect(lan.client, PUBLIC, "news.example.net", "REFUSED")
    ctl(host, "SETUP allow 192.0.2.0/24")

    recreate(host, run)
    assert_only_the_client_is_blocked(lan, host)
    expect(lan.client, PUBLIC, "news.example.net", RESOLVED)
    ctl(host, "SETTINGS access.recursion 192.0.2.0/24")
    expect(lan.client, PRIVATE, "news.example.net", "REFUSED")


def test_an_upgraded_home_resolver_keeps_its_data_and_admits_no_new_client(images, lan):
    run, _ = manual(HOME)
    host = lan.add_host(1, images.from_wheel(EARLIER))
    start(host, run)
    ctl(host, "ADD: www.example.com A 192.0.2.7")
    block_for_the_client(host, "192.168.1.9")
    ctl(host, "SETTINGS access.recursion 192.168.1.0/24,192.0.2.0/24")
    assert ask(lan.client, PUBLIC, "news.example.net") == "REFUSED"

    host.load(images.from_wheel())
    for _ in range(2):  # The second start finds data of the new version.
        recreate(host, run)
        assert ask(lan.client, PUBLIC, "news.example.net") == "REFUSED"
        assert_only_the_client_is_blocked(lan, host)
        expect(lan.client, PRIVATE, "www.example.com", "192.0.2.7")
    assert VERSION in host.shell("docker exec dns dns-node --version")


def three_hosts(lan, image):
    return [lan.add_host(number, image, is_behind_nat=number == 3) for number in (1, 2, 3)]


def wait_for_members(host, roles):
    def has_members():
        listed = ctl(host, "MEMBER list")
        rows = listed.splitlines()[1:]
        assert [row.split()[1] for row in rows] == roles, listed
        assert all("connected yes" in row for row in rows), listed
        return True

    eventually(has_members, DEADLINE_S, poll_s=2, ignore=(AssertionError,))


def assert_a_change_reaches_all(lan, writer, hosts):
    name = f"{writer.address}.example.com"
    ctl(writer, f"ADD: {name} A {writer.address}")
    for host in hosts:
        expect(lan.client, host.address, name, writer.address)
        expect(lan.client, host.address, "www.example.com", "192.0.2.7")


def test_the_printed_commands_form_a_cluster_whose_containers_can_be_recreated(images, lan):
    run, invite = manual(CLUSTER)
    hosts = [*three_hosts(lan, images.from_wheel()), lan.add_host(4, images.from_wheel())]
    first, second, behind_nat, edge = hosts
    commands = {}

    def add(host, command):
        commands[host] = command
        start(host, command)

    add(first, run)
    ctl(first, "SETUP allow 192.168.1.0/24")
    ctl(first, "ADD: www.example.com A 192.0.2.7")
    add(second, on_host_network(printed_command(first.shell(invite), second)))
    add(behind_nat, printed_command(first.shell(invite), behind_nat))
    add(edge, printed_command(ctl(behind_nat, "JOIN-TOKEN many edge"), edge))
    roles = ["voter", "voter", "voter", "edge"]
    wait_for_members(first, roles)

    for host, command in commands.items():
        recreate(host, command)
        wait_until_healthy(host)
        wait_for_members(first, roles)
        assert_a_change_reaches_all(lan, host, hosts)
        assert_only_private_clients_may_resolve(lan, host)


def assert_only_private_clients_may_resolve(lan, host):
    assert ask(lan.client, host.address, "news.example.net") == "REFUSED"
    expect(lan.client, host.address, "news.example.net -b 192.168.1.9", RESOLVED)


def test_an_upgraded_cluster_keeps_its_data_and_admits_no_new_client(images, lan):
    run, invite = manual(CLUSTER)
    run = with_options(run, "-e DNS_NODE_RAFT_LISTEN=0.0.0.0:4321 -e DNS_NODE_QUERY_LOC=0.0.0.0:53")
    first, second, behind_nat = hosts = three_hosts(lan, images.from_wheel(EARLIER))
    commands = {first: run}
    start(first, run)
    for node_id, host, command in (1, second, on_host_network(run)), (2, behind_nat, run):
        token = first.shell(invite).split()[0]
        join = f"-e DNS_NODE_ID={node_id} -e DNS_NODE_JOIN={first.address}:4321/{token}"
        commands[host] = with_options(command.replace(first.address, host.address), join)
        start(host, commands[host])
    wait_for_members(first, ["voter"] * 3)
    ctl(first, "ADD: www.example.com A 192.0.2.7")
    ctl(first, "SETTINGS access.recursion 192.168.1.0/24,192.0.2.0/24")

    for host in hosts:
        assert_only_private_clients_may_resolve(lan, host)
        host.load(images.from_wheel())
        host.shell("docker stop dns && docker rm dns")
    for host, command in commands.items():
        host.shell(command)
    for host in hosts:
        wait_for_members(host, ["voter"] * 3)
        assert_a_change_reaches_all(lan, host, hosts)
        assert VERSION in host.shell("docker exec dns dns-node --version")
        assert_only_private_clients_may_resolve(lan, host)

    ctl(first, "SETTINGS access.recursion 192.168.1.0/24,192.0.2.0/24")
    for host in hosts:
        expect(lan.client, host.address, "news.example.net", RESOLVED)
        wait_until_healthy(host)
