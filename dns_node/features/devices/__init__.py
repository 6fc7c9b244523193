"""Devices: the names of clients, and the views that they belong to."""
