"""The changes that the verb POOL makes to a pool."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from msgspec.structs import replace

from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.pool import Pool, PoolMember
from dns_node.dns.zone.pool_checks import PoolCheck
from dns_node.service.actions.options import bad_line

Fields = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class PoolChange:
    """The values that a line gives for a pool; all others are kept. Each method is a `PoolEdit`.

    *members* maps addresses to their fields. *check* has fields of the health check, or is None to
    remove the check.
    """

    members: Mapping[str, Fields]
    check: Fields | None
    ttl_s: int | None

    def create(self, before: Pool | None) -> Pool:
        """Return a new pool. Raises InputError if there is one."""
        if before is not None:
            raise bad_line(
                "this pool exists already.",
                Hint("POOL set changes it, or adds members.", page="Edit that pool."),
            )
        return self.merge(None)

    def update(self, before: Pool | None) -> Pool:
        """Return the changed pool. Raises InputError if there is none."""
        if before is None:
            raise bad_line("there is no pool at this name.", Hint("POOL add creates one."))
        return self.merge(before)

    def merge(self, before: Pool | None) -> Pool:
        """Return the pool, which may be new, with the members added or changed."""
        pool = before or Pool(())
        members = {each.address: each for each in pool.members}
        for address, fields in self.members.items():
            members[address] = replace(members.get(address) or PoolMember(address), **fields)
        check = None if self.check is None else pool.check
        if self.check:
            check = replace(check or PoolCheck(), **self.check)
        ttl_s = pool.ttl if self.ttl_s is None else self.ttl_s
        return replace(pool, members=tuple(members.values()), check=check, ttl=ttl_s)

    def replace_members(self, before: Pool | None) -> Pool:
        """Return the pool with only the given members, unless the line merely changes fields of
        members that exist."""
        if all(fields and before and before.member(at) for at, fields in self.members.items()):
            return self.update(before)
        pool = self.merge(before)
        return replace(pool, members=tuple(filter(None, map(pool.member, self.members))))


def remove_members(addresses: Sequence[str], before: Pool | None) -> Pool | None:
    """Return the pool without the members at *addresses*. Without addresses, return None, which
    removes the pool. Raises InputError if a member is unknown, or if none would be left."""
    if before is None or not addresses:
        return None
    if unknown := [each for each in addresses if before.member(each) is None]:
        raise bad_line(f"the pool has no member {', '.join(unknown)}.")
    kept = tuple(each for each in before.members if each.address not in addresses)
    if not kept:
        raise bad_line("a pool needs a member.", "Without addresses, remove deletes the pool.")
    return replace(before, members=kept)
