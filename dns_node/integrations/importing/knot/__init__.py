"""Reads Knot DNS's configuration and data."""
