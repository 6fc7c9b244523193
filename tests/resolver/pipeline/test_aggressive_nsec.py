"""The setting `recursion.aggressive_nsec`, in Python and in the native core."""

from pathlib import Path

from dns_node.wire.codes import NXDOMAIN
from tests.resolver.pipeline.clients import ask
from tests.resolver.pipeline.test_native_signed import SignedUpstream
from tests.resolver.pipeline.upstream import stub
from tests.transports.conftest import data_path
from tests.transports.worker_process import WorkerProcess, settings_of

__all__ = ["data_path"]


def is_covered_name_asked(worker: WorkerProcess, server: SignedUpstream) -> bool:
    """Return whether *server* is asked about a name that a cached NSEC record covers."""
    assert ask(worker, "absent1.example.").rcode() == NXDOMAIN
    before = len(server.asked)
    assert ask(worker, "absent2.example.").rcode() == NXDOMAIN
    return len(server.asked) > before


def test_rfc8198_is_on_by_default_and_can_be_switched_at_run_time(
    own_zones: Path, data_path: str, tmp_path: Path
) -> None:
    with SignedUpstream() as server:
        anchors = tmp_path / "anchors"
        anchors.write_text("".join(f"example. IN DS {rdata}\n" for rdata in server.zone.ds()))
        keys = {"validation": True, "trust_anchors": str(anchors)}
        with WorkerProcess(own_zones, **stub(server, **keys)) as worker:
            assert not is_covered_name_asked(worker, server)
            for is_on in (False, True):
                settings = settings_of(**stub(server, aggressive_nsec=is_on, **keys))
                worker.send({"do": "settings", "settings": settings})
                assert is_covered_name_asked(worker, server) is not is_on
