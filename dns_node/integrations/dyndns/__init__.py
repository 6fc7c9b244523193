"""The dyndns2 protocol, with which routers publish their addresses."""
