"""The steps of an import, in their order. The command and the HTTP action both run them."""

import json
import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

from dns_node.config.secondary_list import SECONDARIES
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Message, warning_line
from dns_node.diagnostics.printable import counted, to_copy
from dns_node.integrations.importing.checklist import (
    Checklist,
    LostRight,
    SwitchProblem,
    SwitchTask,
)
from dns_node.integrations.importing.import_run import ImportRun
from dns_node.integrations.importing.import_state import (
    ImportedRules,
    read_remembered,
    save_remembered,
)
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    ZoneProblem,
)
from dns_node.integrations.importing.model.differences import (
    Difference,
    Gap,
    describe_gaps,
    gap_of,
    is_harmful,
)
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.integrations.importing.printed import in_groups
from dns_node.integrations.importing.report import ImportSection
from dns_node.integrations.importing.resolver_import import QUERY, RECURSION, ResolverImport
from dns_node.integrations.importing.rights import (
    WIDE_RULE,
    confine_rules,
    import_rights,
    notify_entries,
)
from dns_node.integrations.importing.route_sets import Sets, group_routes
from dns_node.integrations.importing.secondaries import list_secondaries, with_others
from dns_node.integrations.importing.setting_gaps import addresses_of, check_suggestions
from dns_node.integrations.importing.settings import in_file, with_valid_settings
from dns_node.integrations.importing.verify.comparison import find_signed
from dns_node.system.privileges import acting_as
from dns_node.wire.names import name_text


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


def import_all(
    run: ImportRun, found: OtherConfiguration, node_id: str, checklist: Checklist
) -> Iterator[ImportSection]:
    """Import the zones and rights in *found* through *run*, and yield the report as it grows. A
    section may be empty, or continue the previous one. The caller ends the report with
    *checklist*. Commands in the lines are marked with `to_copy`. Raises InputError."""
    resolver = ResolverImport(run, run.source.resolver) if run.source.resolver else None
    if resolver:
        found = resolver.plan(node_id)
        run.source = replace(run.source, configuration=found)
    found, sets = _with_domain_sets(found, run.name)
    found = with_valid_settings(found, node_id)
    rehearsal = run.rehearsal()
    wide_rules = _check_plan(rehearsal, found, resolver)
    gaps = [*filter(gap_of, found.left), *_check_suggestions(run, found), *wide_rules]
    yield from _describe_gaps(gaps, checklist)
    yield from _describe(found, node_id)
    _list_configuration_tasks(run, found, checklist)
    if problems := [*rehearsal.problems, *_check_exposure(run, found)]:
        run.problems += problems
        checklist.add(SwitchTask.ERRORS)
        refusals = (f"Not imported: {problem}" for problem in problems)
        yield ImportSection("not_imported", [*refusals, "Nothing was changed."])
        return
    yield ImportSection("rights", list(map(str, _confine_other_rules(run, found.zones))))
    if resolver or found.settings:  # An import of selected zones says nothing about routes.
        lines = import_sets(run.node, run.name, resolver.domain_sets if resolver else sets)
        yield ImportSection("settings", lines)
    if resolver:
        found = resolver.apply(found)
        run.source = replace(run.source, configuration=found)
    run.run(found.zones)
    if resolver:
        yield ImportSection("settings", resolver.finish(found))
        yield ImportSection("dhcp", resolver.finish_dhcp())
        if run.files:
            checklist.add(SwitchTask.DHCP)
    zones = tuple(zone for zone in found.zones if zone.apex not in run.left_out)
    yield ImportSection("secondaries", list(_take_secondaries(run, zones, checklist)))
    _list_zone_tasks(run, zones, checklist)
    run.problems += _check_losses(run, found)
    yield ImportSection("warnings", [warning_line(note) for note in dict.fromkeys(run.notes)])
    yield ImportSection("not_imported", [f"Not imported: {problem}" for problem in run.problems])
    yield ImportSection("zones", list(run.lines()))
    with acting_as(run.node.user):
        remembered = read_remembered(run.node.data_dir)
    imported = remembered.rules.setdefault(run.name, ImportedRules())
    for line in import_rights(run.node, found, zones, imported, lacks_views=run.lacks_views):
        if isinstance(line, LostRight):
            checklist.add(SwitchTask.RIGHTS)
        elif isinstance(line, Message):
            checklist.add(SwitchTask.REVIEW)
        yield ImportSection("rights", [str(line)])
    if (imported.lists or imported.general) and not run.node.is_dry_run:
        with acting_as(run.node.user):
            save_remembered(run.node.data_dir, remembered)


