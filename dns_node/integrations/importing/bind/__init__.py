"""Reads BIND's configuration and data."""
