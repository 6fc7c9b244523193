"""Our own zones in a resolution: the answer path has searched them already."""

import dns.flags
import dns.message
import pytest

from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.access import ANYONE
from dns_node.dns.answer.respond import AnswerSettings, Client, Recurse, respond
from dns_node.resolver.cache.cached_replies import PythonMessages
from dns_node.resolver.pipeline.pipeline import Pipeline
from dns_node.resolver.pipeline.shared_questions import SharedQuestion
from dns_node.resolver.question import Question
from dns_node.transports.answering import Answering
from tests.dns.answer.dict_view import view_of, wire
from tests.dns.answer.example_zones import EXAMPLE
from tests.worlds import WORLD

VIEW = view_of(example=EXAMPLE)


class NotedSearches:
    """A reader that counts how often a zone is searched for."""

    def __init__(self, view):
        self._view, self.searches = view, 0

    def enclosing_zone(self, name):
        """Return the zone that encloses *name*."""
        self.searches += 1
        return self._view.enclosing_zone(name)

    def renew(self):
        """Do nothing: there is one revision."""

    reset = renew

    def __getattr__(self, name):
        return getattr(self._view, name)


class NotedResolver:
    """Takes the arguments of a resolution."""

    def resolve(self, _question, _now_s, **arguments):
        """Keep the look-up in our own zones."""
        self.look_up = arguments["local"]


@pytest.mark.parametrize(
    ("qname", "cut"),
    [
        ("www.elsewhere.", None),
        ("away.example.", None),
        ("x.child.example.", "child.example."),
        ("todeleg.example.", "child.example."),
    ],
)
def test_a_question_that_has_left_our_zones_is_not_searched_there_again(qname, cut):
    answering = Answering(Counters(), lambda *_: None, clock=WORLD.clock)
    answering.reader = reader = NotedSearches(VIEW)
    octets = dns.message.make_query(qname, "A", flags=dns.flags.RD).to_wire()
    recurse = respond(octets, VIEW, Client("192.0.2.1", 4), 0.0, AnswerSettings(recursion=ANYONE))
    assert isinstance(recurse, Recurse)
    resolver = NotedResolver()
    clock = type("Clock", (), {"seconds": lambda _: 0.0})()
    pipeline = Pipeline(answering, None, None, PythonMessages(0), resolver, None, clock)
    question = Question(recurse.name, 1)
    pipeline.resolution(SharedQuestion(None), question, local=recurse.local)
    known = resolver.look_up(question)
    assert reader.searches == 0
    searched = resolver.look_up(Question(recurse.name, 1))
    assert reader.searches > 0, "other questions are searched"
    if cut is None:
        assert known is searched is None
    else:
        assert known.entries[0] == [] and known.entries[1][0].owner == wire(cut)
        assert known.entries[1:] == searched.entries[1:]
