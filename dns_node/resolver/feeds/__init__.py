"""Loads block lists and policy zones, and builds the policy of each view from the settings."""
