"""How the steps of the setup change the settings."""

from collections.abc import Sequence
from ipaddress import ip_network
from typing import Annotated, Any, Final

from msgspec import Meta, Struct

from dns_node.config.block_lists import is_same_list
from dns_node.config.launch import Launch
from dns_node.config.list_passwords import hide_secrets
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.setting_origin import find_override
from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking.catalog import list_entry, list_label
from dns_node.features.setup.instructions import describe_override
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.local_networks import Lan, is_private
from dns_node.system.proxied_networks import LINK_LOCAL

QUERY, RECURSION, IGNORED = "access.query", "access.recursion", "alarms.ignored_networks"
MODE, UPSTREAMS = "recursion.mode", "recursion.upstreams"
LISTS, QUERY_LOG = "recursion.policy.block_lists", "logging.keep_queries"
EDITED: Final = (QUERY, RECURSION, IGNORED, MODE, UPSTREAMS, LISTS, QUERY_LOG)

FIRST_LIST: Final = "hagezi-normal"
NO_UPSTREAM: Final = "none"
PROVIDERS: Final = {
    "quad9": ("dns.quad9.net", "9.9.9.9", "149.112.112.112"),
    "cloudflare": ("cloudflare-dns.com", "1.1.1.1", "1.0.0.1"),
    "google": ("dns.google", "8.8.8.8", "8.8.4.4"),
}
"""The host name and the addresses of public resolvers. With addresses, the node needs no other
resolver to find them; its machine's resolver will soon be the node itself."""

_Items = Annotated[list[str], Meta(max_length=100)]


class AdBlocking(Struct, forbid_unknown_fields=True):
    """The choices for blocking ads.

    - *networks* are added to those that may ask. Default: the connected private networks.
    - *upstreams* are addresses, URLs, `quad9`, `cloudflare` or `google`; `none` resolves from the
      root servers. Default: `quad9` on the first run, and later no change.
    - *lists* are URLs or ids from the catalog to add. Default: `hagezi-normal`, if there are none.
    - *query_log* turns the query log on or off. Default: no change.
    """

    networks: _Items = []
    upstreams: _Items = []
    lists: _Items = []
    query_log: bool | None = None


def suggested_networks(launch: Launch, lan: Lan) -> list[str]:
    """Return the networks that may ask unless the user names others."""
    if lan.is_behind_host:  # The node can't see the LAN, so it suggests those that may ask now.
        access = launch.settings.access
        networks = (each for each in access.recursion if each not in ("any", CONNECTED))
        return [each for each in networks if is_private(each) and lan.includes(access.query, each)]
    # Link-local clients are too rare to make somebody edit a file for them.
    is_fixed = any(find_override(launch, find_setting(name)) for name in (QUERY, RECURSION))
    left_out = [*lan.proxied, LINK_LOCAL] if is_fixed else lan.proxied
    return [each for each in lan.local if is_private(each) and each not in left_out]


