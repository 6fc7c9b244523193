"""Compares resolvers during and after faults of name servers, upstreams and the line.

Each of the `kinds` is a `fault`, which gives one of the `behaviours` to some servers for a while.
A `scene` has the zones, servers and questions of one kind. `run` asks the questions at a steady
rate, and records a `timeline` for each resolver.
"""
