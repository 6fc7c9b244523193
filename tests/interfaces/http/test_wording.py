"""Refusals are whole sentences, without the terms of libraries and rules."""

import re
from datetime import date, datetime
from typing import Annotated, Literal

import msgspec
import pytest
from msgspec import Meta, Struct

from dns_node.diagnostics.decoding_errors import describe_decoding_error, pointer_of
from dns_node.diagnostics.errors import CUT_SHORT
from dns_node.service.access.refusals import describe_need
from dns_node.service.access.rules import VERBS, Need
from dns_node.service.requests.mass_removal import HINT
from dns_node.service.requests.rights import PROBLEMS_MAX
from tests.interfaces.http.conftest import Client
from tests.interfaces.http.test_reply_messages import said

RAW = re.compile(r"[`$<>]|Expected|Invalid|Object|\?\.|\b(int|str|array|enum|regex)\b")
PLAIN_VERBS = {"read", "update", "create", "drop", "transfer"}
WWW = {"do": "add", "name": "www.a.test", "type": "A", "records": ["192.0.2.1"]}


class Server(Struct, forbid_unknown_fields=True):
    port: int


@pytest.mark.parametrize(("kind", "value", "fact"), [
    (Annotated[int, Meta(le=65535)], 70000, "65535"),
    (Annotated[int, Meta(ge=5)], 0, "5"),
    (Annotated[float, Meta(gt=0.5)], 0, "0.5"),
    (Annotated[float, Meta(lt=90)], 99, "90"),
    (Annotated[int, Meta(multiple_of=7)], 8, "7"),
    (Annotated[str, Meta(max_length=3)], "long", "3"),
    (Annotated[str, Meta(min_length=1)], "", ""),
    (Annotated[str, Meta(pattern="^a$")], "b", ""),
    (Annotated[list[int], Meta(min_length=3)], [], "3"),
    (Annotated[dict[str, int], Meta(max_length=0)], {"a": 1}, "0"),
    (Annotated[datetime, Meta(tz=True)], "2030-01-01T00:00:00", ""),
    (dict[Annotated[str, Meta(max_length=3)], int], {"long": 1}, "3"),
    (dict[str, int], {"a": "b"}, ""),
    (tuple[int, int, int], [1], "3"),
    (int | list[int] | None, "a", ""),
    (Literal["on", "off"], "maybe", "maybe"),
    (Literal[1, 2], 7, "7"),
    (date, "soon", ""),
    (bytes, "?", ""),
    (Server, {}, "port"),
    (Server, {"port": 1, "prot": 2}, "prot"),
])  # fmt: skip
def test_each_kind_of_constraint_is_reworded_with_its_place(kind, value, fact):
    outer = msgspec.defstruct("Outer", [("servers", list[kind])])
    with pytest.raises(msgspec.ValidationError) as caught:
        msgspec.json.decode(msgspec.json.encode({"servers": [value]}), type=outer)
    text = describe_decoding_error(caught.value)
    assert not RAW.search(text) and "servers" in text and fact in text
    assert pointer_of(caught.value).startswith("/servers/0")


@pytest.mark.parametrize(("method", "target", "body"), [
    ("GET", "/v1/zones?limit=0", None),
    ("POST", "/v1/changes", {"changes": [{**WWW, "ttl": -1}]}),
    ("POST", "/v1/changes", {"changes": [{**WWW, "type": "AA"}]}),
    ("PUT", "/v1/pools/www.a.test", {"members": [{"address": "::1"}], "check": {"port": 70000}}),
])  # fmt: skip
def test_a_wrong_value_is_refused_in_plain_words(client, method, target, body):
    status, refusal = client.ask(method, target, body)
    assert status == 422 and not RAW.search(refusal["detail"])


@pytest.mark.parametrize("verb", sorted(VERBS.keys() - PLAIN_VERBS))
def test_a_right_that_is_no_verb_is_described_and_its_rule_named(verb):
    text = describe_need(Need(verb, "a.test"))
    assert f"allow {verb}" in text and not text.startswith(f"{verb} a.test")


def test_a_warning_that_becomes_a_refusal_ends_before_its_hint(node):
    for line in "VIEW add lan 10.1.0.0/16", "VIEW add lab 10.2.0.0/16", "ADD: a.test A 192.0.2.1":
        said(node, line)
    said(node, "VIEW set lan zones add a.test force")
    assert f". {HINT}" in said(node, "ADD: www.a.test A 192.0.2.2 view=lab", status=1)


@pytest.mark.parametrize(("address", "status"), [("192.0.2.1", 403), ("192.0.2", 422)])
def test_a_refusal_says_when_it_leaves_out_reasons(node, client, address, status):
    client.ask("POST", "/v1/changes", {"changes": [WWW]})
    reader = Client(node, "allow read", "allow update on b.test", name="reader")
    for count, is_cut in (PROBLEMS_MAX - 1, False), (PROBLEMS_MAX + 1, True):
        edits = [{**WWW, "name": f"h{n}.a.test", "records": [address]} for n in range(count)]
        found, refusal = reader.ask("POST", "/v1/changes", {"changes": edits})
        assert found == status
        assert (refusal["problems"][-1]["detail"] == CUT_SHORT.what) == is_cut
