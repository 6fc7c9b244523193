"""A new network with new clusters, for one scenario."""

import argparse
import contextlib
import math
import random
import shutil
import tempfile
from pathlib import Path

from scripts.benchmarks.far.clusters import SETUP_S, Cluster, Etcd, Nodes
from scripts.benchmarks.far.network import Network, RoundTrips, equal_round_trips
from scripts.benchmarks.real_cluster import NODES, until

Row = list[str]
"""The cells of a line of the table: the figure, dns-node, etcd, and their ratio."""


class Testbed(contextlib.ExitStack):
    """Stops everything that it started when its ``with`` block ends."""

    def __init__(self, options: argparse.Namespace, name: str):
        super().__init__()
        self.options = options
        self.directory = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=options.directory))
        self.network = Network(self, options.congestion_control, options.seed)
        self.nodes = Nodes(self.directory, self.network, options.python)
        self.callback(self.nodes.stop)
        self.clusters: list[Cluster] = [self.nodes]
        near_ms, far_ms, between_ms = options.round_trips_ms
        # The node that joins is as far from the first two nodes as the far follower is.
        self._round_trips: RoundTrips = {
            ("0", "1"): near_ms, ("0", "2"): far_ms, ("1", "2"): between_ms,
            ("0", "3"): far_ms, ("1", "3"): between_ms, ("2", "3"): near_ms,
        }  # fmt: skip

    def start(self, *, has_etcd: bool = False, is_far: bool = True) -> None:
        """Start the clusters, and choose their leader.

        If *is_far*, the delay applies from the first packet, so that TCP never learns a shorter
        round trip. Loss begins when the clusters are ready.
        """
        if has_etcd and shutil.which("etcd"):
            etcd = Etcd(self.directory, self.network, max(self.options.round_trips_ms))
            self.callback(etcd.stop)
            self.clusters.append(etcd)
        if is_far:
            self.network.shape(self._round_trips, 0.0, self.options.mbit * 1e6)
        for cluster in self.clusters:
            for node in NODES:
                cluster.start(node)
        until(self.nodes.term, SETUP_S)
        self.restore_leaders()
        if is_far:
            self.use_far_links()

    def restore_leaders(self) -> None:
        """Return when the first node leads each cluster."""
        for cluster in self.clusters:
            cluster.restore_leader()

    def use_far_links(self, cut: str = "") -> None:
        """Apply the delay, loss and rate of the options, and disconnect the node *cut*."""
        self.network.shape(self._round_trips, self.options.loss / 100, self.options.mbit * 1e6, cut)

    def use_equal_links(self, round_trip_ms: float) -> None:
        """Give all links the same delay, without loss or a rate limit."""
        self.network.shape(equal_round_trips(round_trip_ms), 0.0, math.inf)

    def write_zone(self, origin: str, name_count: int) -> Path:
        """Write a zone file with *name_count* addresses, the last of which is named h1.

        The other names are random, because numbered names would compress unrealistically well.
        """
        rng = random.Random(self.options.seed)
        path = self.directory / f"{origin}.zone"
        with open(path, "w") as file:
            file.write(f"$ORIGIN {origin}.\n$TTL 300\n@ SOA ns hostmaster 1 3600 600 604800 300\n")
            file.write("@ NS ns\nns A 192.0.2.53\n")
            for number in range(name_count - 1):
                file.write(f"host-{rng.getrandbits(32):x} A 192.0.2.{number % 250 + 1}\n")
            file.write("h1 A 192.0.2.1\n")
        return path
