//! Block lists and other rules for questions and answers (`dns_node.resolver.policy`).
