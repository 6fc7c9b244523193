"""The check of a new local alias, for the actions and the importers."""

from collections.abc import Container, Iterator

from dns_node.diagnostics.messages import Message


def check_alias(name: str, target: str, names: Container[str | None]) -> Iterator[Message]:
    """Yield a warning if the *target* of the alias *name* is a single label that is not among the
    local *names*. The target and these names have a final dot."""
    if target.count(".") == 1 and target not in names:
        yield Message.warning(
            "short_alias",
            '{name:public} is now an alias of "{target:public}", which is taken as a complete name',
            name=name,
            target=target,
        )
