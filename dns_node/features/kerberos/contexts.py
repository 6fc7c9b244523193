"""The security contexts that clients have established with this node."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from dns_node.features.kerberos.acceptor import Context
from dns_node.wire.rrset import WireName

CONTEXTS_MAX: Final = 10_000
PER_PRINCIPAL_MAX: Final = 100


@dataclass(frozen=True, slots=True)
class Established:
    """A *context* that is valid until the Unix time *until_s*. The hash of the client's token and
    our *reply* to it are kept for a client that repeats its request."""

    context: Context
    until_s: int
    token_hash: bytes
    reply: bytes


class Contexts(Mapping[WireName, Context]):
    """The contexts by key name. A new one displaces the oldest of its principal, or else the oldest
    of all, if a limit is reached. The client of that context then negotiates again."""

    def __init__(self, size_max: int = CONTEXTS_MAX, per_principal_max: int = PER_PRINCIPAL_MAX):
        self._size_max, self._per_principal_max = size_max, per_principal_max
        self._by_name: dict[WireName, Established] = {}
        self._names: dict[str, list[WireName]] = {}

    def __getitem__(self, name: WireName) -> Context:
        return self._by_name[name].context

    def __iter__(self) -> Iterator[WireName]:
        return iter(self._by_name)

    def __len__(self) -> int:
        return len(self._by_name)

    def find(self, name: WireName, now_s: int) -> Established | None:
        """Return the context *name* if it is still valid. An expired one is removed."""
        found = self._by_name.get(name)
        if found is not None and now_s >= found.until_s:
            self.remove(name)
            return None
        return found

    def add(self, new: Established) -> None:
        """Keep *new*, whose name must be unused."""
        name, principal = new.context.name, new.context.principal
        assert name not in self._by_name
        if len(own := self._names.get(principal, [])) >= self._per_principal_max:
            self.remove(own[0])
        elif len(self._by_name) >= self._size_max:
            self.remove(next(iter(self._by_name)))
        self._by_name[name] = new
        self._names.setdefault(principal, []).append(name)

    def remove(self, name: WireName) -> None:
        """Remove the context *name*, which must exist."""
        principal = self._by_name.pop(name).context.principal
        self._names[principal].remove(name)
        if not self._names[principal]:
            del self._names[principal]

    def expire(self, now_s: int) -> None:
        """Remove all expired contexts."""
        for name in [name for name, each in self._by_name.items() if now_s >= each.until_s]:
            self.remove(name)
