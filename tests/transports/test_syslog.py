"""The query log goes to syslog, and no receiver can hold up the answers."""

import json
import socket
from contextlib import closing

import msgspec
import pytest

from dns_node.control.worker_control import RunRequest
from dns_node.query_log.events import Lines, PartlyWrittenError
from dns_node.query_log.syslog import Syslog
from dns_node.system import pipe
from tests.transports.test_kept_queries import ask
from tests.transports.test_logs import until
from tests.transports.worker_process import DEADLINE_S, WorkerProcess
from tests.worlds import WORLD

LINE = Lines(b"{}\n", 1)


def listen(address, family=socket.AF_UNIX):
    receiver = socket.socket(family, socket.SOCK_DGRAM)
    receiver.bind(str(address) if family == socket.AF_UNIX else address)
    receiver.settimeout(DEADLINE_S)
    return receiver


def failures(worker):
    pipe.send(worker.pair.far, msgspec.to_builtins(RunRequest(1)) | {"verb": "logs"})
    return json.dumps(worker.receive())


def test_a_missing_receiver_is_reported_until_it_is_there(data_directory, tmp_path):
    with WorkerProcess(data_directory, logging={"syslog": str(tmp_path / "log")}) as worker:
        ask(worker, 'a\\010<0>\\027\\".example')
        until(lambda: worker.count()["log_dropped"] == 1)
        assert "logging.syslog" in failures(worker)
        with listen(tmp_path / "log") as receiver:
            until(lambda: "logging.syslog" not in failures(worker))
            header, _, line = receiver.recv(4096).decode("ascii").partition(" ")
    assert header == "<30>dns-node-queries:" and line.isprintable()
    assert json.loads(line)["name"] == 'a\\010<0>\\027\\".example.'


def test_no_line_is_lost_to_a_receiver_that_was_restarted(tmp_path):
    with closing(Syslog(WORLD, str(tmp_path / "log"))) as log:
        for _ in range(2):
            with listen(tmp_path / "log") as receiver:
                log.write([LINE])
                assert receiver.recv(99).endswith(b"{}")
            (tmp_path / "log").unlink()


def test_only_the_lines_that_a_stuck_receiver_lacks_count_as_lost(tmp_path):
    with listen(tmp_path / "log") as receiver, closing(Syslog(WORLD, str(tmp_path / "log"))) as log:
        with pytest.raises(PartlyWrittenError) as caught:
            log.write([LINE] * 5000)
        for _ in range(5000 - len(caught.value.rest)):
            receiver.recv(99)
        log.write([Lines(b"[]\n", 1)])
        assert receiver.recv(99).endswith(b"[]")


def test_udp_reaches_a_host_and_notices_that_it_has_stopped_listening():
    with listen(("127.0.0.1", 0), socket.AF_INET) as receiver:
        log = Syslog(WORLD, f"127.0.0.1:{receiver.getsockname()[1]}")
        log.write([LINE])
        assert receiver.recv(99).endswith(b"{}")
    for lines in ([LINE, LINE], [LINE], [LINE]):
        with pytest.raises(PartlyWrittenError):
            log.write(lines)
