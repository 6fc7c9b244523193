r"""The two forms of an account's name.

People type and read ``anna@example.org``. The store, tokens and API fields have
``anna\064example.org``, which is also the name of the account's TSIG key (`key_names`).
"""

import re
import unicodedata
from typing import Final

from dns_node.wire.key_names import canonical_key_name, is_key_text, label_text

_ESCAPE: Final = re.compile(rb"\\([01]\d\d|2[0-4]\d|25[0-5])")
_MAIL_ADDRESS: Final = re.compile(r"[^@\s]{1,64}@[^@\s]+")


def account_name(text: str) -> str:
    """Return the stored form of the name *text*, which is not validated. Letter case, surrounding
    white space and the Unicode normalization form make no difference."""
    if "\\" in text and is_key_text(name := canonical_key_name(text)):
        return name  # It may end in an escaped space.
    # Phones replace the apostrophe while people type.
    text = text.strip().replace("\N{RIGHT SINGLE QUOTATION MARK}", "'")
    name = canonical_key_name(text)
    if is_key_text(name) or "\\" in text or not text.isprintable():
        return name
    text = unicodedata.normalize("NFC", text.lower())
    return ".".join(label_text(each.encode()) for each in text.removesuffix(".").split("."))


def display_name(name: str) -> str:
    """Return the stored *name* as people write it, provided that `account_name` leads back to it.
    Otherwise return it unchanged, so that no two accounts are shown with the same text."""
    if "\\" not in name and "xn--" not in name:
        return name
    try:
        text = ".".join(map(_display_label, name.split(".")))
    except UnicodeError:
        return name
    return text if text.isprintable() and account_name(text) == name else name


def is_mail_address(name: str) -> bool:
    """Return whether the stored *name* is a mail address, whose labels may be too long for DNS."""
    text = display_name(name)
    return text != name and _MAIL_ADDRESS.fullmatch(text) is not None


def _display_label(label: str) -> str:
    octets = _ESCAPE.sub(lambda escape: bytes([int(escape[1])]), label.encode())
    return octets[4:].decode("punycode") if octets.startswith(b"xn--") else octets.decode()
