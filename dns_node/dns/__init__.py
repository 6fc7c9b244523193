"""Zones, DNSSEC and authoritative answers, without network I/O."""
