"""A worker in a real network recognizes devices by MAC address, and follows connected networks."""

import ctypes
import json
import socket
import sys
from contextlib import ExitStack, contextmanager
from ipaddress import ip_address
from pathlib import Path

import dns.message
import dns.query
import msgspec
import pytest

from dns_node.control.worker_control import LAN_SETTINGS, RunRequest
from dns_node.control.worker_requests import Explain
from dns_node.query_log.kept_queries import delete_log
from dns_node.system import pipe
from dns_node.system.lan import LanEvents, read_connected_networks, read_neighbours
from dns_node.transports.lan_watcher import ADDRESSES_MAX
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.transports import worker_process
from tests.transports.test_devices import is_kid, port_of
from tests.transports.test_kept_queries import read_lines, until
from tests.transports.worker_process import DEADLINE_S, WorkerProcess

pytestmark = [pytest.mark.needs("root", "netns", "ipv6"), pytest.mark.long]

TABLET, LAPTOP = "00:00:5e:00:53:20", "00:00:5e:00:53:21"
SERVERS = {"10.1": "10.1.0.1", "10.9": "10.1.0.1", "fd00": "fd00::1", "fd01": "fd01::1"}
QUERY = dns.message.make_query("www.example.", "A", id=0)
SETTINGS = {
    "views": [{"name": "kids", "devices": ["Tablet"], "recursion": False}],
    "devices": [{"name": "Tablet", "macs": [TABLET]}],
    "access": {"recursion": ["connected", "10.9.0.0/16"]},
}
"""A reply to the view kids is recognized by the missing RA flag."""


def ip(namespace, *lines):
    namespace.run("ip", "-batch", "-", given="\n".join(lines) + "\n")


def add(namespace, address):
    length = "64 nodad" if ":" in address else "16"
    ip(namespace, f"address add dev lan {address}/{length}")
    if ":" in address:  # It can send at once, but receives only when it has its local route.
        route = f"{ip_address(address).packed.hex()} 80"
        until(lambda: route in Path(f"/proc/{namespace.pid}/net/ipv6_route").read_text())


class Home:
    """A node, a tablet and a laptop on one bridge."""

    def __init__(self, stack, data_directory):
        self._stack, self._data_directory = stack, data_directory
        self.node, self.tablet, self.laptop = (stack.enter_context(Namespace()) for _ in range(3))
        mac = "00:00:5e:00:53:01"
        ip(self.node, f"link add lan up address {mac} type bridge mcast_snooping 0")
        for host, own in ((self.tablet, TABLET), (self.laptop, LAPTOP)):
            peer = f"peer lan address {own} netns {host.pid}"
            ip(self.node, f"link add port{own[-2:]} up master lan type veth {peer}")
            # The host knows the node, so it sends no solicitation that would announce its address.
            known = (
                f"neighbour add {one} lladdr {mac} dev lan"
                for one in ("10.1.0.1", "fd00::1", "fe80::1")
            )
            ip(host, "link set lan up", *known)
        for address in ("10.1.0.1", "fd00::1", "fe80::1"):
            add(self.node, address)

    def start(self, host="0.0.0.0", **keys):
        # Not in another thread: a worker dies with the thread that has started it.
        with entered(self.node):
            worker = WorkerProcess(self._data_directory, host, is_forked=False, **SETTINGS | keys)
        return self._stack.enter_context(worker)


@contextmanager
def entered(namespace):
    setns = ctypes.CDLL(None).setns
    with open("/proc/thread-self/ns/net") as own, open(f"/proc/{namespace.pid}/ns/net") as other:
        assert setns(other.fileno(), 0) == 0
        try:
            yield
        finally:
            assert setns(own.fileno(), 0) == 0


@pytest.fixture
def home(data_directory, data_path, certificate):
    with ExitStack() as stack:
        yield Home(stack, data_directory)


def gets_kids_view(host, source, worker, transport="udp"):
    """Send one query, without a retry."""
    scope = "%lan" * source.startswith("fe80")
    server = "fe80::1%lan" if scope else SERVERS[source[:4]]
    is_plain = transport in ("udp", "tcp")
    keys = (
        {"port": worker.port} if is_plain else {"port": port_of(worker, transport), "verify": False}
    )
    with entered(host):
        talk = getattr(dns.query, transport)
        return is_kid(talk(QUERY, server, DEADLINE_S, source=source + scope, **keys).to_wire())


