"""The verdict of a run."""


class ViolationError(Exception):
    """A rule is broken. The arguments are the rule and the details."""


def check(holds: object, rule: str, details: object) -> None:
    """End the run unless *rule* holds."""
    if not holds:
        raise ViolationError(rule, str(details))
