"""A feed notices damage to its file, and writes it again although the source is unchanged."""

import pytest

from dns_node.resolver.feeds.feeds import FeedContext
from dns_node.resolver.feeds.list_feed import ListFeed
from dns_node.resolver.feeds.policy_feed import DefinitionsFeed
from dns_node.resolver.feeds.zone_feeds import FileFeed
from tests.file_damage import flipped, ruined
from tests.worlds import WORLD

SERVICES = '{"blocked_services": [{"id": "ads", "rules": ["||ads.example^"]}]}'


@pytest.mark.parametrize("kind", [ListFeed, FileFeed, DefinitionsFeed])
def test_a_damaged_file_is_written_again(tmp_path, kind):
    source, directory = tmp_path / "list", tmp_path / "data" / "policy"
    directory.mkdir(parents=True)
    source.write_text(SERVICES if kind is DefinitionsFeed else "ads.example\n")
    source.chmod(0o644)
    where = (str(source),) if kind is FileFeed else (source.as_uri(), 3600)
    feed = kind(FeedContext(WORLD, directory), "list.", *where)
    feed.turn()
    [path] = [*directory.glob("*.rules"), *directory.glob("*.services")]
    good = path.read_bytes()
    for octets in [*ruined(good), *(good[:-60] + end for end in flipped(good[-60:], 61))]:
        path.write_bytes(octets)
        assert feed.discard_if_damaged()
        feed.turn()
        assert not feed.discard_if_damaged() and path.stat().st_size == len(good)