def _with_domain_sets(found: OtherConfiguration, source: str) -> tuple[OtherConfiguration, Sets]:
    """Return *found* with sets in place of long lists of suggested routes, and these sets."""
    recursion = found.settings.get("recursion", {})
    routes, sets = group_routes(recursion.get("routes", []), source)
    settings = {**found.settings, "recursion": {**recursion, "routes": routes}}
    return replace(found, settings=settings) if sets else found, sets


def _list_configuration_tasks(
    run: ImportRun, found: OtherConfiguration, checklist: Checklist
) -> None:
    """Add the tasks that follow from the old server's configuration to the checklist."""
    apexes = {zone.apex for zone in found.zones}
    for problem in found.left:
        if isinstance(problem, ZoneProblem) and problem.apex not in apexes:
            checklist.add(SwitchTask.LEFT_OUT, [name_text(problem.apex)])
        elif isinstance(problem, SwitchProblem):
            checklist.add(problem.task, [name_text(problem.apex)])
        else:
            checklist.add(SwitchTask.REVIEW)
    if found.settings:
        checklist.add(SwitchTask.SETTINGS)
    if any(zone.file and zone.notified for zone in found.zones):
        checklist.add(SwitchTask.NOTIFY)
    if run.node.is_dry_run:
        checklist.add(SwitchTask.DRY_RUN)


def _list_zone_tasks(run: ImportRun, zones: Sequence[ConfiguredZone], checklist: Checklist) -> None:
    """Add the tasks that follow from loading the zones to the checklist."""
    if run.problems:
        checklist.add(SwitchTask.ERRORS)
    with suppress(InputError):  # A node that answers no query must still get the rights.
        taken = [z.apex for z in zones if name_text(z.apex) in run.taken]
        signed = find_signed(run.here, taken, run.node.world)
        if expiring := [apex for apex in signed if run.node.signer(apex) == "elsewhere"]:
            checklist.add(SwitchTask.SIGNING, map(name_text, expiring))
    if run.unusable:
        checklist.add(SwitchTask.SIGNING, map(name_text, run.unusable))
    for problem in run.key_warnings:
        if isinstance(problem, SwitchProblem):
            checklist.add(problem.task, [name_text(problem.apex)])
    if run.notes:
        checklist.add(SwitchTask.REVIEW)


def _check_plan(
    rehearsal: ImportRun, found: OtherConfiguration, resolver: ResolverImport | None
) -> list[Problem]:
    """Note in *rehearsal* what the node would refuse of the parts that depend on each other:
    settings, views, rights, catalogs and policy zones. Any other zone stands alone, and is checked
    as it loads. Return a report for each access rule that would allow more than the old server."""
    lines: list[str | Message] = []
    node = rehearsal.node
    with acting_as(node.user):
        imported = read_remembered(node.data_dir).rules.get(rehearsal.name, ImportedRules())
    try:
        lines += _confine_other_rules(rehearsal, found.zones)
        if any(isinstance(line, Message) for line in lines) and not node.is_forced:
            what = "the rules of another import would cover these zones too, as shown above."
            rehearsal.problems.append(Problem("", what, "Narrow those rules, or add --force."))
        if resolver:
            resolver.check(rehearsal)
            rehearsal.run(found.zones)
        else:
            rehearsal.check_views(found.zones)
            list(_take_secondaries(rehearsal, found.zones, Checklist()))
            lines += import_rights(node, found, found.zones, imported)
    except InputError as error:
        rehearsal.problems += error.problems
    wide = (line for line in lines if isinstance(line, Message) and line.code == WIDE_RULE)
    return [Difference("Rights", line.text, gap=Gap.ADMITS_MORE) for line in wide]


def _check_exposure(run: ImportRun, found: OtherConfiguration) -> Iterator[Problem]:
    """Refuse to serve records to clients from which the old server withholds them."""
    if run.node.is_forced:
        return
    if any(isinstance(each, Difference) and each.is_exposing for each in found.left):
        what = "clients would get records that the old server withholds from them, as shown above."
        yield Problem("", what, "Add --force to import them anyway.")
    if _is_blackhole_open(run, found):
        what = "the addresses in the old server's blackhole could query the zones."
        yield Problem("", what, f"First exclude them from {QUERY}, or add --force.")


def _is_blackhole_open(run: ImportRun, found: OtherConfiguration) -> bool:
    if not found.dropped or all(zone.is_private for zone in found.zones):
        return False
    query = run.node.setting(QUERY)
    return bool(
        found.dropped & addresses_of(run.file_querying if query.overridden else query.value)
    )


