"""Resolves a question without I/O: aliases, referrals, retries and stale answers."""
