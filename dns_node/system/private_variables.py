"""The environment variables that may hold secrets, which supervisor and workers don't get."""

import os

_PUBLIC = (
    "DNS_NODE_DATA_PATH", "DNS_NODE_HOME", "DNS_NODE_IMAGE", "DNS_NODE_INHERITED",
    "DNS_NODE_PUBLISHED_AT",
)  # fmt: skip


def private_variables() -> dict[str, str]:
    """Return the private variables of this process."""
    return {
        name: text
        for name, text in os.environ.items()
        if name.startswith("DNS_NODE_") and name not in _PUBLIC
    }
