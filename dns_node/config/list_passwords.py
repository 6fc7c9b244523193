"""Passwords and keys in URLs. Stored settings have `HIDDEN` in their place.

For a key, `HIDDEN` is followed by the URL's *mark*: the beginning of a digest of the URL. It keeps
URLs apart that differ only in their keys, and names the secret that has the whole URL.
"""

import json
import re
from collections.abc import Callable
from hashlib import sha256
from typing import Any, Final

HIDDEN: Final = "***"
_LOGIN: Final = re.compile(r"\A(https?://[^/?#:]*:)([^/?#]*)(?=@)", re.IGNORECASE)

KEYS_SINCE: Final = 19
"""The first store schema whose releases all understand hidden keys and hashed ids."""
WEBHOOK: Final = "alarms.webhook"

_MARKED: Final = re.compile(r"\*\*\*([0-9a-f]{8})")
_URL: Final = re.compile(
    r"(?P<scheme>(?i:https?)://)(?:(?P<user>[^/?#:]*)(?P<login_end>(?::[^/?#]*)?@))?"
    r"(?P<host>[^/?#]*)(?P<path>[^?#]*?)(?P<query>\?[^#]*?)?(?P<end>(?:\{[?&]dns\})?(?:#.*)?)"
)
_URL_IN_JSON: Final = re.compile(r'(?<!\\)" *(?i:https?):\\?/(?:[^"\\]|\\.)*"')
_PARAMETER: Final = re.compile(r"(?<=[?&])([^&=]*=)?([^&]*)")
_KEY_NAME: Final = re.compile("key|token|secret|pass|pwd|auth|sig|code|licen|cred|id=", re.I)
_OPTION: Final = re.compile(r"[a-z,._+-]{0,15}|[0-9]{1,4}|[a-z]{1,8}[0-9]")
_LONG_WORD: Final = re.compile(r"[\w-]{16,}")
_RANDOM: Final = re.compile(r"(?:[0-9][a-z]+[0-9].*){2}|[0-9a-f]{20}|(?:[0-9a-f]{4}-){4}", re.I)


def hide_password(entry: str) -> str:
    """Return *entry* with `HIDDEN` in place of its password, if it is a URL that has one."""
    return _LOGIN.sub(rf"\g<1>{HIDDEN}", entry)


def has_password(entry: str) -> bool:
    """Return whether *entry* is a URL with a password, hidden or not."""
    return _LOGIN.match(entry) is not None


def hide_keys(entry: str, setting: str = "") -> str:
    """Return *entry* with its keys hidden, if it is a URL. A key is any value in the query other
    than a short, plain option, a long or lone user name, and a random word in the path. If the
    *setting* is the webhook, every long word in the path counts."""
    url = _URL.fullmatch(entry.strip())
    if url is None or find_mark(entry):
        return entry
    hidden = HIDDEN + sha256(hide_password(entry).encode("utf-8", "replace")).hexdigest()[:8]

    def in_path(word: re.Match[str]) -> str:
        return hidden if setting == WEBHOOK or _RANDOM.search(word[0]) else word[0]

    def in_query(parameter: re.Match[str]) -> str:
        name, value = parameter.groups("")
        is_key = value and (_KEY_NAME.search(name) or not _OPTION.fullmatch(value))
        return name + hidden if is_key else parameter[0]

    parts = url.groupdict("")
    if parts["login_end"] == "@" or _LONG_WORD.search(parts["user"]):
        parts["user"] = hidden
    parts["path"] = _LONG_WORD.sub(in_path, parts["path"])
    parts["query"] = _PARAMETER.sub(in_query, parts["query"])
    result = "".join(parts.values())
    return result if hidden in result else entry


def hide_secrets(entry: str, setting: str = "") -> str:
    """Return *entry* as it is stored and shown: without its password and its keys."""
    return hide_keys(hide_password(entry), setting)


def find_mark(url: str) -> str:
    """Return the mark of *url*, or '' if it has no hidden keys."""
    found = _MARKED.search(url)
    return found[1] if found else ""


def may_have_urls(setting: str) -> bool:
    """Return whether the nodes may send requests to URLs in *setting*."""
    others = "views", "device_rules", "acme.directory", WEBHOOK
    return setting.startswith("recursion.") or setting in others


def find_urls(text: str | None) -> list[str]:
    """Return the strings in the JSON *text* that are URLs."""
    return list(map(json.loads, _URL_IN_JSON.findall(text))) if text and "/" in text else []


def replace_urls(text: str, replace: Callable[[str], str]) -> str:
    """Return the JSON *text* with the result of *replace* in place of each URL."""

    def substitute(string: re.Match[str]) -> str:
        new = replace(url := json.loads(string[0]))
        return string[0] if new == url else json.dumps(new)

    return _URL_IN_JSON.sub(substitute, text)


def take_list_passwords(key: str, value: Any, passwords: dict[str, str]) -> Any:
    """Return the JSON *value* of *key* with the passwords of all lists in it hidden. They are added
    to *passwords* under their hidden URL; one that was hidden already is added as `HIDDEN`."""
    if key == WEBHOOK:
        return take_list_passwords("_lists", [value], passwords)[0]
    if isinstance(value, dict):
        return {name: take_list_passwords(name, part, passwords) for name, part in value.items()}
    if not isinstance(value, list):
        return value
    if not key.endswith("_lists"):
        return [take_list_passwords(key, part, passwords) for part in value]
    entries = []
    for entry in value:
        if isinstance(entry, str) and (login := _LOGIN.match(entry)):
            hidden = hide_password(entry)
            if passwords.get(hidden, HIDDEN) == HIDDEN:
                passwords[hidden] = login[2]
            if hidden not in entries:  # Adding a list again changes its password.
                entries.append(hidden)
        elif not (isinstance(entry, str) and find_mark(entry) and entry in entries):
            entries.append(entry)
    return entries
