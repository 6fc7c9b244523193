"""The messages between the node and the exchange process."""

import msgspec

from dns_node.features.kerberos.negotiation import NegotiationState
from dns_node.features.transfers.secondary_entries import EntriesInFile
from dns_node.transfers.secondary_state import SecondaryState
from dns_node.wire.edns_codes import OTHER_ERROR


class AccessPart(msgspec.Struct, frozen=True):
    """Sends the exchange process a batch of TSIG *keys* (see `plain_keys`). The first batch starts
    a new key set and has the access *rules*; the last one activates the set, and the Kerberos
    *keytab* at that path.

    Keys and rules lag behind the store. So *key_sources* has the account's identity and the sealed
    secret from which each key was read, and *are_rules_stored* says that no file sets the rules.
    """

    keys: list[list[str]]
    rules: tuple[str, ...]
    is_first: bool = msgspec.field(name="first")
    is_last: bool = msgspec.field(name="last")
    keytab: str = ""
    are_rules_stored: bool = False
    key_sources: dict[str, tuple[str, str]] = {}
    secondaries: EntriesInFile = None


class NotifyOrders(msgspec.Struct, frozen=True):
    """The notifier's configuration, sent by the node.

    *servers* is the setting `transfers.notify`. With *has_ns*, the servers in NS records are
    notified too, except for the cluster members' addresses (*own*). *sources* are the local
    addresses to send from (see `Sources.addresses`). With *has_ns_by_list*, NS records count
    in the zones whose access lists allow transfers.
    """

    is_leading: bool = False
    servers: tuple[str, ...] = ()
    has_ns: bool = False
    own: tuple[str, ...] = ()
    sources: tuple[tuple[str, ...], ...] = ()
    has_access_lists: bool = False
    has_ns_by_list: bool = False

    @property
    def is_active(self) -> bool:
        """Whether this node may have to notify any server."""
        return self.is_leading and bool(self.servers or self.has_access_lists or self.has_ns)


class ConfigureNotify(msgspec.Struct, frozen=True):
    """Replaces the configuration of outgoing NOTIFY."""

    orders: NotifyOrders = msgspec.field(name="notify")


class SendNotify(msgspec.Struct, frozen=True):
    """Asks for a NOTIFY to all secondary servers of *zone*, even those that are up to date."""

    zone: str = msgspec.field(name="send_notify")


class UpdateResult(msgspec.Struct, frozen=True):
    """Tells the exchange process the result of the DNS UPDATE that it forwarded as *number*. If it
    *is_outdated*, nothing was changed, and the update must be evaluated again. The other fields are
    as in `ExchangeOutcome`."""

    number: int = msgspec.field(name="ask")
    rcode: int
    reason: str = ""
    info: int = OTHER_ERROR
    is_outdated: bool = False


class UpdateResults(msgspec.Struct, frozen=True):
    """The *results* that were ready at the same time."""

    results: list[UpdateResult]


class AddressesFound(msgspec.Struct, frozen=True):
    """The node's reply to `FindAddresses`."""

    server: str
    addresses: tuple[str, ...]


class AskSerials(msgspec.Struct, frozen=True):
    """Asks for the serials of the zones at *apexes* on their secondary servers. The reply is a
    `SerialsFound` with this *number*."""

    number: int = msgspec.field(name="ask_serials")
    apexes: tuple[bytes, ...]


class Resume(msgspec.Struct, frozen=True):
    """Gives a new process the *counts* of its predecessor."""

    counts: dict[str, int]


ExchangeRequest = AskSerials | AddressesFound | SendNotify
"""The commands for which a process is started."""

ExchangeCommand = (
    UpdateResults | ExchangeRequest | UpdateResult | AccessPart | ConfigureNotify | Resume
)


class ForwardedUpdate(msgspec.Struct, frozen=True):
    """The DNS UPDATE with this *number*, from the client at *address*. *account* is None unless the
    update is signed with the key of an account. If it is signed with Kerberos, the accounts
    *grantors* have rules for its *principal*. The encoded *reads* have admitted it."""

    number: int = msgspec.field(name="ask")
    octets: bytes
    address: str
    account: str | None
    view_name: str = msgspec.field(name="view")
    principal: str
    grantors: tuple[str, ...]
    reads: bytes
    may_be_retry: bool = True


class UpdateBatch(msgspec.Struct, frozen=True):
    """The *updates* that have arrived together."""

    updates: list[ForwardedUpdate]


class CatchUp(msgspec.Struct, frozen=True):
    """Asks the node for an `UpdateResult` with this *number* as soon as its store has all
    acknowledged changes, and it has sent their keys. *is_limited*: the rate limit for
    unauthenticated clients applies."""

    number: int = msgspec.field(name="catch_up")
    is_limited: bool


class KerberosReport(msgspec.Struct, frozen=True):
    """The state of the negotiations with Kerberos."""

    state: NegotiationState = msgspec.field(name="kerberos")


class RequestCounts(msgspec.Struct, frozen=True):
    """The number of requests so far, by kind."""

    counts: dict[str, int]


class SecondaryReport(msgspec.Struct, frozen=True):
    """Tells the node how up to date one secondary server is. A series of these messages covers all
    servers; *state* is None if there are none."""

    state: SecondaryState | None = msgspec.field(name="secondary")
    is_first: bool = msgspec.field(name="first")
    is_last: bool = msgspec.field(name="last")


class FindAddresses(msgspec.Struct, frozen=True):
    """Asks the node to look up the addresses of the name *server*."""

    server: str = msgspec.field(name="find_addresses")


class ServerSerial(msgspec.Struct, frozen=True):
    """The *serial* of a zone on the secondary *server* (address and port), or None if it gave none.
    *is_refused* means that it rejected the query, and *is_listed* is as in `Secondary`."""

    server: str
    serial: int | None
    is_listed: bool = True
    is_refused: bool = False


class SerialsFound(msgspec.Struct, frozen=True):
    """The reply to `AskSerials`: the answers for each zone, in the same order. *serials* is None
    if the process does not know the secondary servers yet."""

    number: int = msgspec.field(name="serials_for")
    serials: list[list[ServerSerial]] | None


ExchangeReport = (
    UpdateBatch
    | FindAddresses
    | SerialsFound
    | CatchUp
    | KerberosReport
    | RequestCounts
    | SecondaryReport
)
