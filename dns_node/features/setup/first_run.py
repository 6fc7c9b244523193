"""Recognizes a cluster that has not been given a purpose yet."""

import re
from typing import Final

from dns_node.config.shared_settings import in_force
from dns_node.config.worker_settings import Access
from dns_node.dns.zone.owner import File, owner_of
from dns_node.service.node import NodeApi

_SAMPLE_FILE: Final = re.compile(r"/zone-files/zf[0-2]\.txt$")


def is_first_run(api: NodeApi) -> bool:
    """Return whether the cluster has no zones but the samples of a checkout, and its resolver is
    configured as it was shipped."""
    with api.store.snapshot() as snapshot:
        owners = (owner_of(zone) for _, zone in snapshot.zones())
        if not all(isinstance(each, File) and _SAMPLE_FILE.search(each.path) for each in owners):
            return False
        settings = in_force(api.settings, dict(snapshot.settings()))
    recursion, policy = settings.recursion, settings.recursion.policy
    shipped = (Access().recursion, settings.access.recursion_default)
    return (
        settings.access.recursion in shipped
        and all(_SAMPLE_FILE.search(each.file) for each in api.launch.node.zone_files)
        and not (recursion.upstreams or recursion.routes or settings.views)
        and not (policy.block_lists or policy.blocked_names or policy.zones)
    )
