"""The keys of zones, their rollovers, and their DS records at the parent."""
