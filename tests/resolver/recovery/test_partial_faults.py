"""If one server of a zone works, questions find it, whatever its name or distance."""

import pytest

from tests.resolver.recovery.network import ROOT, Network, addresses, forwarding, recursive

pytestmark = pytest.mark.usefixtures("both_paths")

FAULTS = {
    "wrong signatures": "server {0}: zone broken-signatures",
    "no signatures": "server {0}: zone without-signatures",
    "wrong keys": "server {0} for example. DNSKEY: zone broken-signatures",
    "no proofs": "server {0}: zone without-proofs",
    "no TCP": "server {0} over udp: truncated\nserver {0} over tcp: silent",
    "SERVFAIL": "server {0}: rcode SERVFAIL",
    "REFUSED": "server {0}: rcode REFUSED",
    "silent": "server {0}: silent",
}


def spoil(network, servers, fault):
    network.do("\n".join(FAULTS[fault].format(each) for each in servers))


@pytest.mark.parametrize("fault", FAULTS)
def test_no_question_fails_when_the_nearer_half_goes_bad(fault):
    servers = addresses(8)
    network = recursive(servers, workers=2)
    network.servers.distances_s = dict.fromkeys(servers[4:], 0.15)
    network.stream(10)
    spoil(network, servers[:4], fault)
    assert network.stream(10) == "+" * 10


@pytest.mark.parametrize("every_s", [2, 100])
@pytest.mark.parametrize("fault", FAULTS)
def test_the_only_good_server_is_found_and_kept(fault, every_s):
    servers = addresses(9)
    network = recursive(servers, workers=4)
    network.servers.distances_s = {each: 0.03 * at for at, each in enumerate(servers)}
    spoil(network, servers[:5] + servers[6:], fault)
    assert network.stream(16, every_s=every_s).endswith("+" * 6)


@pytest.mark.parametrize("fault", ["wrong signatures", "no TCP", "SERVFAIL"])
def test_a_bad_server_is_avoided_only_for_its_zone_and_for_a_while(fault):
    near, far = addresses(2)
    network = recursive([near, far])
    network.do(f"zone other. at {near},{far} signed\n  * A 192.0.2.80")
    network.servers.distances_s = {far: 0.1}
    network.stream(3)
    spoil(network, [f"{near} for *.example."], fault)
    network.stream(1)
    network.take_queries()
    assert network.stream(5) == "+++++" and not network.take_queries(near)
    assert network.begin(6, "host{}.other.")[-1].cost.seconds < 0.1
    network.do(f"heal {near}")
    network.wait(60)
    assert network.begin(1)[0].cost.seconds < 0.1


@pytest.mark.parametrize("answers_before", [0, 1, 2, 3])
def test_the_two_addresses_of_a_host_count_as_one(answers_before):
    hosts = [(f"192.0.2.{number}", f"2001:db8::{number}") for number in range(1, 7)]
    zone = f"zone example. at {','.join(sum(hosts, ()))} signed\n  * A 192.0.2.80"
    for number, (ipv4, ipv6) in enumerate(hosts):
        zone += f"\n  @ NS ns{number}\n  ns{number} A {ipv4}\n  ns{number} AAAA {ipv6}"
    network = Network(f"zone . at {ROOT} signed\n{zone}")
    network.servers.distances_s = dict.fromkeys(hosts[-1], 0.1)
    network.stream(answers_before)
    spoil(network, sum(hosts[:-1], ()), "wrong signatures")
    assert network.stream(4, every_s=6).endswith("++")


def test_a_name_that_is_bogus_everywhere_counts_against_no_server():
    network = recursive(servers := addresses(4))
    network.servers.distances_s = dict.fromkeys(servers[1:], 0.1)
    spoil(network, ["192.0.2.* for bad.example."], "wrong signatures")
    assert network.stream(4) + network.stream(1, "bad.example.") == "++++-"
    assert network.begin(1)[0].cost.seconds < 0.1


def test_names_that_the_servers_ignore_do_not_fail_the_clients_other_names():
    network = recursive(addresses(2))
    network.stream(2)
    spoil(network, ["192.0.2.* for *.a.example."], "silent")
    assert network.stream(2, "host{}.a.example.", every_s=0.25) == "--"
    assert network.stream(3, every_s=0.25) == "+++"


def test_the_ds_is_found_when_the_nearer_servers_of_the_parent_are_bogus():
    roots = addresses(6, "198.41.0")
    network = recursive(addresses(2), roots)
    network.servers.distances_s = dict.fromkeys(roots[4:], 0.1)
    spoil(network, [f"{each} for example." for each in roots[:4]], "wrong signatures")
    assert network.stream(5, every_s=6).endswith("+++")


@pytest.mark.parametrize("mode", ["forwarding", "parallel"])
@pytest.mark.parametrize("fault", FAULTS)
def test_the_farthest_upstream_answers_when_the_others_go_bad(fault, mode):
    network = forwarding(upstreams := addresses(4), mode=mode)
    network.servers.distances_s = {upstreams[-1]: 0.1}
    network.stream(4)
    spoil(network, upstreams[:-1], fault)
    assert network.stream(6) == "++++++"


@pytest.mark.parametrize("fault", ["silent", "REFUSED"])
@pytest.mark.parametrize(
    ("live", "failures_max"), [("nsz.provider.", 0), ("ns9.cloud9.", 0), ("ns4.cloud9.", 2)]
)
def test_the_second_provider_is_looked_up(fault, live, failures_max):
    dead = [f"ns{number}.cloud{number}." for number in range(8)]
    lines = [f"zone . at {ROOT}", "zone example. at 192.0.2.1", "  * A 192.0.2.80"]
    lines += [f"  @ NS {name}" for name in sorted((*dead, live))]
    for number, name in enumerate(dead):
        lines += [f"zone {name[4:]} at {','.join(addresses(4, f'198.18.{number}'))}"]
    lines += [f"zone {live[4:]} at 192.0.2.2", f"  {live} A 192.0.2.1"]
    network = Network("\n".join(lines), workers=2)
    spoil(network, ["198.18.*"], fault)
    assert "-" not in network.stream(5, every_s=10)[failures_max:]


@pytest.mark.parametrize("name", ["same.example.", "host{}.example."])
@pytest.mark.parametrize("make", [recursive, forwarding])
@pytest.mark.parametrize("fault", [*FAULTS, "line"])
def test_names_resolve_within_15_seconds_after_a_long_fault(fault, make, name):
    network = make(servers := addresses(2))
    if fault == "line":
        network.servers.line_s = None
    else:
        spoil(network, servers, fault)
    during = network.begin(25, name, every_s=4)
    network.servers.line_s = 0.0
    network.do("\n".join(f"heal {each}" for each in servers))
    assert network.stream(6, name, every_s=3).endswith("++")
    assert all(each.outcome.rcode for each in during[:-2])
