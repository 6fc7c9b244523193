"""Round robin changes only the order of addresses, and favours none of them."""

from collections import Counter

import dns.message
import dns.rrset
import pytest

from dns_node.config.worker_settings import WorkerSettings
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.round_robin import rotate_addresses
from dns_node.dns.answer.settings import AnswerSettings
from tests.dns.answer.ask import ask, lines
from tests.dns.answer.dict_view import DictView, zone_from_text

NOW_S = 1_750_000_000.0
ROTATING = AnswerSettings(config=WorkerSettings(round_robin=True))
ZONE = """
@   SOA   ns host 1 2 3 4 60
@   NS    ns
@   MX    1 www
@   MX    2 ns
web CNAME www
""" + "".join(
    f"{owner} A 192.0.2.{n}\n{owner} AAAA ::{n}\n" for owner in ("@", "www") for n in "123"
)
ZONES = DictView(zone_from_text("example.", ZONE, 1), zone_from_text(".", ZONE, 2))


def reply_with(*rrsets: tuple[str, int]) -> bytes:
    """Return a reply with A RRsets, each given by its owner and its number of addresses."""
    reply = dns.message.make_response(dns.message.make_query("a.", "A", id=0))
    for number, (owner, count) in enumerate(rrsets):
        addresses = [f"10.0.{number}.{n}" for n in range(count)]
        reply.answer.append(dns.rrset.from_text_list(owner, 60, "IN", "A", addresses))
    return reply.to_wire(want_shuffle=False)


@pytest.mark.parametrize("count", [2, 3, 4, 7])
@pytest.mark.parametrize(
    ("id_step", "port_step", "step_s"),
    [(2, 0, 0), (0, 2, 0), (0, 0, 0.0001), (0, 0, 60), (1, 1, 0)],
)
def test_each_order_is_equally_frequent_if_id_port_or_time_varies(
    count: int, id_step: int, port_step: int, step_s: float
) -> None:
    rest = reply_with(("a.", count))[2:]
    orders: Counter[bytes] = Counter()
    for n in range(1000 * count):
        reply = (n * id_step).to_bytes(2, "big") + rest
        orders[rotate_addresses(reply, 1024 + n * port_step, NOW_S + n * step_s)[2:]] += 1
    assert list(orders.values()) == pytest.approx([1000] * count, rel=0.12)


@pytest.mark.parametrize("count", [1, 2, 3])
def test_addresses_stay_with_their_owner(count: int) -> None:
    reply = reply_with(("other.", count), ("a.", 2))
    orders = {rotate_addresses(reply, port, NOW_S) for port in range(1, 50)}
    assert len(orders) == count
    assert all(dns.message.from_wire(each) == dns.message.from_wire(reply) for each in orders)


@pytest.mark.parametrize("qtype", ["A", "AAAA"])
@pytest.mark.parametrize("qname", ["www.example.", "Web.Example.", "."])
def test_addresses_from_zones_rotate_only_with_the_setting(qname: str, qtype: str) -> None:
    plain = [ask(ZONES, qname, qtype, id=n) for n in range(40)]
    rotated = [ask(ZONES, qname, qtype, settings=ROTATING, id=n) for n in range(40)]
    assert len({reply.answer[-1][0] for reply in plain}) == 1
    assert len({reply.answer[-1][0] for reply in rotated}) == 3
    assert all(lines(reply.answer) == lines(plain[0].answer) for reply in rotated)


def test_other_types_and_the_additional_section_keep_their_order() -> None:
    clients = (Client("192.0.2.53", port) for port in range(1, 20))
    replies = {str(ask(ZONES, "example.", "MX", client, ROTATING, id=0)) for client in clients}
    assert replies == {str(ask(ZONES, "example.", "MX", id=0))}
