"""dns-node: a nameserver cluster in which every node is a primary."""


def __getattr__(name: str) -> str:
    """Provide ``__version__`` on first use. Finding it may run git, which ``ctl`` does not need."""
    if name != "__version__":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from dns_node.version import VERSION

    return VERSION
