"""Rules and settings that name a zone, view, device or account follow it when it changes.

`check.py` finds splits, merges, renames and deletions in the operations of a change, so it covers
all interfaces and UNDO. A rewrite updates the access rules, settings and list rules that the
requesting account may change. The reply names the references that are left. A guard then refuses
a split or merge that would still widen somebody's access.

`former_owners.py` keeps a zone that is created again apart from its former owner's keys and rules.

A new setting that names zones, accounts or devices needs a row in `in_settings.py`.
"""
