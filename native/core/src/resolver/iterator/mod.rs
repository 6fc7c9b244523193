//! Resolves a question without I/O (`dns_node.resolver.iterator`).
