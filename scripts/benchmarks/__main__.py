"""Measures dns-node on this machine.  For the options of a benchmark: scripts/bench NAME --help"""

import argparse
import importlib
import sys

BENCHMARKS = {
    "api": "the HTTP interface of three nodes",
    "backends": "zones per second written to BIND, NSD and a database",
    "block-lists": "loading a large block list, beside dnsmasq and Unbound",
    "browsing": "resolving for browsers: processor time and waits, beside other resolvers",
    "changes": "changes per second, beside etcd",
    "cluster": "changes, import, restart and failover on three nodes",
    "encrypted": "DNS over TLS, HTTPS and QUIC, beside Unbound, BIND, dnsdist and Knot DNS",
    "everyday": "everyday commands and requests, beside Knot DNS and PowerDNS",
    "far": "a cluster across continents, with delay and loss, beside etcd",
    "hit-rate": "the hit rate of the resolver's cache, beside Unbound and an ideal cache",
    "hosting": "many small zones as primary and secondary, beside Knot DNS and PowerDNS",
    "idle": "processor time of idle nodes, beside etcd",
    "join": "how a new or lagging node gets a large store under load",
    "memory": "the memory of small installations, beside Unbound, BIND and dnsmasq",
    "operator": "the Kubernetes operator with thousands of record sets",
    "page": "the web page in a browser",
    "renewal": "renewing the expired signatures of many small zones",
    "repair": "the audit of a large store, and its repair",
    "reverse": "processor time of automatic PTR records",
    "routes": "a long list of routed domains, beside dnsmasq",
    "serve": "answers from zones, beside NSD, Knot DNS, BIND and PowerDNS",
    "shared-cache": "a new worker with and without a shared cache",
    "start": "how steadily a node answers while it starts",
    "statistics": "instructions per answer, with and without top lists",
    "transfers": "transfers of a large zone, beside Knot DNS",
    "updates": "dynamic updates and piped lines, beside BIND and Knot DNS",
    "verify": "verifying a large zone that was signed elsewhere, beside dnssec-verify",
    "year": "memory and disk in a simulated year at home",
    "zones": "loading one large zone file and many small ones",
}


def main(arguments: list[str]) -> None:
    """Run the benchmark that the first of *arguments* names."""
    parser = argparse.ArgumentParser(prog="scripts/bench", description=__doc__)
    names = parser.add_subparsers(dest="name", metavar="NAME", required=True)
    for name, summary in BENCHMARKS.items():
        names.add_parser(name, help=summary)
    name = parser.parse_args(arguments[:1]).name
    # The imports of the other benchmarks would add to the time and memory that are measured.
    command = importlib.import_module(f"scripts.benchmarks.commands.{name.replace('-', '_')}")
    parser = argparse.ArgumentParser(prog=f"scripts/bench {name}", description=command.__doc__)
    command.main(parser, arguments[1:])


if __name__ == "__main__":
    main(sys.argv[1:])
