"""Exponential backoff after failed logins."""

from ipaddress import IPv6Address, ip_address
from typing import Final

from cachetools import FIFOCache

from dns_node.diagnostics.backoff import backoff_s
from dns_node.service.access.local_user import THIS_MACHINE

NETWORK_FREE: Final = 5
"""Number of failures from one network at which delays begin."""
NETWORK_S_MAX: Final = 900.0
ACCOUNT_FREE: Final = 20
ACCOUNT_S_MAX: Final = 30.0
"""Maximum per-account delay, which bounds how long an attacker can delay the account's owner."""
FORGOTTEN_S: Final = 3600.0
ENTRIES_MAX: Final = 10_000
"""Maximum number of failure counters, and of known (account, network) pairs, kept in memory."""

_IPV6_NETWORK = ~((1 << 64) - 1)


def network_of(address: str) -> str:
    """Return the network under which the client at *address* is counted: the /64 of an IPv6
    address, `THIS_MACHINE` for all loopback addresses, otherwise the address itself."""
    try:
        found = ip_address(address)
    except ValueError:
        return address
    if isinstance(found, IPv6Address):
        found = found.ipv4_mapped or found
    if found.is_loopback:
        return THIS_MACHINE
    if isinstance(found, IPv6Address):
        return str(IPv6Address(int(found) & _IPV6_NETWORK))
    return str(found)


class LoginLimits:
    """Counts failed logins by the client's network, by account, and by both together; each further
    failure doubles the delay."""

    def __init__(self) -> None:
        self._failures: FIFOCache[str, tuple[int, float]] = FIFOCache(ENTRIES_MAX)
        """The number of failures and the time of the last one, by counter key."""
        self._known: FIFOCache[str, None] = FIFOCache(ENTRIES_MAX)
        """The (account, network) pairs that have had a successful login. A pair is delayed only by
        its own failures, so that clients elsewhere can't lock the account's owner out."""

    def is_known(self, address: str, account: str) -> bool:
        """Return whether the owner of *account* has logged in from the network of *address*."""
        return _pair_key(network_of(address), account) in self._known

    def wait_s(self, address: str, account: str, now_s: float) -> float:
        """Return the seconds until a login as *account* from *address* is allowed; 0 if it is
        allowed now."""
        network = network_of(address)
        is_here = network.startswith(THIS_MACHINE)
        longest_s = ACCOUNT_S_MAX if is_here else NETWORK_S_MAX
        wait_s = self._wait_s(_pair_key(network, account), NETWORK_FREE, longest_s, now_s)
        if self.is_known(address, account):
            return wait_s
        wait_s = max(wait_s, self._wait_s(f"account {account}", ACCOUNT_FREE, ACCOUNT_S_MAX, now_s))
        # Many users may share this machine, and one must not be able to lock out the rest.
        if is_here:
            return wait_s
        return max(wait_s, self._wait_s(f"network {network}", NETWORK_FREE, NETWORK_S_MAX, now_s))

    def _wait_s(self, key: str, free: int, most_s: float, now_s: float) -> float:
        count, last_s = self._failures.get(key, (0, 0.0))
        if count < free or now_s - last_s > FORGOTTEN_S:
            return 0.0
        return max(0.0, last_s + backoff_s(count - free, 1.0, most_s) - now_s)

    def note_failure(self, address: str, account: str, now_s: float) -> None:
        """Count a failed login."""
        for key in _keys(address, account):
            count, last_s = self._failures.pop(key, (0, now_s))
            self._failures[key] = (1 if now_s - last_s > FORGOTTEN_S else count + 1, now_s)

    def forgive(self, address: str, account: str) -> None:
        """Subtract one failure from the counters for *address* and *account*."""
        for key in _keys(address, account):
            count, last_s = self._failures.get(key, (1, 0.0))
            if count > 1:
                self._failures[key] = count - 1, last_s
            else:
                self._failures.pop(key, None)

    def note_success(self, address: str, account: str) -> None:
        """Record a successful login, and subtract the failure that was counted for it in advance.
        Earlier failures are kept, because they may be from another client in the network."""
        self.forgive(address, account)
        self._known[_pair_key(network_of(address), account)] = None


def _keys(address: str, account: str) -> tuple[str, str, str]:
    network = network_of(address)
    return f"network {network}", f"account {account}", _pair_key(network, account)


def _pair_key(network: str, account: str) -> str:
    return f"{account} from {network}"
