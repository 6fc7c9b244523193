"""Compares a node with BIND and Unbound when all have the same zones, routes and views.

A `scene` has the set-ups and the questions of one seed. `configuration` writes the set-ups for each
resolver, and `run` asks the questions. `rules` compares the results, and lists the intended
differences. To try seeds, run `python -m tests.end_to_end.peers.own_zones SEED...` as root.
"""
