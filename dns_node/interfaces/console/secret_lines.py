"""Recognizes console lines that must not be stored or repeated."""

import re
from typing import Final

_SECRET: Final = re.compile(
    r"""passw|passphrase|secret|tsig|hmac|bearer|authorization|webhook|private.?key
    | (token|key)\\?"?\s*[=:]
    | ://[^\s/]*@ | ://[^\s?]{0,2000}\?  # a URL with credentials or a query
    """,
    re.IGNORECASE | re.VERBOSE,
)


def may_hold_secret(text: str) -> bool:
    """Return whether *text* may contain a secret. The grammar is not consulted, because a mistyped
    line contains the same secret as a valid one."""
    return _SECRET.search(text) is not None
