"""RRsets in unusual forms mean what their sender expects, or are refused."""

import asyncio

import pytest

from dns_node.integrations.powerdns.rrsets import read_rrsets
from dns_node.service.actions.errors import ActionError
from dns_node.wire.names import parse_name
from tests.interfaces.programs import rrset
from tests.worlds import InlineReactor

NAME = "x.a.test."


def read(given):
    return asyncio.run(read_rrsets(InlineReactor(), [given], parse_name("a.test."), 1000))[0]


def with_flags(*flags):
    return rrset(NAME, "A", records=[{"content": "192.0.2.1", "disabled": each} for each in flags])


@pytest.mark.parametrize("flag", [1, "1", "true", "True"])
def test_other_forms_of_true_disable_a_record(flag):
    assert read(with_flags(flag)) == read(with_flags(True))


@pytest.mark.parametrize("flag", [0, "0", "false", "", None])
def test_other_forms_of_false_serve_a_record(flag):
    assert read(with_flags(flag)) == read(with_flags(False))


@pytest.mark.parametrize("number", ["60", 60.0])
def test_numbers_may_be_strings_or_floats(number):
    comments = [{"content": "c", "account": "", "modified_at": number}]
    edit = read(rrset(NAME, "A", "192.0.2.1", ttl=number, comments=comments))
    assert (edit.ttl_s, edit.comments[0].modified_at) == (60, 60)


@pytest.mark.parametrize("ending", [" ; DKIM key", ";"])
def test_a_zone_file_comment_is_not_shown_as_content(ending):
    content = '"a\\";b"'
    assert read(rrset(NAME, "TXT", content + ending)) == read(rrset(NAME, "TXT", content))


@pytest.mark.parametrize(
    "given",
    [
        with_flags("perhaps"),
        with_flags(True, False),
        rrset(NAME, "TXT", '"v=DKIM1"; p=abc'),
        rrset(NAME, "A", "192.0.2.1;192.0.2.2"),
        rrset("@.a.test.", "A", "192.0.2.1"),
    ],
)
def test_what_would_not_be_served_as_meant_is_refused(given):
    with pytest.raises(ActionError):
        read(given)


def test_a_name_with_an_at_sign_can_still_be_removed():
    assert read(rrset("@.a.test.", "A")).rdatas == ()


def test_replacing_with_no_records_deletes_the_comments():
    assert read(rrset(NAME, "A")).comments == ()


def test_a_disabled_address_is_shown_in_canonical_form():
    records = [{"content": "2001:DB8:0::2", "disabled": True}]
    assert read(rrset(NAME, "AAAA", records=records)).disabled == ("2001:db8::2",)
