"""dns-node: a nameserver cluster in which every node is a primary."""

import os

# Only tests find the less optimized native module that scripts/build-native makes for them.
if os.environ.get("TEST_NATIVE_BUILD"):
    __path__.append(os.path.join(__path__[0], "test-build"))


def __getattr__(name: str) -> str:
    """Provide ``__version__`` on first use. Finding it may run git, which ``ctl`` does not need."""
    if name != "__version__":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from dns_node.version import VERSION

    return VERSION
