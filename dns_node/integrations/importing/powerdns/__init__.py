"""Reads PowerDNS's settings and data."""
