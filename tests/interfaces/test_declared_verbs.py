"""One declaration gives an action its route, its verb, its help and its JSON output."""

import json
import sys
from typing import Annotated

import msgspec
import pytest

from dns_node.diagnostics.refusal_codes import Code
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.interfaces.console.session import Session
from dns_node.interfaces.http.router import endpoints_of
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.replies import REFUSED
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.features import Feature, Features
from dns_node.service.requests.request import Actor
from tests.interfaces.fake_node import FakeNode, ask


class Greeting(msgspec.Struct):
    text: str


class Greeter:
    def __init__(self, salutation: str):
        self._salutation = salutation

    @action(
        "GET /v1/greetings/{name}",
        Greeting,
        right=Need("read"),
    )
    async def greet(self, call: Call) -> Greeting:
        if call.path["name"] == "nobody":
            raise ActionError.of(Code.NOT_FOUND, "Unknown name.")
        return Greeting(f"{self._salutation} {call.path['name']}")


@form(Verb("GREET", "greet somebody", topic=Topic.CONSOLE), "NAME", "greet somebody")
def greet(name: Annotated[str, Kind("NAME")]) -> Invocation:
    return Invocation(Greeter.greet, {"name": name}, render=lambda found, call: [found.text])


@pytest.fixture
def talk(node: FakeNode) -> Conversation:
    features = Features(
        [Feature("greetings", (Greeter, sys.modules[__name__]))], salutation="hello"
    )
    return Conversation(node, features, Actor("ctl"))


def test_text_and_json_show_the_result_of_the_action_that_has_the_route(talk):
    assert [each.path for each in endpoints_of(talk.features)] == ["/v1/greetings/{name}"]
    assert ask(Session(talk), "greet ada").lines == ("hello ada",)
    assert json.loads("".join(ask(JsonSession(talk), "greet ada").lines)) == {"text": "hello ada"}


def test_help_lists_the_verb_and_a_wrong_number_of_words_shows_its_usage(talk):
    for line in ("HELP GREET", "GREET", "GREET ada bob"):
        assert "GREET NAME" in "\n".join(ask(Session(talk), line).lines)


def test_an_error_of_the_action_is_a_refusal_in_text_and_in_json(talk):
    assert ask(Session(talk), "GREET nobody").exit_status == REFUSED
    assert json.loads("".join(ask(JsonSession(talk), "GREET nobody").lines))["status"] == 404


def test_the_verb_needs_the_right_of_the_action(talk):
    talk.actor = Actor("ctl", "guest", rules=())
    assert ask(Session(talk), "GREET ada").exit_status == REFUSED
