"""The path of a query through a worker: limits, policy, resolution and the reply."""
