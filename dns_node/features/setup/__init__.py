"""The first run, and clients of the local network that are refused."""
