"""The caches of RRsets and of complete replies, and how they are saved and shared."""
