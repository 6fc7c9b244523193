"""Upgrades real clusters from the previous release, which comes from git, to the working tree.

Each migration has one module in `scenarios`, which is found automatically. `scenarios/records.py`
is an example. Those in `migrations` begin with release 1.4, and have no mixed stage. A scenario
defines `check`, and any of the other names:

``configure(cluster, n) -> dict``
    Returns additions to the configuration file of node *n*, before each of its starts.
    ``cluster.is_old(n)`` tells which release will read the file. Lists are concatenated with those
    of other scenarios.
``prepare(cluster)``
    Runs once, while all nodes have the previous release. It keeps what the checks need, such as
    tokens, in ``cluster.notes``, which is a dict of this scenario's own.
``check_mixed(cluster)``
    Runs under load in three states: node 0 is new and an old node leads; nodes 0 and 1 are new and
    node 1 leads; node 0 has gone back. It never runs in a cluster of one node. Pass each change
    that needs the new schema to ``cluster.expect_not_yet``.
``check(cluster)``
    Runs after the schema has risen. It also runs on a single new node that has the file of node 0,
    and was restored from a backup that the previous release made after `prepare`. So ask
    ``cluster.nodes``, and wait with `eventually` for a migration that runs in the background.
``check_unverified(cluster)``
    Runs on a node that was restored from that backup with ``--unverified``. Such a store has no
    accounts, and begins at the new schema, so its schema never rises.
``OWN_CLUSTER = 1`` or ``3``
    Gives the scenario a cluster of its own with that many nodes. One node is much cheaper.
``IS_RESTORED = False``
    Leaves out `check` after the restore.

The hooks get an `UpgradeCluster`. Its nodes forward to a mock upstream without validation, by
settings of the cluster that a scenario with its own cluster may change.

By default, the scenarios share one cluster of three nodes. There, a scenario uses names and client
addresses of its own (zones, views, accounts, a network 127.N.0.0/16), edits lists with ``SETTINGS
NAME add``, and leaves no alarm. Only 127.0.0.0/16 may use the resolver, unless a scenario adds to
``access.recursion``. The zone example.com and the client 127.0.0.1 belong to the load.

To upgrade with only one scenario::

    ./scripts/test tests/end_to_end/upgrade -k NAME
"""
