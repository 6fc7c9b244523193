"""The rules about the cluster at rest. Each function describes a violation, or returns ''."""

import json
import re

import dns.message
import dns.rdatatype

from tests.driver.requests import NAMES
from tests.driver.site import CATALOG, SECONDARY, Site

CAUSED_BY_REQUESTS = (
    *("acme", "alias", "ineffective settings", "policy", "pool", "zone check"),
    *(f"copy {name}" for name in NAMES),  # The primaries have other zones.
)
"""How the subjects of alarms begin that a drawn request may cause for good, for example by naming
a server that does not exist."""


def find_disagreement(site: Site) -> str:
    """All nodes vote, and have a leader and the same data."""
    states = [site.document(n, "STATUS") for n in site.nodes]
    if not all(state and state["leader"] for state in states):
        return f"the nodes report {[state and state['alarms'] for state in states]}"
    if not {"leader", "follower"}.issuperset(roles := [state["role"] for state in states]):
        return f"the nodes are {roles}"
    found = [(state["revision"], state["digest"]) for state in states]
    return "" if len(set(found)) == 1 else f"the nodes have {found}"


def find_alarms(site: Site) -> str:
    """No alarm is left, and a node without one says that it is healthy."""
    for n in site.nodes:
        status, text = site.send(n, "GET", "/v1/alarms")
        if status != 200:
            return f"node {n} does not list its alarms: {text}"
        alarms = json.loads(text)["alarms"]
        for each in alarms:
            if not each["subject"].startswith(CAUSED_BY_REQUESTS):
                return f"node {n}: {each['subject']}: {each['text']}"
        if not alarms and not (state := site.document(n, "STATUS"))["healthy"]:
            return f"node {n} is not healthy: {state['alarms']}"
    return ""


def find_internal_error(site: Site) -> str:
    """No process has logged a bug."""
    for process in (*site.cluster.ended, *site.cluster.processes.values()):
        log = "\n".join(process.err.since())
        if found := re.search(r"(?m)^.*\n?Traceback .*(\n .*)*\n.*", log):
            return found[0]
    return ""


def list_zones(site: Site) -> dict[str, dict]:
    """Return the zones of the cluster, by name."""
    return {each["name"]: each for each in site.document(0, "ZONE list")["zones"]}


def _setting(site: Site, name: str) -> str:
    return site.cluster.say(0, f"SETTINGS {name}").out


def find_incomplete_catalog(site: Site) -> str:
    """The catalog lists each zone that the public is served."""
    if f'"{CATALOG}"' not in _setting(site, "transfers.catalog"):
        return ""
    if not site.serial(0, CATALOG):
        return "there is no catalog zone"
    listed = {
        each[0].to_text() for each in site.transfer(CATALOG) if each.rdtype == dns.rdatatype.PTR
    }
    zones = [name for name, zone in list_zones(site).items() if not name.endswith(".invalid.")]
    missing = [name for name in zones if name not in listed and site.serial(0, name)]
    missing.remove(f"{CATALOG}.")
    return f"the catalog lacks {len(missing)} zones, such as {missing[0]}" if missing else ""


def find_stale_secondary(site: Site) -> str:
    """The secondary has been notified of each change."""
    if SECONDARY not in _setting(site, "transfers.notify"):
        return ""
    behind = [
        name
        for name, zone in list_zones(site).items()
        if site.secondary.serials.get(name) != zone["serial"]
        and site.secondary.serials.get(name)
        != (site.serial(0, name) or site.secondary.serials.get(name))
    ]
    return f"the secondary is behind in {len(behind)} zones, such as {behind[0]}" if behind else ""


def find_stale_copy(site: Site) -> str:
    """The cluster has each version that a working primary has announced."""
    followed = _setting(site, "transfers.secondaries")
    primaries = [each for each in site.primaries if each.address in followed and not each.is_down]
    zones = list_zones(site) if primaries else {}
    for primary in primaries:
        wanted = {primary.catalog: 1} | primary.announced
        if behind := [
            name for name, new in wanted.items() if zones.get(name, {}).get("serial", 0) < new
        ]:
            return f"{len(behind)} of {len(wanted)} zones are not current, such as {behind[0]}"
    return ""
