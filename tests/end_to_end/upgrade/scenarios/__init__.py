"""Scenarios for the rolling upgrade. The docstring of the parent package describes their hooks."""
