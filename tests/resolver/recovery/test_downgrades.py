"""A downgrade lasts only as long as the whole server needs it."""

import pytest

from tests.resolver.recovery.network import forwarding, recursive

pytestmark = pytest.mark.usefixtures("both_paths")

SERVER = "10.0.0.1"
LONG_NAME = "a-name-with-very-many-letters{}.example."
FAULTS = [
    "server {0} with edns: rcode FORMERR bare",
    "server {0} with cookie: rcode FORMERR",
    "server {0} over udp: zone lower-case\nserver {0} over tcp: unreachable",
]
FIRST_FAULTS = ["server {0} with edns: silent", "server {0} with edns: rcode REFUSED bare"]
"""The faults that are worked around only at a server that has not answered yet."""


def gets_all_features(network):
    network.take_queries()
    assert network.stream(2, LONG_NAME) == "++"
    queries = [each for each in network.take_queries(SERVER) if len(each.name[0]) > 20]
    has_features = [each.message.options and not each.name[0].islower() for each in queries]
    assert len(queries) == 2, "no worker needs a retry"
    return all(has_features)


@pytest.mark.parametrize("make", [recursive, forwarding])
@pytest.mark.parametrize("earlier_answers", [0, 1])
@pytest.mark.parametrize("fault", FAULTS)
def test_one_name_does_not_downgrade_the_server(fault, earlier_answers, make):
    network = make([SERVER], workers=2, validates=False)
    network.stream(earlier_answers)
    network.do(fault.format(f"{SERVER} for old-appliance.example."))
    assert network.stream(1, "old-appliance.example.") == "+"
    network.wait(1)
    assert gets_all_features(network)


@pytest.mark.parametrize(
    ("fault", "earlier_answers"),
    [*((each, 0) for each in FAULTS + FIRST_FAULTS), *((each, 1) for each in FAULTS)],
)
def test_a_downgrade_lasts_as_long_as_the_fault(fault, earlier_answers):
    network = forwarding([SERVER], workers=2, validates=False)
    network.stream(earlier_answers)
    network.do(fault.format(SERVER))
    assert network.stream(6, "several-letters{}.example.", every_s=6) == "++++++"
    network.wait(25)
    assert not gets_all_features(network)
    network.do(f"heal {SERVER}")
    network.stream(12)
    assert gets_all_features(network)


@pytest.mark.parametrize("make", [recursive, forwarding])
@pytest.mark.parametrize("fault", [FAULTS[0], *FIRST_FAULTS])
def test_a_downgrade_ends_within_the_question_that_needs_signatures(fault, make):
    network = make([SERVER])
    network.do(fault.format(SERVER))
    network.finish(network.ask("first.example.", "A", is_cd=True))
    network.do(f"heal {SERVER}\nclient> second.example. A\nclient< NOERROR secure\n  ...")


@pytest.mark.parametrize("make", [recursive, forwarding])
@pytest.mark.parametrize("server", [SERVER, "192.0.2.1"])
@pytest.mark.parametrize("feature", ["cookie", "upper-case"])
def test_a_server_that_begins_to_drop_a_feature_is_downgraded(feature, server, make):
    network = make([server], workers=2)
    network.stream(2)
    network.do(f"server {server} with {feature}: silent")
    assert network.stream(20, LONG_NAME).endswith("+++++")


def test_forgetting_the_servers_ends_downgrades_and_backoff():
    network = forwarding([SERVER], validates=False)
    network.do(FAULTS[0].format(SERVER))
    network.stream(1)
    network.do(f"server {SERVER}: silent")
    assert network.stream(20) == "-" * 20
    network.do(f"heal {SERVER}")
    network.resolver.forget_servers()
    assert gets_all_features(network)
