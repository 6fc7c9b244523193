"""Decoding and editing stored notes, which users may have written as keys."""

import pytest

from dns_node.cluster.operations.note_values import RecordNote, parse_note, text_of, with_lines

NESTED = pytest.param('{"a":' + "[" * 5000 + "]" * 5000 + "}", id="nested")


@pytest.mark.parametrize("value", [None, "", "text", "[]", NESTED])
def test_a_malformed_note_is_empty(value):
    assert parse_note(value, RecordNote) == RecordNote()


def test_a_malformed_field_does_not_hide_the_others():
    value = '{"comments":7,"disabled":["::1"],"ttl_s":5,"other":1}'
    assert parse_note(value, RecordNote) == RecordNote(disabled=("::1",), ttl_s=5)


def test_brackets_in_a_comment_are_text():
    assert text_of(with_lines(None, ["[{" * 300], "me", 1)) == "[{" * 300


def test_setting_a_comment_preserves_the_other_fields_octet_for_octet():
    assert with_lines('{"other": [1, 2.50],"ttl_s":"x"}', ["why"], "me", 1) == (
        '{"comments":[{"account":"me","content":"why","modified_at":1}],'
        '"other":[1, 2.50],"ttl_s":"x"}'
    )
