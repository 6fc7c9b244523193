"""A node without the Internet: foreign names fail at once, until there is a way again."""

import re
import threading
from collections.abc import Iterator
from pathlib import Path

import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rrset
import pytest

from tests.end_to_end.hierarchy import namespace
from tests.end_to_end.hierarchy.nodes import ResolvingNode
from tests.end_to_end.waiting import eventually
from tests.needs import need

ROOT = "198.18.99.1"
HINTS = f". 3600 NS a.root.\na.root. 3600 A {ROOT}\n"
ANCHOR = ". IN DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D\n"


class Nowhere:
    """What a `ResolvingNode` needs of a hierarchy, with a root server that is not there yet."""

    def __init__(self, folder: Path, space: namespace.Namespace):
        self.folder, self.space, self.prefix = folder, space, space.prefix
        self.is_over = threading.Event()
        self.thread: threading.Thread | None = None

    def hints_file(self) -> Path:
        """Return the file of the root hints."""
        return self._file("hints", HINTS)

    def anchor_file(self) -> Path:
        """Return a file with a trust anchor, which nobody uses."""
        return self._file("anchor", ANCHOR)

    def _file(self, name: str, text: str) -> Path:
        path = self.folder / name
        path.write_text(text)
        return path

    def ask(self, port: int, name: str) -> dns.message.Message:
        """Return the node's reply about *name*."""
        query = dns.message.make_query(name, "A", use_edns=0)
        with self.space.socket() as sock:
            return dns.query.udp(query, "127.0.0.1", 20, port, sock=sock)

    def connect(self) -> None:
        """Have a root server that knows every name, until `close`."""
        self.space.add(ROOT)
        sock = self.space.socket()
        sock.bind((ROOT, 53))
        sock.settimeout(0.1)

        def serve() -> None:
            while not self.is_over.is_set():
                try:
                    octets, peer = sock.recvfrom(4096)
                except TimeoutError:
                    continue
                reply = dns.message.make_response(dns.message.from_wire(octets))
                reply.flags |= dns.flags.AA
                question = reply.question[0]
                if question.rdtype == 2:
                    reply.answer.append(dns.rrset.from_text(".", 60, "IN", "NS", "a.root."))
                else:
                    owner = question.name
                    reply.answer.append(dns.rrset.from_text(owner, 60, "IN", "A", "192.0.2.9"))
                sock.sendto(reply.to_wire(), peer)

        self.thread = threading.Thread(target=serve)
        self.thread.start()

    def close(self) -> None:
        """End the root server, if there is one."""
        self.is_over.set()
        if self.thread is not None:
            self.thread.join()


@pytest.fixture(params=["no route", "silence"])
def nowhere(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Nowhere]:
    """A network without a way out, or one that swallows everything."""
    need("root", "netns")
    with namespace.Namespace() as space:
        if request.param == "silence":
            space.add("198.18.99.2")
            space.run("ip", "route", "add", "default", "dev", "lo", "src", "198.18.99.2")
        made = Nowhere(tmp_path, space)
        yield made
        made.close()


def timeouts(node: ResolvingNode) -> int:
    """Return how many of the node's queries to servers have timed out."""
    [number] = re.findall(r"timeouts (\d+)", node.status(0)["recursion"])
    return int(number)


def test_foreign_names_fail_at_once_until_there_is_a_way_to_the_root(
    nowhere: Nowhere, tmp_path: Path
) -> None:
    node = ResolvingNode(nowhere, tmp_path / "node", workers=2, recursion={"validation": False})  # type: ignore[arg-type]
    try:
        for _ in range(10):
            nowhere.ask(node.port, "localhost.")  # until both workers are up
        first = nowhere.ask(node.port, "first.foreign.")
        assert first.rcode() == dns.rcode.SERVFAIL
        # By either worker: what one has found out both know.
        before = timeouts(node)
        for number in range(10):
            reply = nowhere.ask(node.port, f"n{number}.foreign.")
            assert reply.rcode() == dns.rcode.SERVFAIL
            assert 22 in [int(option.code) for option in reply.options if option.otype == 15]
        # The probes of the root go on meanwhile, and one times out every few seconds.
        assert timeouts(node) - before < 5, "most questions waited for a server"
        nowhere.connect()
        numbers = iter(range(1000))
        eventually(lambda: nowhere.ask(node.port, f"m{next(numbers)}.foreign.").rcode() == 0, 10)
    finally:
        node.stop()
