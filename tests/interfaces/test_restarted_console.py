"""A console that follows another one on the same input goes on exactly, or not at all."""

import io
import os
import threading

from twisted.internet import reactor
from twisted.internet.task import deferLater

from dns_node.interfaces.console.console import INPUT_IGNORED, Console
from tests.driver.scripts import reported_range
from tests.interfaces.fake_node import session_at
from tests.interfaces.test_listeners import InterfaceTest, in_thread
from tests.interfaces.test_scripts import ONE, TWO, keys


class RestartTest(InterfaceTest):
    """The input is a FIFO."""

    def begin(self) -> None:
        """Start the first console."""
        os.mkfifo(self.folder / "fifo")
        self.checkpoint = self.folder / "checkpoint"
        self.open_input()
        self.start()

    async def end(self) -> None:
        """Stop it."""
        self.console.stop()
        self.writer.close()
        self.reader.close()

    def open_input(self) -> None:
        self.reader = open(os.open(self.folder / "fifo", os.O_RDONLY | os.O_NONBLOCK), "rb")  # noqa: SIM115
        self.open_writer()

    def open_writer(self) -> None:
        self.writer = open(self.folder / "fifo", "wb", buffering=0)  # noqa: SIM115

    def start(self) -> None:
        self.out = io.StringIO()
        self.console = Console(
            reactor,
            session_at(self.node),
            on_quit=lambda: None,
            checkpoint_file=str(self.checkpoint),
            descriptor=self.reader.fileno(),
            out=self.out,
        )
        self.console.start()

    async def until(self, condition) -> None:
        while not condition():
            await deferLater(reactor, 0.005)

    async def run_lines(self, text: str, shown: str) -> None:
        """Write *text*, and wait until the output contains *shown*."""
        self.writer.write(text.encode())
        await self.until(lambda: shown in self.out.getvalue())

    async def stop(self) -> None:
        await self.console.finish(is_restart=True)
        self.console.stop()

    async def assert_ignored(self, done: int, rest: str = f"{TWO}\nCOMMIT\n") -> None:
        self.writer.write(rest.encode())
        await self.until(lambda: self.node.alarms.is_on(INPUT_IGNORED))
        assert reported_range(self.out.getvalue()) == (done, done)
        assert "two" not in keys(self.node)

    async def restart_after(self, text: str, shown: str = "OK") -> None:
        await self.run_lines(text, shown)
        await self.stop()
        self.start()

    async def test_an_idle_console_goes_on_and_keeps_counting(self) -> None:
        await self.restart_after(f"{ONE}\n")
        await self.restart_after("KV SET three 3\nBEGIN\n", "Transaction")
        await self.assert_ignored(2)

    async def test_the_rest_of_a_dry_run_is_not_applied(self) -> None:
        await self.restart_after("BEGIN dry-run\n", "Transaction")
        await self.assert_ignored(0)

    async def test_the_rest_of_a_line_is_not_run(self) -> None:
        await self.restart_after(f"{ONE}\n# ")
        await self.assert_ignored(1)

    async def test_the_rest_of_a_continued_record_is_not_run(self) -> None:
        await self.restart_after(f"{ONE}\nADD: example.com MX (\n")
        await self.assert_ignored(1)

    async def test_a_fifo_that_everybody_has_closed_is_a_new_input(self) -> None:
        await self.run_lines("BEGIN\n", "Transaction")
        await self.stop()
        await self.end()
        await in_thread(self.console._thread.join)  # Its poll keeps the FIFO open.
        self.open_input()
        self.start()
        await self.run_lines(f"{TWO}\n", "OK")

    async def test_the_next_writer_of_a_fifo_is_heard(self) -> None:
        self.writer.write(ONE.encode())
        self.writer.close()
        await self.until(lambda: keys(self.node))
        self.open_writer()
        self.writer.write(f"{TWO}\n".encode())
        await self.until(lambda: "two" in keys(self.node))

    async def test_the_next_writer_does_not_complete_a_transaction(self) -> None:
        self.writer.write(b"BEGIN\n")
        self.writer.close()
        await self.until(lambda: "REFUSED" in self.out.getvalue())
        self.open_writer()
        await self.assert_ignored(0)

    async def test_no_line_runs_without_a_checkpoint(self) -> None:
        await self.stop()
        self.checkpoint = self.folder / "missing" / "checkpoint"
        self.start()
        await self.assert_ignored(0)

    async def test_the_store_shows_how_far_lines_without_replies_got(self) -> None:
        await self.run_lines("ADD: example.com A 192.0.2.1\n", "OK")
        has_crashed, revision = threading.Event(), self.node.machine.revision()
        self.addCleanup(has_crashed.set)
        self.out.write = lambda text: has_crashed.wait()
        self.writer.write(
            "".join(f"ADD: h{n}.example.com A 192.0.2.1\n" for n in range(9)).encode()
        )
        await self.until(lambda: self.node.machine.revision() == revision + 9)
        self.console.stop()
        self.start()
        await self.until(lambda: self.out.getvalue().startswith("UNKNOWN"))
        with self.assertLogs("dns_node.control") as logged:
            await self.console.narrow_report()
        assert reported_range(logged.output[0]) == (10, 10)

    async def test_a_closed_output_stops_no_line(self) -> None:
        self.out.close()
        with self.assertLogs("dns_node.control"):
            for count, line in enumerate((ONE, TWO), 1):
                self.writer.write(f"{line}\n".encode())
                await self.until(lambda count=count: len(keys(self.node)) == count)
