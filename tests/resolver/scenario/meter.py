"""What validation really does, counted where it is done: checks of signatures, rounds of hashes."""

from collections.abc import Iterator
from contextlib import contextmanager

from dns_node.dns.dnssec import keys
from dns_node.resolver.validator import aggressive_cache, nsec3_proofs


class Meter:
    """Counts the operations with public keys, and the rounds of NSEC3 hashes."""

    def __init__(self) -> None:
        self.checks = self.hashes = 0

    @contextmanager
    def counting(self) -> Iterator[None]:
        """Count what is done within."""
        check, hash_name = keys.ZoneKey.checks, nsec3_proofs.hash_name

        def counted_check(key: keys.ZoneKey, signature: bytes, data: bytes) -> bool:
            self.checks += 1
            return check(key, signature, data)

        def counted_hash(name: bytes, salt: bytes, iterations: int) -> bytes:
            self.hashes += iterations + 1
            return hash_name(name, salt, iterations)

        _install(counted_check, counted_hash)
        try:
            yield
        finally:
            _install(check, hash_name)


def _install(check, hash_name) -> None:
    """This runs twice for each step of a resolution, which is too often for `mock.patch`."""
    keys.ZoneKey.checks = check
    nsec3_proofs.hash_name = aggressive_cache.hash_name = hash_name
