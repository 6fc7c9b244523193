"""``dns-node import --verify``: compares the old server with the cluster."""
