//! See `dns_node.resolver.upstreams.name_servers`.
