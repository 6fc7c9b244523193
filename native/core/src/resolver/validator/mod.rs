//! DNSSEC validation (`dns_node.resolver.validator`).
