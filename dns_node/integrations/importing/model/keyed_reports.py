"""The reports that the readers of NSD and Knot DNS have in common."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.model.configuration import ConfiguredZone
from dns_node.integrations.importing.model.statements import Imported, Irrelevant, Reported
from dns_node.wire.key_names import canonical_key_name

_Class = Imported | Irrelevant | Reported

OFF: Final = ("off", "false", "no", "none", "0")

ANSWER_FORM: Final = Reported("replies may contain more or fewer optional records.")
CERTIFICATE: Final = Reported("the node uses its own certificate.", "Set http.certificate.")
DNSTAP: Final = Reported("queries are not logged.", "Set logging.dnstap.", OFF)
IDENTITY: Final = Reported(
    "the node reports its own name and version.",
    "Set identity.server_id and identity.version.",
    ("no",),
)
PROXY: Final = Reported("PROXY headers are refused.", "Set access.proxy.")
RATE_LIMIT: Final = Reported("the node's own rate limits apply.", "See rate_limit.")
ROTATION: Final = Reported("the order of records in answers may differ.", "See round_robin.", OFF)
STATISTICS: Final = Reported("these statistics are not produced.", "See nodes.ID.metrics_loc.", OFF)
TCP_LIMITS: Final = Reported(
    "the node's own TCP limits apply.", "See limits.tcp_connections and limits.tcp_idle_s."
)
TIMERS: Final = Reported("this bound on the timers of the SOA record does not apply.")
TRUST: Final = Reported("these certificates are not used to verify other servers.")
UDP_SIZE: Final = Reported("the node's own size limit for UDP replies applies.", "", ("1232",))
VERIFICATION: Final = Reported("new versions of a zone don't depend on this check.", "", OFF)
XDP: Final = Reported("the node does not listen with XDP.", "Add the addresses to query_loc.")
ZONE_SIZE: Final = Reported("the node's own limits for zones apply.", "", OFF)


def classify(*rows: tuple[_Class, str]) -> dict[str, _Class]:
    """Build a statement table. Each row has a class and its statements, separated by spaces."""
    return {name: kind for kind, names in rows for name in names.split()}


def check_keys(places: Mapping[str, str], zones: Iterable[ConfiguredZone]) -> Iterator[Problem]:
    """Yield a report for each key that has no right to any of *zones*, and so gets no account.
    *places* has the location of each key, by name."""
    grants = (grant for zone in zones for grant in zone.grants if not grant.is_denial)
    used = {canonical_key_name(grant.key) for grant in grants}
    for name, where in places.items():
        if canonical_key_name(name) not in used:
            what = f"the key {name} has no rights, so it gets no account, and can't sign queries."
            yield Problem(where, what, "If a client or a notified server needs it, make one.")
