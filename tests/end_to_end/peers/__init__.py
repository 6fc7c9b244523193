"""Compares a node's resolver with Unbound, BIND and PowerDNS Recursor on generated Internets.

An Internet (`internet`) has one site (`sites`) for each kind of zone or server (`kinds`). `run`
puts it on sockets (`network`), starts the `resolvers`, and has `clients` ask all of them the same
questions. `rules` compares the results, and `tolerated` lists the intended differences.

`faults` uses the same Internets and resolvers for faults that begin and end, and `own_zones`
for resolvers that have zones, routes and views of their own.
"""
