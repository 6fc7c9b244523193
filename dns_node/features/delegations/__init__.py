"""Delegations between the zones of this cluster, and their DS records."""