class SetupEditor:
    """Edits *draft*. Conflicts with the node's own configuration are collected in `overrides`.
    Methods raise ActionError or InputError for invalid input."""

    def __init__(self, draft: SettingsDraft, launch: Launch, lan: Lan):
        self._draft, self._launch, self._lan = draft, launch, lan
        self.overrides: list[str] = []
        self.too_wide: list[str] = []
        """The allowed networks that are too large to have one owner."""

    @property
    def upstreams(self) -> list[str]:
        """The upstreams that the node forwards to, with the edits so far."""
        return [] if self._value(MODE) == "recursive" else self._items(UPSTREAMS)

    def block_ads(self, wanted: AdBlocking, *, is_first_run: bool) -> None:
        """Set who may ask, the upstreams, the lists and the query log."""
        networks = wanted.networks or suggested_networks(self._launch, self._lan)
        if not networks:
            what = "This machine is not connected to a private network."
            if self._lan.is_behind_host:
                what = "The container can't see the networks of its host."
            raise ActionError.of(Code.INVALID, what, "Name the networks that may ask.")
        self.allow(networks)
        present = self._items(LISTS)
        is_choosing = wanted.upstreams or (is_first_run and not self._draft.is_in_file(MODE))
        if is_choosing:
            self._forward(wanted.upstreams or ["quad9"])
        lists = list(map(list_entry, wanted.lists or ([] if present else [FIRST_LIST])))
        if any("://" not in each for each in lists):
            raise ActionError.of(Code.INVALID, "A list must be a URL, or an id from the catalog.")
        self._add(LISTS, [new for new in lists if not any(is_same_list(new, n) for n in present)])
        if wanted.query_log is not None:
            self._set(QUERY_LOG, wanted.query_log)
        servers = self.upstreams or ["the root servers"]
        labels = (list_label(hide_secrets(each)) for each in lists)
        self._draft.notes += [
            Message.note("clients", "may ask: {networks:public}", networks=", ".join(networks)),
            *(
                [
                    Message.note(
                        "upstreams",
                        "answers come from: {servers:public}",
                        servers=", ".join(servers),
                    )
                ]
                if is_choosing
                else []
            ),
            *(
                Message.note("block_list", "block list: {label:public}", label=label)
                for label in labels
            ),
        ]

    def allow(self, networks: Sequence[str]) -> None:
        """Resolve names for the clients of *networks*."""
        items = [each if each == CONNECTED else _parse_network(each) for each in networks]
        for name in (QUERY, RECURSION):
            self._add_networks(name, items)
        if public := [each for each in items if each != CONNECTED and not is_private(each)]:
            self.too_wide += [each for each in public if ip_network(each).prefixlen < 8]
            self._draft.notes.append(
                Message.warning(
                    "public_networks",
                    "these networks are not private, so check that they are yours: "
                    "{networks:public}",
                    networks=", ".join(public),
                )
            )

    def ignore(self, networks: Sequence[str]) -> None:
        """Stop reporting the refused clients of *networks*."""
        self._add_networks(IGNORED, list(map(_parse_network, networks)))

    def _forward(self, upstreams: list[str]) -> None:
        if [each.lower() for each in upstreams] == [NO_UPSTREAM]:
            self._set(MODE, "recursive")
            self._set(UPSTREAMS, [])
            return
        if self._value(MODE) == "recursive":
            self._set(MODE, "forwarding")
        self._set(UPSTREAMS, [server for each in upstreams for server in _servers(each)])

    def _value(self, name: str) -> Any:
        override = find_override(self._launch, find_setting(name))
        return self._draft[name] if override is None else override.value

    def _items(self, name: str) -> list[str]:
        value = self._value(name)
        return [value] if isinstance(value, str) else value or []

    def _add_networks(self, name: str, items: list[str]) -> None:
        includes = self._lan.resolves_for if name == RECURSION else self._lan.includes
        self._add(name, [each for each in items if not includes(self._items(name), each)])

    def _add(self, name: str, items: list[str]) -> None:
        if added := list(dict.fromkeys(items)):
            self._set(name, [*self._items(name), *added], added)

    def _set(self, name: str, value: object, added: Sequence[str] = ()) -> None:
        if value == self._value(name):
            return
        if override := describe_override(self._launch, name, value, added):
            self.overrides.append(override)
        else:
            self._draft[name] = value


def other_operators(upstreams: Sequence[str]) -> list[str]:
    """Return the names of the `PROVIDERS` that are not among *upstreams*."""
    return [name for name in PROVIDERS if set(upstreams).isdisjoint(_servers(name))]


def _servers(upstream: str) -> list[str]:
    if upstream.lower() not in PROVIDERS:
        return [upstream]
    name, *addresses = PROVIDERS[upstream.lower()]
    return [f"https://{address}/dns-query#{name}" for address in addresses]


def _parse_network(text: str) -> str:
    if text.startswith("255."):
        what = f'"{text[:64]}" is a netmask, not a network.'
        raise ActionError.of(Code.INVALID, what, "Write both as one word, like 192.168.1.0/24.")
    try:
        return str(ip_network(text, strict=False))
    except ValueError:
        what = f'"{text[:64]}" is not a network.'
        raise ActionError.of(Code.INVALID, what, "Write it like 192.168.1.0/24.") from None
