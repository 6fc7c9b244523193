"""The codes that say why a request failed. Each interface maps them to its own protocol."""

from enum import Enum, auto


class Code(Enum):
    """Why a request failed. Only after OUTCOME_UNKNOWN or INTERNAL may something have changed."""

    MALFORMED = auto()
    """The request can't be parsed."""
    INVALID = auto()
    """The request was parsed, but a value in it is wrong."""
    TOO_LARGE = auto()
    """The request exceeds a size limit."""
    METHOD_NOT_ALLOWED = auto()
    """The resource does not support this operation."""
    MISDIRECTED = auto()
    """The request is addressed to another host."""
    UNAUTHENTICATED = auto()
    """The credentials are missing or wrong."""
    FORBIDDEN = auto()
    """The actor lacks permission."""
    NOT_FOUND = auto()
    """The request names something that does not exist."""
    COMPACTED = auto()
    """The history no longer has the requested revision."""
    ALREADY_EXISTS = auto()
    """The request would create something that exists."""
    PRECONDITION_FAILED = auto()
    """The request's header `If-Match` or `If-None-Match` does not fit what is stored."""
    CONFLICT = auto()
    """The request can't be applied to the current state, and no more specific code fits."""
    NEEDS_FORCE = auto()
    """The change is destructive, and is only made if it is forced."""
    RATE_LIMITED = auto()
    """The client has made too many requests."""
    UNAVAILABLE = auto()
    """The same request may succeed later, for example once there is a leader."""
    OUTCOME_UNKNOWN = auto()
    """The change was proposed, and may still be applied."""
    INTERNAL = auto()
    """The program has a bug."""
