"""Sends generated requests to a real PowerDNS and to a node, and compares what both do."""
