"""Zone keys, their rollovers, and the signing process.  `service.changes` signs changes."""
