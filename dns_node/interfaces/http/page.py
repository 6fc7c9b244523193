"""Serves the web page and the manual, which the build scripts put into ``dns_node/page``."""

import gzip
import html
from base64 import b64encode
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import lru_cache
from hashlib import sha256
from pathlib import Path
from typing import Final
from zipfile import BadZipFile, ZipFile

import msgspec

from dns_node.build_notes import manual_problem, page_problem
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.openid.actions import RETURN_PATH
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.content_negotiation import prefers_gzip
from dns_node.service.actions.endpoint import Call, Text, WithHeaders
from dns_node.service.actions.errors import ActionError

FOLDER: Final = Path(__file__).resolve().parents[2] / "page"
_FILES: Final = ("index.html", "style.css", "page.js")
_HTML: Final = "text/html; charset=utf-8"
_SCRIPT: Final = "text/javascript; charset=utf-8"
_HEADERS: Final = (("Referrer-Policy", "no-referrer"), ("Vary", "Accept-Encoding"))
_FOR_EVER: Final = ("Cache-Control", "public, max-age=31536000, immutable")
# <meta http-equiv="refresh"> does not reload a URL that has a fragment, such as a login link.
_RELOAD: Final = "setTimeout(() => location.reload(), 3000)"
_NOT_YET: Final = f"""<!doctype html>
<html lang="en"><meta charset="utf-8"><title>dns-node</title><script>{_RELOAD}</script>
<p>The web page is being built: this takes less than a minute. Everything else works already, such
as the <a href="/v1/openapi.json">HTTP interface</a>. If this persists, see
<code>.venv/page.log</code>.</p>
</html>
""".encode()
_FAILED: Final = b"""<!doctype html>
<html lang="en"><meta charset="utf-8"><title>dns-node</title>
<p>The web page could not be built. <code>dns-node ctl STATUS</code> shows the cause and the remedy.
Everything else works, such as the <a href="/v1/openapi.json">HTTP interface</a>.</p>
</html>
"""
_NO_MANUAL: Final = """<!doctype html>
<html lang="en"><meta charset="utf-8"><title>dns-node manual</title>
<p>{}. The same pages are in the folder <code>docs</code> of the source code.</p>
</html>
"""
_MANUAL_TYPES: Final = {
    ".css": "text/css; charset=utf-8",
    ".html": _HTML,
    ".js": _SCRIPT,
    ".json": "application/json",
    ".png": "image/png",
    ".webp": "image/webp",
}


class Build(msgspec.Struct, forbid_unknown_fields=True):
    """Query parameters of a request for the page's JavaScript: *build* is the hash of the requested
    version."""

    build: str = ""


class AnyQuery(msgspec.Struct):
    """Accepts any query parameters. The server ignores them; the page's JavaScript reads them in
    the browser."""


@dataclass(frozen=True, slots=True)
class Page:
    """The gzip-compressed web page: the HTML in *front* and the JavaScript in *program*. *build* is
    a hash of the JavaScript, and *style* the Content-Security-Policy hash of the inline style
    sheet."""

    front: bytes
    program: bytes
    build: str
    style: str


def compose(index: bytes, style: bytes, program: bytes) -> Page:
    """Build the `Page` from these file contents.

    The style sheet is inlined, so that a browser can render after a single request.
    """
    build = sha256(program).hexdigest()[:16]
    front = index.replace(
        b'<link rel="stylesheet" href="/style.css">', b"<style>%s</style>" % style
    ).replace(b"/page.js", b"/page.js?build=%s" % build.encode())
    return Page(gzip.compress(front), gzip.compress(program), build, _hash_source(style))


def _hash_source(inline: bytes) -> str:
    return f"'sha256-{b64encode(sha256(inline).digest()).decode()}'"


def _policy(directive: str) -> tuple[str, str]:
    """Return a Content-Security-Policy header that allows only same-origin resources and the inline
    content that *directive* names, and forbids framing."""
    allowed = f"default-src 'self'; {directive}; img-src 'self' data:"
    return "Content-Security-Policy", f"{allowed}; frame-ancestors 'none'; base-uri 'none'"


@action("GET /", Text, right=Access.ANYBODY, content="text/html")
async def front_page(call: Call) -> WithHeaders:
    """Return the web page."""
    page = _find()
    if page is None:
        text = _FAILED if page_problem() else _NOT_YET
        policy = _policy(f"script-src {_hash_source(_RELOAD.encode())}")
        return WithHeaders(Text(text, _HTML), (*_HEADERS, policy))
    return _as_accepted(call, page.front, _HTML, _policy(f"style-src {page.style}"))


