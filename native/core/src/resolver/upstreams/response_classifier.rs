//! See `dns_node.resolver.upstreams.response_classifier`.
