"""Reads NSD's configuration."""