def _check_losses(run: ImportRun, found: OtherConfiguration) -> Iterator[Problem]:
    """Report the import as incomplete if zones, records, signatures or protection are missing."""
    apexes = {zone.apex for zone in found.zones}
    problems, present = (*found.left, *run.key_warnings), run.node.zone_names()
    unsigned = (
        each.apex
        for each in problems
        if isinstance(each, SwitchProblem) and each.task is SwitchTask.SIGNING
    )
    lacks_data = any(isinstance(each, ZoneProblem) and each.apex not in apexes for each in problems)
    lacks_data |= any(name_text(a) not in present or run.node.signer(a) != "here" for a in unsigned)
    has_losses = lacks_data or run.has_losses or any(map(is_harmful, found.left))
    if has_losses and not run.node.is_forced:
        what = "some of the old server's records or protection, as shown above."
        yield Problem("", what, "Correct that and import again, or add --force to accept it.")


def _check_suggestions(run: ImportRun, found: OtherConfiguration) -> Iterator[Problem]:
    if found.settings:
        recursion = run.node.setting(RECURSION)
        admitted = run.file_clients if recursion.overridden else recursion.value
        yield from check_suggestions(found.settings, addresses_of(admitted))


def _confine_other_rules(run: ImportRun, zones: Sequence[ConfiguredZone]) -> list[str | Message]:
    """Keep the rules that came from other servers away from *zones*, before these are loaded.
    Return the lines to print."""
    with acting_as(run.node.user):
        remembered = read_remembered(run.node.data_dir)
    others = {name: rules for name, rules in remembered.rules.items() if name != run.name}
    lines = list(confine_rules(run.node, others, zones))
    if lines and not run.node.is_dry_run:
        with acting_as(run.node.user):
            save_remembered(run.node.data_dir, remembered)
    return lines


def _describe_gaps(problems: Sequence[Problem], checklist: Checklist) -> Iterator[ImportSection]:
    """Yield the first section, about the *problems* that leave gaps. The checklist recalls it."""
    checklist.gaps.update(filter(None, map(gap_of, problems)))
    if problems:
        lines = (f"  {problem}" for problem in in_groups(problems))
        yield ImportSection("gaps", [f"{describe_gaps(checklist.gaps)}:", *lines])


def _describe(found: OtherConfiguration, node_id: str) -> Iterator[ImportSection]:
    """Yield the sections about what is not taken over, and about the settings and NOTIFY targets
    that the operator should add."""
    if others := [problem for problem in found.left if gap_of(problem) is None]:
        left = (f"  {problem}" for problem in in_groups(others))
        yield ImportSection("not_taken_over", ["Not taken over:", *left])
    if found.settings:
        advice = "To take over the settings too, add this to the configuration of the node:"
        settings = json.dumps(in_file(found.settings, node_id), indent=2)
        yield ImportSection("settings", [advice, to_copy(settings)])
    if notified := notify_entries(zone for zone in found.zones if zone.file):
        advice = "Once these servers copy the zones from the cluster, have it notify them:"
        command = f"dns-node ctl SETTINGS transfers.notify add {shlex.quote(json.dumps(notified))}"
        yield ImportSection("notify", [advice, to_copy(f"  {command}")])


def _take_secondaries(
    run: ImportRun, zones: Sequence[ConfiguredZone], checklist: Checklist
) -> Iterator[str]:
    """Load the catalog zones needed for the secondary zones among *zones* into the node, and yield
    instructions for configuring their transfers. Raises InputError."""
    node = run.node
    if node.is_dry_run and any(zone.is_private and zone.primaries for zone in zones):
        yield "Private secondary zones are left out of a dry run, since nothing hides them yet."
        zones = [zone for zone in zones if not zone.is_private]
    entries, catalogs = list_secondaries(zones, run.suffix)
    before = node.setting(SECONDARIES).value
    for catalog in catalogs:
        name = name_text(catalog.origin)
        if problems := node.load([catalog], f"import{run.suffix}").problems:
            raise InputError(problems)
        made = "An import without --dry-run lists" if node.is_dry_run else "The cluster now lists"
        yield f"{made} many secondary zones in a catalog, the zone {name}"
    if any(entry not in before for entry in entries):
        checklist.add(SwitchTask.SECONDARIES, (name_text(z.apex) for z in zones if z.primaries))
        value = json.dumps(with_others(before, entries))
        yield "To go on copying the secondary zones, make accounts with their keys, then run:"
        yield to_copy(f"  dns-node ctl SETTINGS {SECONDARIES} {shlex.quote(value)}")
        yield (
            "Here a zone accepts NOTIFY from its primaries without a key, and with its key from "
            "anywhere."
        )
