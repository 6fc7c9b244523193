"""Runs uv with the indexes, proxy and certificates that are configured for pip.

uv ignores pip's files and variables, so this translates them.  uv's own variables take precedence.
It uses only the standard library, because the launcher runs it before anything is installed.

    .venv/bin/python scripts/lib/run_uv.py pip install NAME
"""

import configparser
import math
import os
import ssl
import subprocess
import sys
from pathlib import Path
from urllib.parse import unquote, urlsplit

TRUE = ("1", "on", "t", "true", "y", "yes")
SYNONYMS = {"default-timeout": "timeout", "pypi-url": "index-url"}


def absolute(path: str) -> str:
    """Return *path* in a form that does not depend on the working directory; "" stays empty."""
    return path and os.path.abspath(os.path.expanduser(path))


def pip_files() -> list[str]:
    """Return the configuration files of pip.  Later ones override earlier ones."""
    named = os.environ.get("PIP_CONFIG_FILE", "")
    if named == os.devnull:
        return []
    shared = (os.environ.get("XDG_CONFIG_DIRS") or "/etc/xdg").split(":")
    folders = [*(f"{folder}/pip" for folder in shared), "/etc"]
    if not os.path.exists(named):
        folders += ["~/.pip", f"{os.environ.get('XDG_CONFIG_HOME') or '~/.config'}/pip"]
    return [*(absolute(f"{folder}/pip.conf") for folder in (*folders, sys.prefix)), named]


def pip_options() -> dict[str, str]:
    """Return the options that `pip install` would take from files and from the environment."""
    files = configparser.RawConfigParser()
    files.read(pip_files())
    items = [item for name in ("global", "install") if name in files for item in files.items(name)]
    items += [(name[4:], value) for name, value in os.environ.items() if name.startswith("PIP_")]
    options = {}
    for name, value in items:
        name = name.lower().replace("_", "-").removeprefix("--")
        if value:
            options[SYNONYMS.get(name, name)] = value.strip()
    return options


def locations(text: str) -> list[str]:
    """Return the URLs and paths in *text* as URLs, without missing paths, which only pip skips."""
    found = []
    for word in text.split():
        url = urlsplit(word)
        if url.scheme in ("http", "https"):
            found.append(word)
        elif os.path.exists(path := absolute(unquote(url.path) if url.scheme else word)):
            found.append(Path(path).as_uri())
    return found


def may_write_cache() -> bool:
    """Return whether uv can write its cache.  pip does without one, but uv would fail."""
    default = f"{os.environ.get('XDG_CACHE_HOME') or '~/.cache'}/uv"
    cache = Path(absolute(os.environ.get("UV_CACHE_DIR") or default))
    nearest = next(path for path in (cache, *cache.parents) if os.path.exists(path))
    return nearest.is_dir() and os.access(nearest, os.W_OK)


def uv_variables(options: dict[str, str]) -> dict[str, str]:
    """Return uv's own variables for the *options* of pip; unset ones are empty."""
    timeout_s = options.get("timeout", "")
    index = options.get("index-url", "")
    trusted = ssl.get_default_verify_paths()
    return {
        "UV_INDEX_URL": index if "://" in index else absolute(index),
        "UV_EXTRA_INDEX_URL": " ".join(locations(options.get("extra-index-url", ""))),
        # Like pip, look in all indexes.  The checksums of the lock files make that safe.
        "UV_INDEX_STRATEGY": "unsafe-best-match" if "extra-index-url" in options else "",
        "UV_FIND_LINKS": ",".join(locations(options.get("find-links", ""))),
        "UV_INSECURE_HOST": " ".join(options.get("trusted-host", "").split()),
        "UV_HTTP_TIMEOUT": timeout_s and str(math.ceil(float(timeout_s))),
        "UV_HTTP_RETRIES": options.get("retries", ""),
        "UV_KEYRING_PROVIDER": (
            "subprocess" if options.get("keyring-provider") in ("import", "subprocess") else ""
        ),
        "UV_NO_CACHE": "1" if "no-cache-dir" in options or not may_write_cache() else "",
        "UV_SYSTEM_CERTS": "1" if trusted.cafile else "",
    }


def network_variables(options: dict[str, str]) -> dict[str, str]:
    """Return the general variables that the *options* of pip override; the others are empty."""
    bundle = os.environ.get("REQUESTS_CA_BUNDLE") or os.environ.get("CURL_CA_BUNDLE", "")
    authorities = absolute(options.get("cert", bundle))
    proxies = "HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"
    return {
        "SSL_CERT_DIR" if os.path.isdir(authorities) else "SSL_CERT_FILE": authorities,
        "SSL_CLIENT_CERT": absolute(options.get("client-cert", "")),
        **dict.fromkeys(proxies, options.get("proxy", "")),
    }


def uv_program() -> str:
    """Return the uv of this environment, or else the one on the PATH."""
    try:
        from uv import find_uv_bin

        return find_uv_bin()
    except (ImportError, FileNotFoundError):
        return "uv"


def run_uv(arguments: list[str], options: dict[str, str]) -> int:
    """Return uv's exit status.  URLs may contain passwords, so they stay off the command line."""
    defaults = {name: value for name, value in uv_variables(options).items() if value}
    overrides = {name: value for name, value in network_variables(options).items() if value}
    uses_index = {"build", "compile", "install", "sync"}.intersection(arguments[:2])
    if uses_index and options.get("no-index", "").lower() in TRUE:
        arguments = [*arguments, "--no-index"]
    return subprocess.call([uv_program(), *arguments], env={**defaults, **os.environ, **overrides})


def single_indexes(options: dict[str, str]) -> list[dict[str, str]]:
    """Return a copy of pip's *options* for each of their indexes; none if there is only one."""
    alone = dict(options)
    extra = locations(alone.pop("extra-index-url", ""))
    links = alone.pop("find-links", "")
    if not extra and not links:
        return []
    return [alone, *(alone | {"index-url": url} for url in extra)]


def main(arguments: list[str]) -> int:
    """Run uv, and return its exit status.

    uv gives up if any index is down, or has its own build of a locked version.  If checksums
    identify the files, their origin does not matter, so each index is then tried alone.
    """
    options = pip_options()
    attempts = [options]
    if "--require-hashes" in arguments:
        attempts += single_indexes(options)
    for attempt in attempts:
        status = run_uv(arguments, attempt)
        if status == 0:
            break
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
