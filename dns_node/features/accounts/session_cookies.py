"""Session cookies, and protection against their use by other sites.

Browsers send a host's cookies to all its ports, and pages on those ports can set cookies too.  A
session therefore also has a key that only the page on this port knows (see `logins`), and foreign
cookies with the same name do no harm.
"""

from collections.abc import Iterator, Mapping
from typing import Final
from urllib.parse import urlsplit

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.accounts import require_cluster
from dns_node.service.actions.errors import ActionError
from dns_node.store.reader import LmdbReader

KEY_HEADER: Final = "x-session-key"
COOKIES_MAX: Final = 10

_SAFE_METHODS: Final = ("GET", "HEAD")


def cookie_name(snapshot: LmdbReader) -> str:
    """Return the name of the session cookie, which includes the start of the cluster's UUID."""
    return f"dns-node-{snapshot.cluster_uuid()[:8]}"


def find_secrets(snapshot: LmdbReader, headers: Mapping[str, str]) -> list[str]:
    """Return the candidate session secrets (cookie plus key) in the request *headers*.  Raises
    StoreError if this node has not joined a cluster yet."""
    key = headers.get(KEY_HEADER, "")
    if not key:
        return []
    require_cluster(snapshot)
    found = list(_find_cookies(headers.get("cookie", ""), cookie_name(snapshot)))
    return [value + key for value in found[:COOKIES_MAX]]


def _find_cookies(header: str, wanted: str) -> Iterator[str]:
    for part in header.split(";"):
        name, _, value = part.strip().partition("=")
        if name == wanted:
            yield value.replace("%5C", "\\")


def compose_cookie(
    snapshot: LmdbReader, value: str, age_s: int, is_secure: bool
) -> tuple[str, str]:
    """Return the header that sets the cookie, or with an *age_s* of 0 deletes it."""
    value = value.replace("\\", "%5C")  # A cookie can't have a backslash (RFC 6265 section 4.1.1).
    text = f"{cookie_name(snapshot)}={value}; Path=/; Max-Age={age_s}; HttpOnly; SameSite=Strict"
    return "Set-Cookie", f"{text}; Secure" if is_secure else text


def refuse_other_sites(method: str, headers: Mapping[str, str]) -> None:
    """Raise ActionError for a cross-site request that would change state (CSRF protection).

    No page can set `Sec-Fetch-Site`, and it stays correct behind a proxy that rewrites `Host`.
    Browsers send it only over HTTPS and to localhost; without it, `Origin` must match the host.
    """
    if method in _SAFE_METHODS:
        return
    origin, site = headers.get("origin"), headers.get("sec-fetch-site")
    if site == "same-origin":
        return
    what = "The change comes from a page of another site."
    if site not in (None, "none"):
        raise ActionError.of(Code.FORBIDDEN, what, "Programs use a token instead of a session.")
    # For another site's page to set X-Forwarded-Host, we would have to allow that (CORS).
    host, before = headers.get("host", ""), headers.get("x-forwarded-host", "").partition(",")[0]
    if _is_foreign(origin, host) and (not before or _is_foreign(origin, before.strip())):
        hint = (
            f'Its Origin is "{(origin or "")[:255]}", but its Host is "{host[:255]}". A proxy has '
            "to pass on the Host header with its port; in nginx: proxy_set_header Host $http_host;"
        )
        raise ActionError.of(Code.FORBIDDEN, what, hint)


def has_rewritten_host(headers: Mapping[str, str]) -> bool:
    """Return whether a same-origin request has a `Host` that differs from its `Origin`, which means
    that a proxy rewrote it."""
    is_own = headers.get("sec-fetch-site") == "same-origin"
    origin = headers.get("origin", "null")  # A page may have the browser withhold its origin.
    return is_own and origin != "null" and _is_foreign(origin, headers.get("host", ""))


def _is_foreign(origin: str | None, host: str) -> bool:
    try:
        return origin is not None and urlsplit(origin).netloc != host
    except ValueError:
        return True
