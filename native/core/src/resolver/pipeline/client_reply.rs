//! Composes the reply for an outcome (`dns_node.resolver.pipeline.client_reply`).
