"""The manual's containers under real Docker, Docker Compose and Podman, in a virtual machine."""

import os
import re
from contextlib import ExitStack, nullcontext
from pathlib import Path

import pytest

from tests.docker.guest import DEADLINE_S, Machine, booted, is_running
from tests.end_to_end.waiting import eventually
from tests.image.hosts import RESOLVED
from tests.image.user import ask, ctl, manual, printed_command, with_options

FOLDER = os.environ.get("TEST_GUEST_FOLDER", "")
pytestmark = [
    pytest.mark.soak,
    pytest.mark.timeout(3600),
    pytest.mark.skipif(not FOLDER, reason="needs TEST_GUEST_FOLDER"),
]

ADD = "ADD: www.example.com A 192.0.2.7"
LAN = "192.168.1.0/24"
REMOVE_CONTAINERS = """
    for each in $(docker ps -aq); do docker logs -t $each; done
    docker ps -aq | xargs -r docker rm -fv
    docker volume prune -af
    docker network prune -f
"""


@pytest.fixture(scope="module")
def folder():
    folder = Path(FOLDER).resolve()
    with nullcontext() if is_running(folder) else booted(folder):
        yield folder


@pytest.fixture
def client(folder):
    return Machine(folder, 9)


@pytest.fixture
def host(folder):
    """The guest itself, with Docker and the node's image."""
    host = Machine(folder, prelude="cd /srv")
    host.shell("systemctl start docker")
    load(host, "dns-node")
    yield host
    host.shell(REMOVE_CONTAINERS)


@pytest.fixture
def hosts(host):
    """Three machines, each with a Docker daemon of its own."""
    with ExitStack() as stack:
        others = [
            Machine(host.folder, n, f"export DOCKER_HOST=unix:///run/{n}.sock") for n in (3, 4)
        ]
        for other in others:
            name = f"docker-{other.number}"
            # Linking the files of the image is much faster than loading it again.
            other.shell(f"""
                rm -rf /var/lib/{name} && mkdir /var/lib/{name}
                cp -al /var/lib/docker/image /var/lib/docker/overlay2 /var/lib/{name}
                systemd-run --collect --unit {name} --service-type notify \\
                    -p NetworkNamespacePath=/run/netns/{other.number} -p PrivateMounts=no \\
                    dockerd --host $DOCKER_HOST --data-root /var/lib/{name} \\
                    --exec-root /run/{name} --pidfile /run/{name}.pid --containerd-namespace {name}
            """)
            stack.callback(other.shell, f"{REMOVE_CONTAINERS}    systemctl stop {name}")
        yield [host, *others]


def load(host, name, engine="docker"):
    host.shell(f'[ "$({engine} images -q {name})" ] || {{ {engine} load -qi {name}.tar; sync; }}')


def wait_for(condition, what):
    """Return the first true result of *condition*.  Frequent polls would slow the guest down."""
    return eventually(condition, DEADLINE_S, what, poll_s=8, ignore=(AssertionError,))


def expect(client, server, question, answer):
    """Wait until *server* gives *answer* over UDP and TCP."""
    for each in f"{question} +notcp", f"{question} +tcp":
        wait_for(lambda each=each: ask(client, server, each) == answer, f"{each} at {server}")


def expect_members(control, roles):
    """Wait until the members have *roles*, and are connected.  *control* runs a console line."""

    def has_members():
        rows = control("MEMBER list").splitlines()[1:]
        connected = [row.split()[1] for row in rows if "connected yes" in row]
        return len(rows) == len(roles) and sorted(connected) == sorted(roles)

    wait_for(has_members, f"the members {roles}")


def test_the_printed_commands_join_containers_on_three_machines(hosts, client):
    run, invite = manual("A cluster in containers")
    first, *others = hosts
    first.shell(run.replace("192.0.2.1", first.address))
    expect(client, first.address, "news.example.net", "REFUSED")
    wait_for(lambda: ctl(first, f"SETUP allow {LAN}"), "the first change")
    for host in others:
        command = printed_command(first.shell(invite), host)
        host.shell(command)
        expect(client, host.address, "news.example.net", RESOLVED)
    expect_members(lambda line: ctl(first, line), ["voter"] * 3)

    last = hosts[-1]
    stop, remove = manual("Upgrade or change a container")
    last.shell(stop)
    assert last.shell("docker wait dns").strip() == "0"
    ctl(others[0], ADD)
    last.shell(f"{remove}\n{command}")
    for host in hosts:
        expect(client, host.address, "www.example.com", "192.0.2.7")


class Compose:
    """Runs Compose with a *profile*, and console lines in its *service*."""

    def __init__(self, host, profile, service):
        self._host, self._profile, self._service = host, profile, service

    def __call__(self, command):
        program = f"docker-compose --progress quiet --profile {self._profile}"
        return self._host.shell(f"cd deploy/docker; {program} {command}")

    def ctl(self, line):
        return self(f"exec -T {self._service} dns-node ctl {line}")

    def check_answers(self):
        """The published ports resolve names, serve a new record, and serve the web page."""
        expect(self._host, "127.0.0.1", "news.example.net", RESOLVED)
        self.ctl(ADD)
        expect(self._host, "127.0.0.1", "www.example.com", "192.0.2.7")
        assert "page.js" in self._host.shell("curl -fsSk https://127.0.0.1:8080/")

    def check_health_and_stop(self):
        """Every health check passes, no container has restarted, and all stop cleanly."""
        unwell = "docker ps -q -f health=starting -f health=unhealthy"
        wait_for(lambda: not self._host.shell(unwell), "healthy containers")
        self("stop")
        inspect = "docker inspect -f '{{.RestartCount}} {{.State.ExitCode}}' $(docker ps -aq)"
        assert set(self._host.shell(inspect).split()) == {"0"}


