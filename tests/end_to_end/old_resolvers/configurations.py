"""Generates configurations. Each has several sites: domains with a few overlapping statements."""

import json
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from random import Random
from typing import Any, NamedTuple

SERVICES = {"tiktok": "tiktok.com", "reddit": "reddit.com", "twitch": "twitch.tv"}
"""Services that are built into AdGuard Home, each with one of its domains."""
PREFIXES = ("", "a.", "b.a.")
"""The names within a site that statements are about."""
MARKER = "marker.example"
"""A name that every configuration blocks, so that the start of a pause can be seen."""
_CLIENTS = {"Tablet": "127.0.1.2", "TV": "127.0.2.2", "Guests": "127.0.2.0/24"}
_SELECTORS = ("Tablet", "TV", "~Tablet", "Tablet|TV", "127.0.1.0/24", "127.0.2.3", "~127.0.2.0/24")


class Surroundings(NamedTuple):
    """The ports of two mock servers and of AdGuard Home's API, and the URL of the lists."""

    upstream: int
    router: int
    api: int
    lists: str


@dataclass
class Configuration:
    """The main *file* with its *text*, further *files*, and what to ask as which *clients*."""

    file: str
    clients: tuple[str, ...]
    types: tuple[str, ...]
    text: str = ""
    files: dict[str, str] = field(default_factory=dict)
    sites: dict[str, list[str]] = field(default_factory=dict)
    """The statements about each domain."""
    unfiltered: set[str] = field(default_factory=set)
    """The clients whose filtering is off."""
    scheduled: set[tuple[str, str]] = field(default_factory=set)
    """Pairs of a client and a site that a schedule blocks for it."""
    filters_aaaa: bool = False


def generate_dnsmasq(seed: int, around: Surroundings) -> Configuration:
    """Return a configuration of dnsmasq."""
    rng = Random(seed)
    made = Configuration("dnsmasq.conf", ("127.0.0.1", "127.0.1.2"), ("A", "AAAA", "TXT", "MX"))
    lines = ["port=PORT", "no-resolv", "no-hosts", "pid-file=", "user=root", "cache-size=0"]
    lines += [f"server=127.0.0.1#{around.upstream}", f"address=/{MARKER}/"]
    lines += ["addn-hosts=FOLDER/names", "host-record=nas.lan,192.168.1.1"]
    made.filters_aaaa = seed % 2 == 1
    if made.filters_aaaa:
        lines.append(rng.choice(["filter-AAAA", "filter-rr=AAAA"]))
    hosts = []
    for number in range(12):
        site = f"site{number}.{rng.choice(['example', 'lan'])}"
        made.sites[site] = []
        for host in range(1, rng.randint(2, 4)):
            name = rng.choice(PREFIXES) + site
            ipv4, ipv6 = f"10.0.{number}.{host}", f"fd00::{number}:{host}"
            choices = [
                f"address=/{name}/{ipv4}", f"address=/{name}/{ipv6}", f"address=/*.{name}/{ipv4}",
                f"address=/{name}/", f"address=/{name}/#", f"local=/{name}/",
                f"server=/{name}/127.0.0.1#{around.router}", f"server=/{name}/#",
                f"host-record={name},{ipv4}", f"host-record={name},{ipv4},{ipv6}",
                f"txt-record={name},text{host}", f"mx-host={name},nas.lan,{host}",
                f"{ipv4} {name}", f"0.0.0.0 {name}",
            ]  # fmt: skip
            if host == 1:
                choices.append(f"cname=x.{site},nas.lan")
            statement = rng.choice(choices)
            made.sites[site].append(statement)
            (lines if "=" in statement else hosts).append(statement)
    made.text = "\n".join(lines) + "\n"
    made.files["names"] = "\n".join(hosts) + "\n"
    return made


