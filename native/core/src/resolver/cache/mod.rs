//! The RRset cache, which Python uses through the binding (`dns_node.resolver.cache`).
