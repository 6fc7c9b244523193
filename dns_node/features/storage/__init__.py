"""Audits of the store, and the alarms about unfit storage."""
