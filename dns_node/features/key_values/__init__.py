"""The key-value store and its quotas."""
