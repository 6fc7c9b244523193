"""The reasons why an address record has no PTR record."""

from enum import Enum


class Obstacle(Enum):
    """The name of a member is its code in the API, and the value explains it to users."""

    GONE = "the name does not have this address"
    OTHER_NETWORK = "the address is outside the networks that are set for the zone"
    WILDCARD = "a wildcard is not the name of a host"
    POOL = "the addresses of a pool depend on its health checks"
    ALIAS = "the addresses of an ALIAS record belong to its target"
    OTHER_ZONE = "the name belongs to a zone below this one"
    NO_REVERSE_ZONE = "no reverse zone for the address is here"
    DELEGATED = "its reverse name is delegated, or an alias of a name that is not kept here"
    SECONDARY = "the reverse zone is a secondary zone"
    SIGNED_ELSEWHERE = "the reverse zone is signed elsewhere"
    PRIVATE = "some clients of the reverse zone may not see this name or address"
    SET_BY_SOMEBODY = "somebody has set another PTR record"
    NOT_GRANTED = (
        "an account without rights in the reverse zone can change this name, so an administrator "
        "has to name the zone's networks"
    )
    TAKEN = "another name had the address first"
    PENDING = "it will be added in a moment"
