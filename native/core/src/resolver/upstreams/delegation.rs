//! See `dns_node.resolver.upstreams.delegation`.
