"""The changes of one log entry share a wait for the other members."""

from types import SimpleNamespace

from twisted.internet.defer import Deferred

from dns_node.service.changes.replicated_store import VisibilityWaits
from dns_node.service.reports.answer import Visibility
from tests.service.test_leader_service import start


def test_a_wait_is_shared_only_within_one_entry_mode_and_iteration():
    asked, soon = [], []
    replica = SimpleNamespace(
        progress=SimpleNamespace(find_entry=lambda revision: revision // 10),
        access=SimpleNamespace(calls=SimpleNamespace(call_soon=soon.append)),
        wait_visible=lambda *_: asked.append(Deferred()) or asked[-1],
    )

    async def find_behind(revision, nodes, timeout_s):
        return ["1"] if revision == 11 else []

    waits = VisibilityWaits(replica, lambda node: node == "2", lambda: 5.0, lambda: 0.0)
    waits.serving_waits.append(find_behind)
    wanted = (10, "all"), (11, "all"), (20, "all"), (12, "quorum")
    results = [start(waits.wait(*each)) for each in wanted]
    asked[0].callback((("0", "1", "2"), (), ()))
    served, late = Visibility(("0", "1"), (), ("2",)), Visibility(("0",), ("1",), ("2",))
    assert results == [[served], [late], [], []]
    assert start(waits.wait(13, "all")) == [served]
    for each in soon:
        each()
    assert (start(waits.wait(14, "all")), len(asked)) == ([], 4)
