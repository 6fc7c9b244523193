"""Outcomes expire by age only where a retry stays safe."""

from contextlib import closing

from msgspec.structs import replace

from dns_node.cluster.operations.command import Rejected, new_operation_id
from dns_node.cluster.operations.evaluate import TOO_OLD
from dns_node.cluster.operations.expiry import Expire
from dns_node.cluster.operations.key_values import PutKey
from dns_node.store.audit import audit
from tests.cluster.operations.commands import Store, command


def test_no_retry_takes_effect_again_after_outcomes_have_expired(tmp_path):
    dated = command(PutKey("k", "dated"), operation_id=new_operation_id(0, bytes(10)))
    keyed = command(PutKey("k", "keyed"), operation_id=b"\xff" * 16)
    update = replace(keyed, operation_id=b"\xff" * 15 + b"u", interface="dns")
    with closing(Store(tmp_path)) as store:
        outcome = store.apply(dated, keyed)
        store.apply(update)
        store.do(PutKey("k", "latest"))
        store.do(Expire(outcomes_index=99))
        store.writer.collect_garbage(100)
        assert not any(store.reader.operation_row(each.operation_id) for each in (dated, update))
        assert (store.apply(dated), store.apply(keyed)) == (TOO_OLD, outcome)
        assert store.reader.value("k") == "latest"
        assert not list(audit(store.reader))


def test_nothing_expires_while_a_member_runs_an_older_release(tmp_path):
    with closing(Store(tmp_path)) as store:
        store.schema = Expire.since - 1
        assert isinstance(store.do(Expire(outcomes_index=1)), Rejected)
