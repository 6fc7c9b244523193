"""Passwords in the URLs of lists and the webhook. Stored settings have `HIDDEN` in their place."""

import re
from typing import Any, Final

HIDDEN: Final = "***"
_LOGIN: Final = re.compile(r"\A(https?://[^/?#:]*:)([^/?#]*)(?=@)", re.IGNORECASE)


def hide_password(entry: str) -> str:
    """Return *entry* with `HIDDEN` in place of its password, if it is a URL that has one."""
    return _LOGIN.sub(rf"\g<1>{HIDDEN}", entry)


def has_password(entry: str) -> bool:
    """Return whether *entry* is a URL with a password, hidden or not."""
    return _LOGIN.match(entry) is not None


def take_list_passwords(key: str, value: Any, passwords: dict[str, str]) -> Any:
    """Return the JSON *value* of *key* with the passwords of all lists in it hidden. They are added
    to *passwords* under their hidden URL; one that was hidden already is added as `HIDDEN`."""
    if key == "alarms.webhook":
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
        else:
            entries.append(entry)
    return entries
