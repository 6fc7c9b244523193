"""The options of ``dns-node resolver``. Its help is printed without importing the resolver."""

from dns_node.config.option_parser import new_parser
from dns_node.system.world import World
lazy from dns_node.cli import resolver_process


def resolver_command(words: list[str], world: World) -> int:
    """Run only a resolver; return the exit status."""
    parser = new_parser(
        "dns-node resolver",
        "Run only a resolver, in the foreground, until SIGTERM: without a cluster, zones or old\n"
        "cache. FILE is a JSON object; for its keys see pydoc dns_node.cli.resolver_process.\n"
        "Exit status: 0 after SIGTERM, 78 when FILE can't be used.",
    )
    parser.add_argument("--scenario", metavar="FILE", required=True, help="the scenario")
    options = parser.parse_args(words)
    return resolver_process.run(world, options.scenario)
