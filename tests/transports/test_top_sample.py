"""The top lists of a worker, by Python and by the native core."""

import socket

import dns.message
import pytest

from dns_node.system import pipe
from tests.transports.worker_process import DEADLINE_S, WorkerProcess, settings_of


def ask(worker, *queries):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(DEADLINE_S)
        for query in queries:
            client.sendto(query, ("127.0.0.1", worker.port))
            client.recv(4096)


def query_for(name):
    return dns.message.make_query(name, "A").to_wire()


def take_top(worker):
    pipe.send(worker.pair.far, {"do": "recursion", "verb": "top", "token": 1})
    return worker.receive()["reply"]


def test_few_queries_are_counted_exactly_and_once(worker):
    take_top(worker)
    malformed = query_for("www.example.")[:15]
    ask(worker, query_for("WWW.example."), query_for("www.example."), malformed)
    expected = {"clients": {"127.0.0.1": 3}, "names": {"www.example.": 2}, "blocked": {}}
    assert take_top(worker) == expected
    assert not any(take_top(worker).values())


def test_a_frequent_name_stands_out_among_random_ones_that_take_turns_with_it(worker):
    take_top(worker)
    often, other = query_for("www.example."), query_for("0000.example.")
    for number in range(1500):
        ask(worker, often, other[:13] + b"%04d" % number + other[17:])
    top = take_top(worker)
    assert top["names"]["www.example."] == pytest.approx(1500, rel=0.3)
    assert top["clients"]["127.0.0.1"] == pytest.approx(3000, rel=0.2)
    assert len(top["names"]) <= 100
    assert sum((top["names"] | top["other_names"]).values()) == top["clients"]["127.0.0.1"]


def test_the_switch_drops_the_sample_and_takes_no_other(data_directory):
    with WorkerProcess(data_directory) as worker:
        ask(worker, query_for("www.example."))
        worker.send({"do": "settings", "settings": settings_of(logging={"top_lists": False})})
        ask(worker, query_for("www.example."))
        assert not any(take_top(worker).values())
        worker.send({"do": "settings", "settings": settings_of()})
        ask(worker, query_for("www.example."))
        assert take_top(worker)["names"] == {"www.example.": 1}
