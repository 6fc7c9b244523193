"""The ways in which a step ends early: it does not apply, or an invariant is broken."""


class ViolationError(Exception):
    """An invariant does not hold. The arguments are its name and the details."""


class NotDoneError(Exception):
    """A step does not apply in this state, or the cluster has refused it."""


def require(condition):
    """Return *condition*; end the step if it is false."""
    if not condition:
        raise NotDoneError
    return condition


def check(condition, invariant, details):
    """Raise ViolationError unless *condition* is true."""
    if not condition:
        raise ViolationError(invariant, str(details))
