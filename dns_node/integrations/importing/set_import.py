"""Imports domain sets into the running node."""

from dns_node.diagnostics.printable import counted
from dns_node.integrations.importing.import_state import read_remembered, save_remembered
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.integrations.importing.route_sets import Sets
from dns_node.system.privileges import acting_as


def import_sets(node: RunningNode, source: str, sets: Sets) -> list[str]:
    """Apply what has changed in the *sets* of *source* since its last import, and return the lines
    for the report. Edits in the cluster stay, except with --replace. Raises InputError."""
    with acting_as(node.user):
        remembered = read_remembered(node.data_dir)
    last, lines = remembered.domain_sets.get(source, {}), []
    for name in {**sets, **last}:
        wanted, known = set(sets.get(name, ())), set(last.get(name, ()))
        present = set(node.set_domains(name))
        added = wanted - present - (set() if node.is_replacing else known)
        removed = (known - wanted) & present
        for verb, outcome, domains in (
            ("include", "added", added),
            ("exclude", "removed", removed),
        ):
            if domains:
                node.edit_set(verb, name, sorted(domains))
                outcome = f"would be {outcome}" if node.is_dry_run else outcome
                lines.append(f"Domain set {name}: {counted(len(domains), 'domain')} {outcome}.")
    if sets != last and not node.is_dry_run:
        remembered.domain_sets[source] = dict(sets)
        with acting_as(node.user):
            save_remembered(node.data_dir, remembered)
    return lines
