"""The channels and messages with which the node controls its workers and helper processes."""
