"""CHECK: whether the Internet can reach a zone, and which of its records are probably mistakes."""
