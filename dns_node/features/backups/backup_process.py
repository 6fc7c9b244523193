"""Helper process that backs up a running node, since a process may open an LMDB store only once.

It gets its parameters as JSON in the environment (see `system.process`)::

    {"parent": PID, "data_dir": "/…", "node": "0", "file": "/…", "user": null,
     "unverified": false}

On failure it writes the reason to standard error. A damaged store gives the status EX_DATAERR.
"""

import os
import sys
from typing import Final

from dns_node.diagnostics.errors import DamageError, DnsNodeError
from dns_node.diagnostics.printable import say
from dns_node.features.backups.backup import back_up
from dns_node.system.process import init_helper
from dns_node.system.world import World

NICENESS: Final = 10
"""Backups run at a lower priority than answering queries."""


def main(world: World) -> int:
    """Make the backup; return the exit status."""
    start = init_helper("dns-backup")
    os.nice(NICENESS)
    try:
        back_up(
            start["data_dir"],
            start["node"],
            start["file"],
            start["unverified"],
            start["user"],
            world=world,
        )
    except DamageError as error:
        say(error.what, sys.stderr)
        return os.EX_DATAERR
    except DnsNodeError as error:
        say(error, sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(World()))
