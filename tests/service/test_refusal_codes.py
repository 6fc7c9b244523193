"""Refusal codes reach HTTP clients and other members, including those of older releases."""

import msgspec
import pytest

from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.stored_messages import Reason
from dns_node.interfaces.refusal_statuses import problem_document
from dns_node.service.actions.errors import ActionError
from dns_node.service.changes.leader_messages import Denied, encode, parse_decisions
from dns_node.service.reports.answer import OverrideHint, Refused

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
    refused = Refused(
        code,
        (Problem("", Reason.SOA_REMOVAL.message("a."), Hint("a", "b"), 2),),
        (OverrideHint("force", "make it"),),
        rcode=8,
    )
    assert parse_decisions(encode(Denied.of(refused)))[0].to_refused() == refused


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
    del sent[1]["values"], sent[1]["problems"][0]["change"]  # Older releases skip unknown fields.
    assert sent == ["denied", older | {"code": code.name}]
    for received in (older, older | {"code": "OF_A_LATER_RELEASE"}):
        found = parse_decisions(encode(["denied", received]))[0].to_refused()
        assert (found.code, found.reasons) == (code, refused.reasons)


def test_older_releases_exchange_a_message_and_its_place_as_text() -> None:
    refused = Refused(Code.CONFLICT, (Problem("", Reason.NO_ZONE.message("a."), change=2),))
    (sent,) = msgspec.msgpack.decode(encode(Denied.of(refused)))[1]["problems"]
    assert (sent["where"], sent["what"]) == ("change 2", Reason.NO_ZONE.line("a."))
    assert (
        parse_decisions(encode(["denied", RELEASED | {"problems": [sent]}]))[0].to_refused()
        == refused
    )