@pytest.mark.parametrize(
    ("wildcard", "prefixes"), [("0.0.0.0", ["10.1.0."]), ("::", ["fd00::", "fe80::"])]
)
def test_no_query_escapes_the_view_in_ten_changes_of_address(home, wildcard, prefixes):
    worker = home.start(wildcard, encrypted=True, quic=True)
    for host, first in ((home.tablet, 100), (home.laptop, 200)):
        for address in (f"{prefix}{first + n}" for n in range(10) for prefix in prefixes):
            add(host, address)
            assert gets_kids_view(host, address, worker) == (host is home.tablet), address
            before = worker.count()["native_punts"]
            assert gets_kids_view(host, address, worker) == (host is home.tablet), address
            assert worker.count()["native_punts"] == before
        for number, transport in enumerate(("tcp", "tls", "https", "quic"), first + 10):
            add(host, address := f"{prefixes[0]}{number}")
            assert gets_kids_view(host, address, worker, transport) == (host is home.tablet)


def test_the_view_follows_the_host_that_has_the_address(home):
    worker = home.start()
    for host in (home.laptop, home.tablet, home.laptop, home.tablet):
        ip(host, "neighbour flush dev lan nud permanent")
        add(host, "10.1.0.7")
        assert gets_kids_view(host, "10.1.0.7", worker) == (host is home.tablet)
        ip(host, "address del 10.1.0.7/16 dev lan")
    # The tablet now routes for another network.
    add(home.tablet, "10.1.0.7")
    home.tablet.add("10.9.0.5")
    ip(home.node, "route add 10.9.0.0/16 via 10.1.0.7")
    assert not gets_kids_view(home.tablet, "10.9.0.5", worker)
    assert not gets_kids_view(home.node, "10.1.0.1", worker)


def test_addresses_that_never_resolve_are_bounded_and_lock_nobody_out(home):
    worker = home.start()
    add(home.laptop, "10.1.0.8")
    ip(home.laptop, "route add local 10.1.128.0/17 dev lo", "link set lan arp off")
    ip(home.laptop, "neighbour replace 10.1.0.1 lladdr 00:00:5e:00:53:01 dev lan")
    with entered(home.laptop):
        for number in range(ADDRESSES_MAX + 20):
            with socket.socket(type=socket.SOCK_DGRAM) as udp:
                udp.bind((f"10.1.{128 + number // 200}.{number % 200 + 1}", 0))
                udp.sendto(QUERY.to_wire(), ("10.1.0.1", worker.port))
            worker.ping()
    add(home.tablet, "10.1.0.7")
    assert gets_kids_view(home.tablet, "10.1.0.7", worker)
    assert worker.count()["dropped"] >= 20
    assert worker.count()["replies_udp"] == 1


def test_connected_follows_the_prefix(home):
    worker = home.start("::", views=[], devices=[])
    add(home.laptop, "fd01::7")
    ip(home.node, "address add fd01::1/128 dev lan nodad", "route add default dev lan via fe80::7")
    add(home.laptop, "fe80::7")

    def may_recurse():
        return not gets_kids_view(home.laptop, "fd01::7", worker)

    assert not may_recurse()
    for prefix in ("address {} fd01::2/64 dev lan", "route {} fd01::/64 dev lan proto ra"):
        ip(home.node, prefix.format("add"))
        until(may_recurse)
        ip(home.node, prefix.format("del"))
        until(lambda: not may_recurse())


def test_a_known_neighbour_gets_its_view_when_its_network_appears(home):
    worker = home.start("::", access={"recursion": ["any"]})
    add(home.tablet, "fd01::7")
    ip(home.node, f"neighbour add fd01::7 lladdr {TABLET} dev lan")
    add(home.node, "fd01::1")
    assert gets_kids_view(home.tablet, "fd01::7", worker)


@pytest.fixture
def watched():
    """A namespace with the links eth0 and eth1, and its notifications."""
    with Namespace() as host:
        ip(host, "link add eth0 type veth peer eth1", "link add hub type bridge")
        for link in ("eth0", "eth1"):
            ip(host, f"link set {link} addrgenmode none", f"link set {link} up")
        ip(host, "address add fd00::1/64 dev eth0 nodad", "route add fd01::/64 dev eth0 proto ra")
        with entered(host):
            Path("/proc/sys/net/ipv6/route/skip_notify_on_dev_down").write_text("1")
            events = LanEvents(has_neighbours=True)
        with events.socket:
            yield host, events


def assert_current(host, events, step=""):
    with entered(host):
        assert set(events.networks) == set(read_connected_networks()), step
        assert set(events.neighbours.values()) == set(read_neighbours()), step


def test_renewed_lifetimes_are_no_change(watched):
    host, events = watched
    for line in (
        "address change fd00::1/64 dev eth0 nodad valid_lft 9000 preferred_lft 4000",
        "route replace fd01::/64 dev eth0 proto ra expires 9000",
        "link set eth0 mtu 1400",
    ):
        ip(host, line)
        assert events.is_readable()
        assert not events.read()[1], line


