"""The clients of a household, and the names, lists and services of the simulated Internet."""

from typing import NamedTuple


class Sender(NamedTuple):
    """A client, with its identifiers in the order of their precedence."""

    id: str = ""
    mac: str = ""
    address: str = ""


NETWORKS = {"kids": "10.8.0.0/16", "guests": "10.9.0.0/16"}
DEVICES = "tablet", "phone", "laptop"
"""Steps call views and devices by their first names, even after they have been renamed."""
UNNAMED = "10.8.0.9"
"""A client that gets rules by its address."""
MAC, MAC_ADDRESS, ID = "02:00:00:00:00:04", "10.8.0.4", "secret"
UNNAMED_MAC = "02:00:00:00:00:09"
NEIGHBOURS = {MAC_ADDRESS: MAC, UNNAMED: UNNAMED_MAC, "10.8.0.1": "02:00:00:00:00:01"}
SENDERS = (
    *(Sender(address=each) for each in ("10.8.0.1", "10.9.0.2", "10.7.0.3")),
    Sender(mac=UNNAMED_MAC, address=UNNAMED),
    Sender(mac=MAC, address=MAC_ADDRESS),
    Sender(ID, address="10.9.0.5"),
    Sender(ID, MAC, MAC_ADDRESS),
)

SEARCH, SAFE_SEARCH = "duckduckgo.com", "safe.duckduckgo.com"
HOSTS = (
    "video.example", "www.video.example", "chat.example", "ads.example", "www.ads.example",
    "news.example", SEARCH,
)  # fmt: skip
PUBLIC_ADDRESSES = {"A": "198.51.100.1", "AAAA": "2001:db8::1"}
"""The addresses of all hosts."""
ALIASES = {"cdn.news.example": "www.video.example", "stats.chat.example": "ads.example"}
OWN_ZONE, OWN_ALIAS = "home.news.example", "tv.home.news.example"
OWN_TARGET = "video.example"
OWN_ADDRESSES = {"A": "192.0.2.1", "AAAA": "2001:db8::2"}
QUESTIONS = (
    *((name, "AAAA") for name in (*HOSTS, *ALIASES, OWN_ZONE, OWN_ALIAS)),
    *((name, "A") for name in ("www.video.example", "ads.example", "cdn.news.example")),
)

SERVICES = {"video": ("video.example",), "chat": ("chat.example",)}
LISTS = {
    "adverts": ("ads.example",),
    "leisure": ("www.video.example", "news.example"),
    "harmless": ("www.ads.example", "video.example", "cdn.news.example"),
}
ALLOW_LIST = "harmless"