@action("GET /page.js", Text, right=Access.ANYBODY, query=Build, content="text/javascript")
async def program(call: Call[Build]) -> WithHeaders:
    """Return the JavaScript of the web page. If *build* matches, the reply can be cached
    forever."""
    page = _find()
    if page is None:
        raise ActionError.of(Code.NOT_FOUND, "The web page is not built yet.")
    headers = (_FOR_EVER,) if call.query.build == page.build else ()
    return _as_accepted(call, page.program, _SCRIPT, *headers)


@action("GET /manifest.json", Text, right=Access.ANYBODY, content="application/manifest+json")
async def manifest(call: Call) -> Text:
    """Return the web app manifest, with which a phone puts the page on its home screen."""
    return _plain_file("manifest.json", "application/manifest+json")


@action("GET /icon.png", Text, right=Access.ANYBODY, content="image/png")
async def icon(call: Call) -> Text:
    """Return the icon for the home screen."""
    return _plain_file("icon.png", "image/png")


def _plain_file(name: str, content_type: str) -> Text:
    try:
        return Text((FOLDER / name).read_bytes(), content_type)
    except OSError:
        raise ActionError.of(Code.NOT_FOUND, "The web page is not built yet.") from None


def _as_accepted(
    call: Call, compressed: bytes, content_type: str, *headers: tuple[str, str]
) -> WithHeaders:
    """Return a reply with the gzip data *compressed*, decompressed unless the client accepts
    gzip."""
    if prefers_gzip(call.headers.get("accept-encoding", "")):
        headers = (*headers, ("Content-Encoding", "gzip"))
    else:
        compressed = gzip.decompress(compressed)
    return WithHeaders(Text(compressed, content_type), (*_HEADERS, *headers))


def _find() -> Page | None:
    """Return the current build of the page, or None if it has not been built."""
    try:
        return _read(tuple((FOLDER / name).stat().st_mtime_ns for name in _FILES))
    except OSError:
        return None


@lru_cache(maxsize=1)
def _read(changed_ns: tuple[int, ...]) -> Page:
    """Read the page's files. Their modification times *changed_ns* serve only as the cache key."""
    return compose(*[(FOLDER / name).read_bytes() for name in _FILES])


@action(f"GET {RETURN_PATH}", Text, right=Access.ANYBODY, query=AnyQuery, content="text/html")
async def return_page(call: Call) -> WithHeaders:
    """Return the web page to a browser that comes back from the identity provider."""
    return await front_page(call)


def _manual_file(call: Call, name: str) -> WithHeaders:
    """Return the reply with the file *name* of the manual, read from its archive."""
    try:
        with ZipFile(FOLDER / "manual.zip") as archive:
            compressed = archive.read(f"{name}.gz")
    except KeyError:
        raise ActionError.of(
            Code.NOT_FOUND, "The manual has no such page.", "See /manual/index.html."
        ) from None
    except OSError, BadZipFile:
        return _why_no_manual()
    content_type = _MANUAL_TYPES.get(Path(name).suffix, "text/plain; charset=utf-8")
    # The theme has style attributes, but the manual shows no text that users have entered.
    policy = _policy("style-src 'self' 'unsafe-inline'")
    return _as_accepted(call, compressed, content_type, policy)


def _why_no_manual() -> WithHeaders:
    why = "The manual is not built yet. It is built after the web page, so try again in a minute"
    if problem := manual_problem() or page_problem():
        why = f"The manual could not be built: {html.escape(problem)}"
    text = _NO_MANUAL.format(why).encode()
    return WithHeaders(Text(text, _HTML), (*_HEADERS, _policy("script-src 'none'")))


def _manual_action(path: str) -> Callable[[Call], Awaitable[WithHeaders]]:
    """Return the action that serves *path* of the manual, which may end in the variable `name`."""

    async def manual_file(call: Call) -> WithHeaders:
        """Return a file of the manual."""
        return _manual_file(call, path.format_map(call.path))

    manual_file.__name__ = f"manual_{Path(path).parent.name or 'index'}"
    route = f"GET /manual/{path}"
    return action(route, Text, right=Access.ANYBODY, query=AnyQuery, content="*/*")(manual_file)


# The first two segments of a route can't be variables, so each folder of the site has its own.
manual_index = _manual_action("index.html")
manual_tutorials = _manual_action("tutorials/{name}")
manual_guides = _manual_action("guides/{name}")
manual_reference = _manual_action("reference/{name}")
manual_development = _manual_action("development/{name}")
manual_assets = _manual_action("assets/{name}")
manual_search = _manual_action("search/{name}")
