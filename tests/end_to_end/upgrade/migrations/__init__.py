"""Scenarios for the data of release 1.4, whose nodes are all stopped for the upgrade."""
