"""PTR records that follow the A and AAAA records of a zone.

A derivation adds the PTR records to the change that edits the addresses (`hooks.py`). One change
alters at most 2,000 of them, because other changes wait meanwhile. Records that would reveal a
private name are exempt from this limit.

The leader corrects the remaining records in batches (`repair.py`). It compares all PTR records with
the addresses when it begins to lead, and after related changes.
"""
