//! See `dns_node.resolver.upstreams.message`.
