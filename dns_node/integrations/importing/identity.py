"""Decides whether an import repeats an earlier one, or comes from another server.

A repeated import removes what the old server no longer has. An export does not say which server
made it, so without the operator's word, a doubtful one is merged as another server, or refused.
"""

import re
from collections.abc import Iterator
from dataclasses import fields, is_dataclass, replace
from hashlib import sha256
from itertools import count
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.import_run import ImportRun
from dns_node.integrations.importing.import_state import (
    ImportedResolver,
    ImportedServer,
    Remembered,
    read_remembered,
    save_remembered,
)
from dns_node.integrations.importing.model.configuration import view_name
from dns_node.integrations.importing.resolvers.other_resolver import OtherResolver
from dns_node.system.privileges import acting_as
from dns_node.wire.names import name_text

_LABEL_CHARACTERS_MAX: Final = 12
_HOW: Final = "--server {name} (on the web page, the name of the server)"


def identify(run: ImportRun, server: str) -> Iterator[str]:
    """Set the name and the folder of *run*, whose name so far is the location of its source.
    *server* is the operator's name for the old server, or ''. Yield the lines for the report.
    Raises InputError."""
    with acting_as(run.node.user):
        remembered = read_remembered(run.node.data_dir)
    if found := run.source.resolver:
        run.facts, kind = set(map(_digest, _list_facts(found))), found.name
        if server:
            found.name = _label(found, server, remembered)
            _absorb_duplicate(run, found.name, kind, remembered)
        else:
            found.name = _recognize_resolver(run, kind, remembered)
        run.name, folder = found.name, f"import-{found.name}"
        if not server and kind != found.name and found.name not in remembered.resolvers:
            yield (
                f"This is merged as another resolver, {found.name}. To update an earlier import "
                f"instead, add {_HOW.format(name=kind)}."
            )
    else:
        folder = run.source.folder + _identify_nameserver(run, server, remembered)
    run.source = replace(run.source, folder=folder)
    if not run.node.is_dry_run:
        with acting_as(run.node.user):
            save_remembered(run.node.data_dir, remembered)


def _label(found: OtherResolver, server: str, remembered: Remembered) -> str:
    """Return the name of the import that the operator calls *server*."""
    program, label = found.program or found.name, view_name(server)
    if server == found.name or (server.startswith(program) and server in remembered.resolvers):
        return server
    if label != server.lower() or len(label) > _LABEL_CHARACTERS_MAX:
        label = f"{label[:7]}-{_digest(server)[:4]}"
    return f"{program}-{label}"


def _absorb_duplicate(run: ImportRun, name: str, kind: str, remembered: Remembered) -> None:
    """If this very export was merged as another resolver before the operator gave its *name*, hand
    that import's policy zones to *name*, whose update then retires them."""
    known = remembered.resolvers
    for other in [each for each in known if re.fullmatch(rf"{kind}-\d+", each)]:
        if name in known and other != name and known[other].facts == run.facts:
            zones = known.pop(other).zones
            remembered.views.pop(other, None)
            known[name].zones |= zones
            lists = known[name].settings.setdefault("recursion.policy.block_lists", [])
            lists += (zone.removesuffix(".") for zone in zones if zone.endswith(".rpz."))


def _recognize_resolver(run: ImportRun, kind: str, remembered: Remembered) -> str:
    """Return the name of the earlier import of which *run* has everything, or else a new name."""
    known = remembered.resolvers
    contained = [name for name, each in known.items() if each.facts and each.facts <= run.facts]
    if contained:
        return max(contained, key=lambda name: len(known[name].facts))
    if kind in known and not known[kind].facts and known[kind] != ImportedResolver():
        raise _doubt(kind)  # An earlier release did not record what it imported.
    zones = run.node.zone_names()  # Another node may have imported a resolver.
    names = (f"{kind}-{n}" if n > 1 else kind for n in count(1))
    return next(
        name
        for name in names
        if name not in known and not {f"{name}-rules.rpz.", f"{name}-common.rpz."} & zones
    )


def _list_facts(value: object, path: str = "") -> Iterator[str]:
    """Yield a text for each single setting, record, rule and device in *value*."""
    if isinstance(value, dict):
        for key, each in value.items():
            yield from _list_facts(each, f"{path}/{key!r}")
    elif isinstance(value, list | set):
        yield from (f"{path} {each!r}" for each in value)
    elif is_dataclass(value):
        for name in (x.name for x in fields(value) if x.compare and not x.name.startswith("_")):
            yield from _list_facts(getattr(value, name), f"{path}/{name}")
    else:
        yield f"{path} {value!r}"


def _identify_nameserver(run: ImportRun, server: str, remembered: Remembered) -> str:
    """Set the name of *run*, record its zones, and return the suffix of its folder."""
    zones = {name_text(zone.apex) for zone in run.source.configuration.zones}
    servers = remembered.servers
    if server:
        known = {*servers, *remembered.rules, *remembered.views} - remembered.resolvers.keys()
        earlier = (each for each in (f"upload:{server}", server) if each in known)
        run.name = next(earlier, f"server {server}")
    elif run.source.path:  # An address names one server, but anything can be copied to a path.
        run.name = _recognize_nameserver(run.name, zones, remembered)
    # Earlier releases loaded all servers through the folder without a suffix.
    is_first = not servers or run.name in remembered.rules or run.name in remembered.views
    suffix = "" if is_first else f"-{_digest(run.name)}"
    servers.setdefault(run.name, ImportedServer(suffix)).zones = zones
    run.suffix = servers[run.name].suffix
    return run.suffix


def _recognize_nameserver(location: str, zones: set[str], remembered: Remembered) -> str:
    """Return the name of the import from *location* that shares *zones*, or else a new name."""
    names = (f"{location}#{n}" if n > 1 else location for n in count(1))
    while (last := remembered.servers.get(name := next(names))) and last.zones:
        if last.zones & zones:
            if last.zones - zones and zones - last.zones:
                raise _doubt(name)
            break
    return name


def _doubt(name: str) -> InputError:
    what = "this may be a newer export of the server that was imported before, or another server."
    hint = f"To update that import, add {_HOW.format(name=name)}. To merge, choose a new name."
    return InputError([Problem("", what, hint)])


def _digest(text: str) -> str:
    return sha256(text.encode(errors="replace")).hexdigest()[:12]
