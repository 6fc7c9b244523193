"""Lets the operator verify an API server as kubectl does.

Python's default TLS context rejects a certificate authority that lacks a key usage or a key
identifier, as those of many clusters do. kopf and lightkube make their own contexts from it.
"""

import ssl
from typing import Any

_create_strict_context = ssl.create_default_context


def accept_plain_authorities() -> None:
    """Turn off the strict checks in all default contexts that this process makes from now on."""

    def create_context(*arguments: Any, **options: Any) -> ssl.SSLContext:
        context = _create_strict_context(*arguments, **options)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        return context

    ssl.create_default_context = create_context
