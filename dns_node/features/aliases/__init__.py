"""ALIAS records, whose addresses follow those of their targets.

Only a background task on the leader resolves the targets. When a change affects an ALIAS record, a
derivation keeps its addresses, adjusts their TTL or removes them (`hooks.py`).
"""
