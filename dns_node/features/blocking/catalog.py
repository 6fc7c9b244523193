"""Well-known block lists that users can pick by a short name."""

from typing import Final

from msgspec import Struct

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.resolver.feeds.services import DEFAULT_URL


class KnownList(Struct, frozen=True):
    """A published block list. Its *id* may be used in place of its *url* to add or remove it."""

    id: str
    title: str
    purpose: str
    description: str
    url: str


_ADS: Final = "Ads and tracking"
_THREATS: Final = "Malware and fraud"
_FAMILY: Final = "Children"
_HAGEZI: Final = "https://raw.githubusercontent.com/hagezi/dns-blocklists/main/adblock"

CATALOG: Final = (
    KnownList(
        "hagezi-normal", "HaGeZi Normal", _ADS,
        "Ads, trackers and telemetry. A good first list.", f"{_HAGEZI}/multi.txt",
    ),
    KnownList(
        "hagezi-pro", "HaGeZi Pro", _ADS,
        "Stricter than HaGeZi Normal, which it replaces.", f"{_HAGEZI}/pro.txt",
    ),
    KnownList(
        "stevenblack", "StevenBlack hosts", _ADS, "The default list of Pi-hole.",
        "https://raw.githubusercontent.com/StevenBlack/hosts/master/hosts",
    ),
    KnownList(
        "adguard", "AdGuard DNS filter", _ADS, "The default list of AdGuard Home.",
        "https://adguardteam.github.io/HostlistsRegistry/assets/filter_1.txt",
    ),
    KnownList(
        "oisd-small", "oisd small", _ADS,
        "Mainly ads. It aims to break no site.", "https://small.oisd.nl/",
    ),
    KnownList(
        "oisd-big", "oisd big", _ADS,
        "Includes oisd small, and adds trackers and malware.", "https://big.oisd.nl/",
    ),
    KnownList(
        "hagezi-threats", "HaGeZi Threat Intelligence (medium)", _THREATS,
        "Malware, phishing and scams. A large list.", f"{_HAGEZI}/tif.medium.txt",
    ),
    KnownList(
        "hagezi-fake", "HaGeZi Fake", _THREATS,
        "Fake shops and subscription traps.", f"{_HAGEZI}/fake.txt",
    ),
    KnownList(
        "phishing-army", "Phishing Army", _THREATS, "Phishing sites.",
        "https://phishing.army/download/phishing_army_blocklist.txt",
    ),
    KnownList("adult", "oisd nsfw", _FAMILY, "Pornography and shock sites.", "https://nsfw.oisd.nl/"),
    KnownList(
        "gambling", "HaGeZi Gambling (medium)", _FAMILY,
        "Betting and casinos.", f"{_HAGEZI}/gambling.medium.txt",
    ),
    KnownList(
        "social", "HaGeZi Social Networks", _FAMILY,
        "Social networks, but not messengers.", f"{_HAGEZI}/social.txt",
    ),
    KnownList(
        "no-safe-search", "HaGeZi Safesearch Not Supported", _FAMILY,
        "Search engines that have no safe search.", f"{_HAGEZI}/nosafesearch.txt",
    ),
    KnownList(
        "bypass", "HaGeZi DoH/VPN/Tor/Proxy Bypass", _FAMILY,
        "Services with which a device can get around this resolver.",
        f"{_HAGEZI}/doh-vpn-proxy-bypass.txt",
    ),
)  # fmt: skip

_HAGEZI_MIRROR: Final = "https://gitlab.com/hagezi/mirror/-/raw/main/dns-blocklists/adblock"
_OISD_MIRROR: Final = "https://raw.githubusercontent.com/sjhgvr/oisd/main"
_MIRRORS: Final = {
    "oisd-small": f"{_OISD_MIRROR}/abp_small.txt",
    "oisd-big": f"{_OISD_MIRROR}/abp_big.txt",
    "adult": f"{_OISD_MIRROR}/abp_nsfw.txt",
    "adguard": "https://adguardteam.github.io/AdGuardSDNSFilter/Filters/filter.txt",
    DEFAULT_URL: "https://raw.githubusercontent.com/AdguardTeam/HostlistsRegistry/main/assets/services.json",
}
"""StevenBlack's mirror is left out: it is published without TLS, and a list can redirect names."""


def mirror_of(url: str) -> str | None:
    """Return the second address at which the makers of the list at *url* publish it, if any."""
    if url.startswith(f"{_HAGEZI}/"):
        return _HAGEZI_MIRROR + url.removeprefix(_HAGEZI)
    return _MIRRORS.get(list_label(url))


def list_label(entry: str) -> str:
    """Return the id of the known list with the URL *entry*, or else *entry* itself."""
    return next((known.id for known in CATALOG if known.url == entry), entry)


def list_entry(text: str) -> str:
    """Return the URL of the known list with the id *text*, or else *text* itself. Raises
    InputError for any other single word."""
    if text.replace("-", "").isalnum() and all(known.id != text.lower() for known in CATALOG):
        what = f'"{text[:80]}" is not a URL, a zone or an id from the catalog.'
        hint = "LIST catalog lists the ids."
        if text.isdigit():
            hint = f"Lists have no numbers. LIST list shows those in use, and {hint}"
        raise InputError([Problem("", what, Hint(hint))])
    return next((known.url for known in CATALOG if known.id == text.lower()), text)
