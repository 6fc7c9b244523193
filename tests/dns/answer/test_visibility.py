"""A zone is private as soon as the store lists it, even while the settings of a node are older."""

from dns_node.config.private_zones import Privacy
from dns_node.config.views_section import ViewSection
from dns_node.dns.answer.visibility import PUBLIC, ZoneVisibility
from dns_node.wire.names import parse_name

OLD, NEW = parse_name("old.example"), parse_name("new.example")
VIEWS = ZoneVisibility(
    [ViewSection(name="office", zones=("old.example",)), ViewSection(name="lab")]
)


def viewers(visibility, apex):
    return {name for name in (PUBLIC, "office", "lab") if visibility.is_visible(apex, name)}


def test_a_newly_private_zone_is_hidden_from_every_view_that_does_not_list_it():
    visibility = VIEWS.hiding(Privacy(frozenset({OLD, NEW})))
    assert viewers(visibility, NEW) == set()
    assert viewers(visibility, OLD) == {"office"}


def test_a_zone_that_is_no_longer_listed_is_visible_to_all_views_again():
    visibility = VIEWS.hiding(Privacy(frozenset({OLD, NEW}))).hiding(Privacy(frozenset({OLD})))
    assert viewers(visibility, NEW) == {PUBLIC, "office", "lab"}