def generate_adguard_home(seed: int, around: Surroundings) -> Configuration:
    """Return a configuration of AdGuard Home. If *seed* is a multiple of 3, it has more clients
    than a cluster can have views."""
    rng = Random(seed)
    sources = ("127.0.0.1", "127.0.1.2", "127.0.1.3", "127.0.2.2", "127.0.2.3")
    made = Configuration("AdGuardHome.yaml", sources, ("A", "AAAA"), filters_aaaa=seed % 4 == 1)
    statements = {"rule": [f"||{MARKER}^"], "list": ["||listed.example^"], "rewrite": []}
    for number, site in enumerate([*SERVICES.values(), *(f"site{n}.example" for n in range(7))]):
        made.sites[site] = []
        for host in range(1, rng.randint(2, 4)):
            kind, text = _adguard_statement(rng, site, f"{number}.{host}")
            statements[kind].append(text)
            made.sites[site].append(f"{kind} {text}")
    made.files[f"data/filters/{seed + 1}.txt"] = "\n".join(statements["list"]) + "\n"
    clients = [_adguard_client(rng, name, place, around) for name, place in _CLIENTS.items()]
    for client in clients:
        if not client["use_global_settings"] and not client["filtering_enabled"]:
            made.unfiltered.add(client["ids"][0].replace(".0/24", ".3"))
    if seed % 3 == 0:
        clients += (_adguard_client(rng, f"PC {n}", f"127.0.3.{n}", around) for n in range(1, 130))
    services = _adguard_services(rng)
    for source in sources:
        places = (source, source.rpartition(".")[0] + ".0/24")
        client = next((each for each in clients if each["ids"][0] in places), None)
        has_own = client and not client["use_global_blocked_services"]
        own = client["blocked_services"] if has_own else services
        if own["schedule"].keys() != {"time_zone"}:
            made.scheduled |= {(source, SERVICES[each]) for each in own["ids"]}
    upstream = f"127.0.0.1:{around.upstream}"
    document = {
        "http": {"address": f"127.0.0.1:{around.api}"},
        "dns": {
            "bind_hosts": ["127.0.0.1"], "port": "PORT", "ratelimit": 0, "cache_size": 0,
            "upstream_dns": [upstream], "bootstrap_dns": [upstream], "hostsfile_enabled": False,
            "use_private_ptr_resolvers": False, "aaaa_disabled": made.filters_aaaa,
        },
        "filters": [{"enabled": True, "id": seed + 1, "url": f"{around.lists}/{seed + 1}.txt"}],
        "user_rules": statements["rule"],
        "filtering": {
            "blocking_mode": rng.choice(["default", "default", "nxdomain", "null_ip"]),
            "blocked_services": services,
            "rewrites": [
                {"domain": domain, "answer": answer}
                for domain, answer in map(str.split, statements["rewrite"])
            ],
        },
        "clients": {
            "runtime_sources": dict.fromkeys(("whois", "arp", "rdns", "dhcp", "hosts"), False),
            "persistent": clients,
        },
        "schema_version": 28,
    }  # fmt: skip
    text = "".join(f"{key}: {json.dumps(value)}\n" for key, value in document.items())
    made.text = text.replace('"PORT"', "PORT")
    return made


def _adguard_statement(rng: Random, site: str, host: str) -> tuple[str, str]:
    """Return the kind and text of a statement about *site*. Its address ends with *host*."""
    name = rng.choice(PREFIXES) + site
    pattern = rng.choice(["||", "||", "||", "|"]) + name + "^"
    client = f"client={rng.choice(_SELECTORS)}"
    ipv4, ipv6 = f"10.0.{host}", f"fd00::{host.replace('.', ':')}"
    if site in SERVICES.values() and rng.random() < 0.6:
        return "rule", f"@@{pattern}" + rng.choice(["", "$important", f"${client}"])
    answer = rng.choice([ipv4, ipv4, ipv6, "target.example"])
    rewrite = f"{pattern}$dnsrewrite={answer}"
    rules = [
        pattern, f"{pattern}$important", f"{pattern}${client}", f"@@{pattern}",
        f"@@{pattern}${client}", rewrite, f"{rewrite},important", f"{rewrite},{client}",
        f"{pattern}${client},dnsrewrite=NOERROR;A;{ipv4}", f"{rewrite},denyallow=b.a.{site}",
        f"@@{pattern}$dnsrewrite", f"@@{pattern}$dnsrewrite,{client}", f"{ipv4} {name}",
    ]  # fmt: skip
    others = [
        ("list", pattern), ("list", f"||{site}^"), ("rewrite", f"{name} {answer}"),
        ("rewrite", f"*.{name} {answer}"), ("rewrite", f"{name} {name}"),
    ]  # fmt: skip
    return rng.choice([*(("rule", each) for each in rules), *others])


def _adguard_services(rng: Random) -> dict[str, Any]:
    schedule: dict[str, Any] = {"time_zone": "UTC"}
    if rng.random() < 0.3:  # The free hours are days away, so they can't begin during the test.
        day = (datetime.now(UTC) + timedelta(days=3)).strftime("%a").lower()
        schedule[day] = {"start": "9h", "end": "17h"}
    return {"ids": rng.sample(list(SERVICES), rng.randint(0, 3)), "schedule": schedule}


def _adguard_client(rng: Random, name: str, place: str, around: Surroundings) -> dict[str, Any]:
    return {
        "name": name,
        "ids": [place],
        "use_global_settings": rng.random() < 0.5,
        "filtering_enabled": rng.random() < 0.7,
        "use_global_blocked_services": rng.random() < 0.5,
        "blocked_services": _adguard_services(rng),
        "upstreams": [f"127.0.0.1:{around.router}"] if rng.random() < 0.2 else [],
    }
