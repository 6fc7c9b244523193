"""Runs whole nodes in simulated time.

Each process of a node is a real process with the production code, real files and real loopback
sockets. Only its `World` is replaced. One thread of one process runs at a time, until it waits.
When all wait, the time jumps to the next timer. A seed decides the order, so it replays a run.
"""
