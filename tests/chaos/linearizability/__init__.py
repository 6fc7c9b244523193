"""Concurrent clients on all nodes and interfaces, whose history has to be linearizable."""
