"""Zones as code: exports a folder of zone files, and plans and applies its differences."""
