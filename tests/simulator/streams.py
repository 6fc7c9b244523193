"""Real sockets and pipes, whose blocking calls give way to others."""

import io
import os
import socket
from contextlib import suppress
from select import PIPE_BUF, POLLIN, POLLOUT

from tests.simulator.scheduler import Scheduler


class Socket(socket.socket):
    """A socket whose time-out is in simulated time. On loopback, `connect` does not wait."""

    def __init__(self, scheduler: Scheduler, family=-1, kind=-1, fileno=None):
        super().__init__(family, kind, fileno=fileno)
        self._scheduler = scheduler
        if self.type == socket.SOCK_STREAM and self.family != socket.AF_UNIX:
            # Nagle's algorithm waits for real timers.
            self.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def _await(self, event):
        timeout_s = self.gettimeout()
        if timeout_s == 0 or self.fileno() < 0:
            return
        if not self._scheduler.wait_for_io({self.fileno(): event}, timeout_s):
            raise TimeoutError("timed out")

    def accept(self):
        self._await(POLLIN)
        connection, peer = super().accept()
        return Socket(self._scheduler, fileno=connection.detach()), peer

    def recv(self, *arguments):
        self._await(POLLIN)
        return super().recv(*arguments)

    def recv_into(self, *arguments):
        self._await(POLLIN)
        return super().recv_into(*arguments)

    def recvfrom(self, *arguments):
        self._await(POLLIN)
        return super().recvfrom(*arguments)

    def recvmsg(self, *arguments):
        self._await(POLLIN)
        return super().recvmsg(*arguments)

    def send(self, octets, flags=0):
        self._await(POLLOUT)
        return super().send(octets, flags | socket.MSG_DONTWAIT)

    def sendall(self, octets, flags=0):
        rest = memoryview(octets)
        while rest:
            rest = rest[self.send(rest, flags) :]


class Pipe(io.RawIOBase):
    """One end of a pipe, or a file."""

    def __init__(self, scheduler: Scheduler, descriptor: int):
        self._scheduler, self._descriptor = scheduler, descriptor

    def fileno(self):
        return self._descriptor

    def readable(self):
        return True

    def writable(self):
        return True

    def readinto(self, buffer):
        self._scheduler.wait_for_io({self._descriptor: POLLIN})
        return os.readv(self._descriptor, [buffer])

    def write(self, octets):
        self._scheduler.wait_for_io({self._descriptor: POLLOUT})
        return os.write(self._descriptor, octets[:PIPE_BUF])

    def close(self):
        if not self.closed:
            with suppress(OSError):
                os.close(self._descriptor)
        super().close()
