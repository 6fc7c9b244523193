"""Audits and compaction of the store, and the alarms about unfit storage."""
