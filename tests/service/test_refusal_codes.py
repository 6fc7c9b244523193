"""Refusal codes reach HTTP clients and other members, including those of older releases."""

import msgspec
import pytest

from dns_node.diagnostics.refusal_codes import Code
from dns_node.interfaces.refusal_statuses import problem_document
from dns_node.service.actions.errors import ActionError
from dns_node.service.changes.answer import OverrideHint, Refused
from dns_node.service.changes.leader_messages import Denied, encode, parse_decision

RELEASED = {
    "problems": [{"where": "", "what": "No.", "cure": ""}],
    "needs_force": False,
    "is_temporary": False,
    "is_forbidden": False,
    "ways": [],
    "rcode": 0,
}


@pytest.mark.parametrize("code", Code)
def test_every_code_has_an_http_status(code: Code) -> None:
    assert problem_document(ActionError.of(code, "No.")).status >= 400


@pytest.mark.parametrize("code", Code)
def test_a_refusal_of_the_leader_arrives_whole(code: Code) -> None:
    refused = Refused(code, (), (OverrideHint("force", "make it"),), rcode=8)
    assert parse_decision(encode(Denied.of(refused))).to_refused() == refused


@pytest.mark.parametrize(
    ("code", "flags"),
    [
        (Code.CONFLICT, {}),
        (Code.NEEDS_FORCE, {"needs_force": True}),
        (Code.UNAVAILABLE, {"is_temporary": True}),
        (Code.FORBIDDEN, {"is_forbidden": True}),
    ],
)
def test_other_releases_agree_through_the_flags(code: Code, flags: dict[str, bool]) -> None:
    refused, older = Refused.because(code, "No."), RELEASED | flags
    sent = msgspec.msgpack.decode(encode(Denied.of(refused)))
    assert sent == ["denied", older | {"code": code.name}]
    for received in (older, older | {"code": "OF_A_LATER_RELEASE"}):
        assert parse_decision(encode(["denied", received])).to_refused() == refused
