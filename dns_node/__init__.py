"""dns-node: a nameserver cluster in which every node is a primary."""

from dns_node.version import VERSION

__version__ = VERSION
