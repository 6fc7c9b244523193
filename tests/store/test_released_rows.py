"""During an upgrade, all members must store the same octets, or their digests would differ."""

import msgspec

from dns_node.store.history import HistoryRow, compose_history
from dns_node.store.rows import AccountRow, compose_row


def test_an_account_without_links_has_the_fields_of_schema_13():
    stored = compose_row(AccountRow("hash", ("allow all",), "console"))
    assert stored == msgspec.msgpack.encode(
        ["hash", ["allow all"], "console", "", False, 0, [], ""]
    )


def test_a_history_row_without_ids_has_the_fields_of_schema_13():
    stored = compose_history(HistoryRow(1, 2, "http", "anna", "", ()))
    assert stored == msgspec.msgpack.encode([1, 2, "http", "anna", "", [], [], [], "", []])
