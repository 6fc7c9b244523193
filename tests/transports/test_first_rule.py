"""A worker without an exchange process refuses an update only after its node has caught up."""

import dns.rcode
import dns.tsig
import dns.update
import pytest

from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.client import Client
from dns_node.transports.answering import Answering
from dns_node.transports.framing import frame
from tests.worlds import WORLD

LOCAL = "127.0.0.1", 53


class Link:
    """Leads to an exchange process that accepts everything, once it *is_offered*."""

    def __init__(self):
        self.is_offered, self.catch_ups = False, []

    def is_there(self):
        return self.is_offered

    def catch_up(self, done):
        self.catch_ups.append(done)

    def begin(self, client, octets, take, finish, reply):
        take(frame(octets[:2] + b"\xa8" + bytes(9)))
        finish(True)
        return self


@pytest.mark.parametrize("key", [None, dns.tsig.Key("ddns", bytes(32))], ids=["unsigned", "signed"])
@pytest.mark.parametrize(
    ("is_current", "is_offered", "rcode"),
    [(True, True, "NOERROR"), (True, False, "NOTAUTH"), (False, False, "SERVFAIL")],
)
def test_the_state_after_the_catch_up_decides(key, is_current, is_offered, rcode):
    link, replies = Link(), []
    answering = Answering(
        Counters(), lambda text, error: pytest.fail(text), link=link, clock=WORLD.clock
    )
    octets = dns.update.UpdateMessage("example.com", keyring=key).to_wire()
    answering.begin()
    decision = answering.answer(octets, Client("192.0.2.1", 5353), LOCAL)
    answering.reply_later(decision, octets, LOCAL, replies.append)
    answering.end()
    assert not replies
    link.is_offered = is_offered
    link.catch_ups.pop()(is_current)
    assert [dns.rcode.to_text(each[3] & 15) for each in replies] == [rcode]