def test_changes_are_followed_without_reading_the_tables_again(watched):
    host, events = watched
    for line in (
        "address add 10.1.0.1/16 dev eth0",
        "address add 10.1.0.1/24 dev eth0",
        "address del 10.1.0.1/16 dev eth0",
        f"neighbour add 10.1.0.7 lladdr {TABLET} dev eth0",
        "route add fd01::/64 dev eth0 proto ra metric 7",
        "route del fd01::/64 dev eth0 metric 1024",
        "route add fd02::/64 dev eth1 proto ra table 7",
        "route add fd03::/64 dev eth1",
        "route del fd02::/64 dev eth1 table 7",
        "link set eth0 master hub",
        "link set eth0 nomaster",
        "link set eth0 down",
        "link set eth0 name eth2",
        "link set eth2 up",
        "link set eth2 arp off",
        "link del eth2",
    ):
        ip(host, line)
        events.read()  # Outside the namespace, whose tables are out of reach from here.
        assert_current(host, events, line)


@pytest.mark.parametrize("successor", ["dev eth1 proto ra", "dev eth0 proto static", "via fd00::7"])
def test_a_replaced_route_is_forgotten(watched, successor):
    host, events = watched
    ip(host, f"route replace fd01::/64 {successor}")
    with entered(host):
        assert events.read()[1]
    assert_current(host, events)


def test_the_tables_are_right_after_notifications_were_lost(watched):
    host, events = watched
    events.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
    ip(host, *(f"address add 10.{number}.0.1/16 dev eth0" for number in range(30)))
    ip(host, "address del 10.0.0.1/16 dev eth0")
    with entered(host):
        while events.is_readable():
            events.read()
    assert_current(host, events)


def test_the_log_the_top_lists_and_why_follow_the_mac(home, data_directory):
    delete_log(data_directory / "queries")
    worker = home.start(logging={"keep_queries": True, "ignored_clients": [LAPTOP]})
    for host, address in ((home.laptop, "10.1.0.8"), (home.tablet, "10.1.0.7")):
        add(host, address)
        for _ in range(2):
            gets_kids_view(host, address, worker)
    lines = read_lines(data_directory, 2)
    assert [(line["mac"], line["view"]) for line in lines] == [(TABLET, "kids")] * 2

    def run(request):
        pipe.send(worker.pair.far, msgspec.to_builtins(RunRequest(1)) | request)
        return json.dumps(worker.receive())

    assert f'"clients": {{"{TABLET}": 2}}' in run({"verb": "top"})
    assert TABLET in run(msgspec.to_builtins(Explain("www.example.", 1, False, "10.1.0.7")))


def test_a_neighbour_is_left_out_of_the_statistics_by_its_mac(home):
    worker = home.start(logging={"uncounted_clients": [LAPTOP]})
    for host, address in ((home.laptop, "10.1.0.8"), (home.tablet, "10.1.0.7")):
        add(host, address)
        for _ in range(2):
            gets_kids_view(host, address, worker)
    counts = worker.count()
    assert (counts["queries_udp"], counts["uncounted_queries_udp"]) == (4, 2)


def test_a_mac_opens_private_zones_only_to_clients_of_the_resolver(home):
    views = [{"name": "staff", "devices": [TABLET], "zones": ["example."]}]
    worker = home.start(views=views, access={"recursion": ["10.1.0.7/32"]})
    for address, is_open in (("10.1.0.7", True), ("10.1.0.8", False)):
        add(home.tablet, address)
        with entered(home.tablet):
            reply = dns.query.udp(QUERY, "10.1.0.1", DEADLINE_S, worker.port, address)
        assert bool(reply.answer) == is_open


def test_a_query_that_precedes_the_worker_gets_its_view(home):
    add(home.tablet, "10.1.0.7")
    with home.tablet.socket() as udp:
        udp.settimeout(DEADLINE_S)
        home.start(
            before_start=lambda port: udp.sendto(QUERY.to_wire(), ("10.1.0.1", port)),
            access={"recursion": ["10.1.0.0/16"]},
            logging={"query_log": None, "dnstap": None},
            recursion={"routes": []},
        ).await_ready()
        assert is_kid(udp.recv(4096))


WITHOUT_NETLINK = """
import runpy, socket, sys
def forbid(event, arguments):
    if event == "socket.__new__" and arguments[1] == socket.AF_NETLINK:
        raise OSError(97, "Address family not supported by protocol")
sys.addaudithook(forbid)
runpy.run_module("dns_node.processes.worker.worker_start", run_name="__main__")
"""


def test_a_worker_without_netlink_reports_it_and_answers(home, monkeypatch):
    monkeypatch.setattr(worker_process, "WORKER_COMMAND", [sys.executable, "-c", WITHOUT_NETLINK])
    worker = home.start(before_start=lambda port: None, access={"recursion": ["any"]})
    assert worker.receive()["unapplied"] == [LAN_SETTINGS]
    add(home.laptop, "10.1.0.8")
    assert not gets_kids_view(home.laptop, "10.1.0.8", worker)
