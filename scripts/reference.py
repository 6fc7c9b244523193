"""The tables of the documents that are made from the code: keys, settings, verbs.

They stand between markers (see `generated_files`).
"""

import dataclasses
import json
import re
from collections.abc import Iterable, Iterator

from dns_node.config import (
    acme_section,
    alarms_section,
    backends_section,
    backups_section,
    cluster_section,
    directadmin_section,
    http_section,
    openid_section,
    protection,
    recursion,
    recursion_policy,
    schema,
    secondary_section,
    shared_cache_section,
    transfers_section,
)
from dns_node.config.cluster_settings import QUIET, SETTINGS
from dns_node.config.reverse_records import REVERSE_RECORDS
from dns_node.config.typed_values import REQUIRED
from dns_node.interfaces.console.verb_table import verb_table
from dns_node.processes.node.features import FEATURES
from dns_node.service.access.rules import VERBS as RIGHTS

SECTIONS: tuple[tuple[str, str, type], ...] = (
    ("Top level", "", schema.General),
    ("`nodes`", "nodes.ID.", schema.NodeEntry),
    ("`zone_files`: one file", "zone_files.N.", schema.ZoneFile),
    ("`auto_zones`", "auto_zones.", schema.AutoZones),
    ("`access`", "access.", schema.Access),
    ("`limits`", "limits.", schema.ResourceLimits),
    ("`rate_limit`", "rate_limit.", protection.RateLimit),
    ("`cookies`", "cookies.", protection.Cookies),
    ("`recursion`", "recursion.", recursion.RecursionSection),
    ("`recursion.routes`: one route", "recursion.routes.N.", recursion.RouteSection),
    ("`recursion.limits`", "recursion.limits.", recursion.QuestionLimitsSection),
    ("`recursion.cache`", "recursion.cache.", recursion.Cache),
    (
        "`recursion.shared_cache`",
        "recursion.shared_cache.",
        shared_cache_section.SharedCacheSection,
    ),
    ("`recursion.policy`", "recursion.policy.", recursion_policy.PolicySection),
    (
        "`recursion.policy.zones`: one zone",
        "recursion.policy.zones.N.",
        recursion_policy.PolicyZoneSection,
    ),
    ("`logging`", "logging.", schema.Logging),
    ("`cluster`", "cluster.", cluster_section.Cluster),
    ("`http`", "http.", http_section.Http),
    ("`acme`", "acme.", acme_section.AcmeSection),
    ("`acme.external_account`", "acme.external_account.", acme_section.ExternalAccount),
    ("`openid`", "openid.", openid_section.OpenIdSection),
    ("`openid.provider`", "openid.provider.", openid_section.Provider),
    ("`kv`", "kv.", schema.Kv),
    ("`identity`", "identity.", schema.Identity),
    ("`history`", "history.", schema.History),
    ("`backups`", "backups.", backups_section.BackupsSection),
    ("`backends`", "backends.", backends_section.BackendsSection),
    (
        "`backends.servers`: one backend",
        "backends.servers.N.",
        backends_section.BackendSection,
    ),
    ("`transfers`", "transfers.", transfers_section.TransfersSection),
    (
        "`transfers.secondaries`: one zone",
        "transfers.secondaries.N.",
        secondary_section.SecondarySection,
    ),
    ("`alarms`", "alarms.", alarms_section.AlarmsSection),
    ("`directadmin`", "directadmin.", directadmin_section.DirectAdminSection),
    (
        "`directadmin.servers`: one server",
        "directadmin.servers.N.",
        directadmin_section.DirectAdminServer,
    ),
)


def keys() -> Iterator[str]:
    """Yield the lines of the keys of the configuration: one table for each section."""
    for title, path, section in SECTIONS:
        rows = (_key(path, field) for field in dataclasses.fields(section))
        yield from (f"### {title}", "")
        yield from table(("key", "meaning", "expected", "default", "reload"), rows)
        yield ""


def _key(path: str, field: "dataclasses.Field[object]") -> tuple[str, ...]:
    about = field.metadata
    default = about["default"]
    shown = "required" if default is REQUIRED else f"`{json.dumps(default)}`"
    reload = "live" if about["is_live"] else "restart"
    if default == {} and dataclasses.is_dataclass(field.type):
        shown, reload = "see below", "see below"
    return f"`{path}{field.name}`", about["document"], about["shape"].expected, shown, reload


def settings() -> Iterator[str]:
    """Yield the lines of the table of the settings of the cluster."""
    rows = ((f"`{each.name}`", each.document, each.shape.expected, f"`{json.dumps(each.default)}`")
            for each in (*SETTINGS.values(), QUIET, REVERSE_RECORDS))  # fmt: skip
    yield from table(("setting", "meaning", "expected", "default"), rows)


def verbs() -> Iterator[str]:
    """Yield the lines of the table of the console's verbs."""
    rows = ((f"`{verb.usage}`", verb.summary) for verb in verb_table(FEATURES).verbs.values())
    yield from table(("verb", "what it does"), rows)


def rights() -> Iterator[str]:
    """Yield the lines of the table of what rules can allow."""
    rows = ((f"`{verb}`", text) for verb, text in RIGHTS.items())
    yield from table(("verb", "allows an account to"), rows)


def table(head: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> Iterator[str]:
    """Yield the lines of a table in Markdown."""
    yield "| " + " | ".join(head) + " |"
    yield "|" + "---|" * len(head)
    for row in rows:
        yield "| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |"


TABLES = {
    "configuration.md": {"keys": keys, "settings": settings},
    "console.md": {"verbs": verbs},
    "http.md": {"rights": rights},
}


def with_tables(name: str, document: str) -> str:
    """Return *document*, the text of docs/*name*, with its tables made from the code."""
    for marker, compose in TABLES[name].items():
        begin, end = f"<!-- generated: {marker} -->", "<!-- end -->"
        pattern = re.compile(f"{re.escape(begin)}\n.*?{re.escape(end)}", re.DOTALL)
        lines = "\n".join(compose()).strip()
        document, count = pattern.subn(lambda _: f"{begin}\n\n{lines}\n\n{end}", document)  # noqa: B023
        assert count == 1, f"docs/{name} has {count} places for {marker}"
    return document
