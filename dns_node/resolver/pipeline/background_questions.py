"""Starts the resolutions that no client waits for: probes, and lookups of further servers."""

import logging

from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.iterator.root_probe import (
    note_outage,
    probe_lost_servers,
    probe_root_servers,
)
from dns_node.resolver.pipeline.shared_questions import Questions, SharedQuestion
from dns_node.resolver.upstreams.outage import EXPLANATION

_log = logging.getLogger("dns_node.recursion")


def begin_in_background(questions: Questions, resolution: Resolution) -> SharedQuestion:
    """Start *resolution*, and ignore its outcome."""
    shared = questions.open(resolution.question, False, lambda _outcome, _shared: None)
    questions.begin(shared, resolution)
    return shared


def check_servers(questions: Questions, resolver: Resolver, now_s: float) -> None:
    """Start the probes of *resolver* that are due. Handle the start or end of a network outage."""
    probes = filter(None, [probe_root_servers(resolver, now_s)])
    for resolution in (*probes, *probe_lost_servers(resolver, now_s)):
        begin_in_background(questions, resolution)
    is_on = resolver.outage.take_change(now_s)
    if is_on:
        note_outage(resolver, now_s)
    elif is_on is False:
        resolver.forget_failures()
    found, resolver.outage.found = resolver.outage.found, None
    if found:
        _log.warning("%s; names outside our zones get SERVFAIL until one replies", EXPLANATION)
    elif found is False:
        _log.warning("the root servers can be reached again; names are resolved as usual")
