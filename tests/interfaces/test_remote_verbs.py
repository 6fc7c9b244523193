"""Every form of every verb, in the session of a remote account that has rights only elsewhere."""

import json
import re

import pytest

from dns_node.features.accounts.accounts import find_actor
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.json_session import JsonSession
from dns_node.interfaces.console.remote_account import RemoteAccount
from dns_node.interfaces.console.session import Session
from dns_node.interfaces.http.searches import RequestLimiter
from tests.interfaces.fake_node import VERBS, FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

MARK = re.compile(r"unseen|198\.51\.100\.")
DATA = (
    "VIEW add kids 198.51.100.0/25",
    "VIEW add unseen 198.51.100.128/25",
    "DEVICE add Tablet 198.51.100.20",
    "ADD: example.com TXT unseen",
    "ADD: www.example.com A 198.51.100.1",
    "ADD: unseen.example.com A 198.51.100.1",
    "ADD: www.example.com A 198.51.100.2 view=kids",
    "ADD: unseen.example TXT unseen",
    "POOL pool.example.com 198.51.100.3",
    "COMMENT www.example.com A unseen",
    "KV SET colour unseen",
    "BLOCK add unseen.test",
    "LOCAL add unseen.lan 198.51.100.9",
    "ROUTE add unseen.corp 198.51.100.53",
    "ACCOUNT add anna zone unseen.example",
    "ADD: own.test TXT own",
)
EXAMPLES = [line for forms in VERBS.forms.values() for form in forms for line in form.examples]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("remote")
    made = FakeNode(folder, data_dir=str(folder))
    for line in DATA:
        assert ask(session_at(made), line).exit_status == 0, line
    made.token = Client(made, "allow read, update, apex, create, drop on own.test").token
    yield made
    made.close()


@pytest.mark.parametrize("kind", [Session, JsonSession])
def test_no_verb_shows_or_changes_the_data_of_others(node, kind):
    actor = find_actor(node.store.shared_snapshot(), node.token, "http", "192.0.2.1")
    account, before = RemoteAccount(node, actor, RequestLimiter().run), _effects(node)
    for line in EXAMPLES:
        talk = Conversation(node, node.features, actor, interface="ctl", remote=account)
        reply = ask(kind(talk), line)
        text = "\n".join(reply.lines)
        assert reply.exit_status in (0, 1) and not MARK.search(text), (line, text)
        assert _effects(node) == before, line
        if kind is JsonSession and reply.exit_status and "BEGIN" not in line:
            assert json.loads(text)["status"] < 500, (line, text)


def _effects(node):
    return node.store.shared_snapshot().revision(), [*node.workers.asked]
