"""The messages on a worker's control channel, which the node and the supervisor share."""

from collections.abc import Sequence
from typing import Any, Final, Literal

import msgspec

LAN_SETTINGS: Final = "MAC addresses, connected networks"
"""The item of `Ready.unapplied` that means that the worker can't read netlink."""


class Command(msgspec.Struct, frozen=True, tag_field="do"):
    """A message that tells a worker to do something."""


class OpenGeneration(Command, frozen=True, tag="generation"):
    """Open the store's newest generation, and read its domain sets. Reply unless *token* is 0."""

    token: int = 0


class FollowExchange(Command, frozen=True, tag="exchange"):
    """Tells a worker that the process for transfers and dynamic updates was enabled or disabled, or
    that the node has lost or regained its membership."""


class WithholdZones(Command, frozen=True, tag="withhold"):
    """Answer SERVFAIL for exactly these damaged zones, whose *apexes* are in wire format."""

    apexes: list[bytes]


class ApplySettings(Command, frozen=True, tag="settings"):
    """Apply new `WorkerSettings`, given in the JSON form that the supervisor also gets."""

    settings: dict[str, Any]


class ChangeSettings(Command, frozen=True, tag="changes"):
    """Apply the *changes* (`config.live_changes`) to the settings that the node has sent last."""

    changes: list[tuple[Sequence[Any], Any]]


class RunRequest(Command, frozen=True, tag="recursion"):
    """Carry out the `WorkerRequest` whose fields are in the same message, and reply."""

    token: int


class Ping(Command, frozen=True, tag="ping"):
    """Reply with `Pong`."""

    token: int | None = None


class Stop(Command, frozen=True, tag="stop"):
    """Finish the open queries and exit. Sent by the supervisor."""


class SaveCache(Command, frozen=True, tag="save"):
    """Save the cache, if it is persistent, for the workers of an in-place upgrade. They start
    before this one stops. Sent by the supervisor."""


class NodeStarted(msgspec.Struct, frozen=True):
    """The supervisor has started the node process."""

    event: Literal["node"]
    state: Literal["started"]


ToWorker = (
    Ping
    | RunRequest
    | OpenGeneration
    | FollowExchange
    | WithholdZones
    | ApplySettings
    | ChangeSettings
    | Stop
    | SaveCache
    | NodeStarted
)


class Ready(msgspec.Struct, frozen=True, omit_defaults=True):
    """A worker's report that it is ready, sent after its own start and after each start of the node
    process. *unapplied* lists the settings that the worker can't apply."""

    ready: bool
    pid: int
    worker: int | None = None
    data_path: str = ""
    unapplied: tuple[str, ...] = ()


class Loaded(msgspec.Struct, frozen=True):
    """The worker is fully loaded, so the workers of the previous release may end."""

    loaded: bool


class Pong(msgspec.Struct, frozen=True):
    """The reply to the `Ping` with this *token*."""

    token: int | None = msgspec.field(name="pong")


class Response(msgspec.Struct, frozen=True):
    """The *reply* to the command with this *token*."""

    token: int
    reply: dict[str, Any]


FromWorker = Pong | Response | Ready | Loaded
