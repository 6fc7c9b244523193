"""Questions share the lookups of name server addresses, and FLUSH removes their results."""

import pytest

from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.resolver.flushing import flush
from tests.resolver.scenario.player import Player
from tests.resolver.scenario.script import parse

BURST = """# Twenty questions arrive before the hoster answers.
zone . at 198.41.0.4
zone com. at 192.0.2.1
  site NS a.hoster.
  site NS b.hoster.
  site NS c.hoster.
zone hoster. at 198.18.0.1,198.18.0.2,198.18.0.3,198.18.0.4,198.18.0.5
  * A 192.0.2.9
zone site.com. at 192.0.2.9 undelegated
  * A 192.0.2.80
server 198.18.*: slow 0.3 zone
flood 20 n{i}.site.com. A 0.2
"""


@pytest.mark.usefixtures("both_paths")
def test_a_burst_of_questions_shares_the_queries_of_one_lookup():
    player = Player(parse("burst", BURST))
    player.play()
    assert all(exchange.outcome.answer for exchange in player.exchanges)
    queries = {query for exchange in player.exchanges for query in exchange.log}
    alone = Player(parse("one", BURST.replace("flood 20", "flood 1")))
    alone.play()
    assert {query for query in queries if "hoster" in query[2]} <= set(alone.exchanges[0].log)


@pytest.mark.usefixtures("both_paths")
@pytest.mark.parametrize("what", ["name", "subtree", "type"])
def test_a_flushed_address_is_looked_up_again(what):
    player = Player(parse("burst", BURST))
    player.play()
    for name in map(parse_name, ("a.hoster.", "b.hoster.", "c.hoster.")):
        match what:
            case "name":
                flush(player.resolver.invalidations, "name", name)
            case "subtree":
                flush(player.resolver.invalidations, "subtree", name)
            case "type":
                flush(player.resolver.invalidations, "type", rrtype=A)
    exchange = player.ask("www.site.com.", "A")
    assert player.finish(exchange).answer
    assert any(query[0].startswith("198.18.") for query in exchange.log)
