"""Refusal codes reach HTTP clients and other members."""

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


def test_an_unknown_code_of_a_later_release_is_a_conflict() -> None:
    sent = msgspec.msgpack.decode(encode(Denied.of(Refused.because(Code.FORBIDDEN, "No."))))
    sent[1]["code"] = "OF_A_LATER_RELEASE"
    assert parse_decisions(encode(sent))[0].to_refused().code is Code.CONFLICT