def test_compose_distributed_answers_through_the_balancer(host, client):
    load(host, "dns-node-balancer")
    compose = Compose(host, "distributed", "voter-0")
    compose("up -d --scale dns-worker=2")
    compose.check_answers()
    expect_members(compose.ctl, ["voter"] * 3 + ["edge"] * 2)
    port = compose("port --protocol udp --index 1 dns-worker 53").split(":")[-1].strip()
    assert ask(host, "127.0.0.1", f"www.example.com -p {port}") == "192.0.2.7"
    assert ask(client, host.address, "www.example.com") == ""
    # The balancer starts before the edges, and the host's resolver answers for every name.
    assert RESOLVED not in compose("logs balancer")
    compose.check_health_and_stop()


def test_compose_standalone_answers(host):
    compose = Compose(host, "standalone", "dns-node")
    compose("up -d")
    compose.check_answers()
    compose.check_health_and_stop()


def test_compose_hybrid_answers_and_writes_to_redis(host):
    load(host, "dns-node-balancer")
    load(host, "redis")
    compose = Compose(host, "hybrid", "voter-0")
    compose("up -d")
    compose.check_answers()
    wait_for(lambda: int(compose("exec -T redis redis-cli dbsize")), "an entry in Redis")
    compose.check_health_and_stop()


def test_compose_ha_accepts_changes_without_one_site(host):
    compose = Compose(host, "ha", "rome")
    compose("up -d")
    compose.check_answers()
    compose("kill paris")
    wait_for(lambda: compose.ctl("ADD: new.example.com A 192.0.2.8"), "a change without Paris")
    expect(host, "127.0.0.1", "new.example.com -p 1053", "192.0.2.8")
    compose("start paris")
    expect(host, "127.0.0.1", "new.example.com", "192.0.2.8")
    compose.check_health_and_stop()


@pytest.fixture
def three_cores(host):
    """The guest usually has one core online, which is faster to emulate."""
    host.shell("chcpu --enable 1,2")
    yield
    host.shell("chcpu --disable 1,2")


@pytest.mark.usefixtures("three_cores")
@pytest.mark.parametrize(("option", "workers"), [("--cpus 1", 1), ("--cpus 2", 2), ("", 3)])
def test_the_number_of_workers_follows_the_quota(host, option, workers):
    _, run, _, _ = manual("In a container")
    host.shell(with_options(run, option))
    expect(host, "127.0.0.1", "news.example.net", RESOLVED)
    status = wait_for(lambda: ctl(host, "STATUS full"), "a healthy node")
    assert f"workers: {workers}" in status.splitlines()


@pytest.fixture
def anna(folder):
    """The guest, where `podman` runs as an ordinary user."""
    login = "runuser -u anna -- env XDG_RUNTIME_DIR=/run/user/1000"
    anna = Machine(folder, prelude=f'cd /srv; podman() {{ {login} podman "$@"; }}')
    anna.shell("loginctl enable-linger anna; systemctl start user@1000")
    load(anna, "dns-node", "podman")
    yield anna
    anna.shell("podman logs -t dns || :; podman rm -af; podman volume prune -f")


def test_rootless_podman_serves_the_lan_and_keeps_its_data(anna, client):
    run = (
        "podman run -d --name dns -p 1053:53/udp -p 1053:53/tcp -v dns:/var/lib/dns-node "
        "--sysctl net.ipv4.ip_unprivileged_port_start=53 dns-node"
    )
    anna.shell(run)
    wait_for(lambda: anna.shell(f"podman exec dns dns-node ctl SETUP allow {LAN}"), "the node")
    expect(client, anna.address, "news.example.net -p 1053", RESOLVED)
    anna.shell(f"podman exec dns dns-node ctl {ADD}; podman healthcheck run dns; podman stop dns")
    assert anna.shell("podman wait dns").strip() == "0"
    anna.shell(f"podman rm dns; {run}")
    expect(client, anna.address, "www.example.com -p 1053", "192.0.2.7")
    expect(anna, "127.0.0.1", "www.example.com -p 1053", "192.0.2.7")


def test_the_first_container_of_the_manual_resolves_for_its_host_alone(host, client):
    _, run, _, _ = manual("In a container")
    host.shell(run)
    expect(host, "127.0.0.1", "news.example.net", RESOLVED)
    for server in host.address, "2001:db8::2":
        assert ask(client, server, "news.example.net") == ""


def test_clients_behind_dockers_proxy_are_refused_and_not_recommended(host, client):
    host.shell("docker run -d --name dns -p 53:53/udp -p 53:53/tcp dns-node")
    for server in host.address, "2001:db8::2":
        expect(client, server, "news.example.net", "REFUSED")
    advice = wait_for(lambda: ctl(host, "SETUP | grep refuses"), "the refused networks")
    assert "172.17.0.0/16" in advice
    assert re.findall(r"SETUP allow (\S+)", advice) == [LAN]

    ctl(host, f"SETUP allow {LAN} 172.16.0.0/12")
    assert "172.17.0.1" in host.shell(
        "! docker exec dns dns-node ctl SETUP allow 172.17.0.0/16 2>&1"
    )
    for machine in client, host:
        expect(machine, host.address, "news.example.net", RESOLVED)
    expect(client, "2001:db8::2", "news.example.net", "REFUSED")
    ctl(host, "SETUP allow 172.17.0.0/16 force")
    expect(client, "2001:db8::2", "news.example.net", RESOLVED)
