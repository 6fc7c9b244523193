"""Which changes are near a test module that CI does not always run.

A module is near the code in the folder of the same name: `tests/features/backups` is near
`dns_node/features/backups`. Tests of whole nodes import little of what they test, so `AREAS` lists
more for them.
"""

from pathlib import PurePath

_REPLICATION = "dns_node/cluster/ dns_node/store/ dns_node/service/changes/"
_RESOLVER = "dns_node/resolver/ dns_node/features/resolver/ native/"
_IMPORTS = "dns_node/integrations/importing/"
_SIGNING = "dns_node/dns/dnssec/ dns_node/features/dnssec/ dns_node/service/keys/ "
_SIGNING += "dns_node/service/signing/ dns_node/features/delegations/"
_BLOCKING = "dns_node/features/blocking/ dns_node/features/devices/ dns_node/resolver/policy/ "
_BLOCKING += "dns_node/resolver/feeds/ dns_node/features/local_names/"
_TRANSFERS = "dns_node/transfers/ dns_node/features/transfers/"
_PROCESSES = "dns_node/processes/ dns_node/system/ dns_node/__main__.py"
_PACKAGING = "dns-node setup.cfg setup.py pyproject.toml deploy/requirements/ "
_PACKAGING += "scripts/install-python scripts/lib/downloads.py"

AREAS = {
    "artifacts/test_operator.py": "deploy/operator/ deploy/requirements/operator.txt",
    "artifacts/test_[nps]*": f"{_PACKAGING} deploy/debian/ deploy/docker/ deploy/dns-node "
    "scripts/lib/release_steps.sh Dockerfile",
    "deploy/*": "deploy/helm/ deploy/kubernetes/ deploy/operator/ deploy/docker/",
    "page/*": "web/ dns_node/interfaces/http/",
    "driver/test_*": "dns_node/features/ dns_node/service/ dns_node/cluster/operations/ "
    "dns_node/dns/ dns_node/wire/ dns_node/config/",
    "driver/household/*": _BLOCKING,
    "chaos/*": _REPLICATION,
    "simulation/*": "dns_node/cluster/replication/ dns_node/cluster/members/",
    "model/*": "native/ dns_node/dns/answer/ dns_node/resolver/ dns_node/transports/",
    "metrics/*": "metrics/",
    "simulator/*": "dns_node/system/",
    "rpl/*": _RESOLVER,
    "resolver/**": _RESOLVER,
    "test_benchmarks.py": "scripts/bench",
    "test_building.py": f"{_PACKAGING} scripts/build-",
    "test_changed_tests.py": "scripts/lib/changed_tests.py",
    "test_cli.py": f"dns-node scripts/build-native {_PROCESSES}",
    "test_cluster_script.py": "scripts/cluster scripts/lib/run_cluster.py scripts/lib/cluster_",
    "test_installing.py": f"{_PACKAGING} scripts/lib/lock_files.py",
    "test_test_script.py": "scripts/test tests/selection.py tests/time_limits.py",
    "test_toolchain.py": "scripts/lib/toolchain.py scripts/lib/downloads.py",
    "end_to_end/damage/*": "dns_node/store/ dns_node/features/storage/ "
    "dns_node/cluster/replication/journal",
    "end_to_end/hierarchy/*": _RESOLVER,
    "end_to_end/old_resolvers/*": f"{_IMPORTS}resolver",
    "end_to_end/pages/*": "docs/ README.md dns_node/interfaces/console/",
    "end_to_end/peers/**": _RESOLVER,
    "end_to_end/upgrade/*": f"dns_node/store/ dns_node/cluster/ {_PROCESSES}",
    "end_to_end/test_*backup*": "dns_node/features/backups/ dns_node/cli/backup_commands.py",
    "end_to_end/test_restored_*": f"dns_node/features/backups/ {_REPLICATION}",
    "end_to_end/test_*sign*": _SIGNING,
    "end_to_end/test_*rollover*": _SIGNING,
    "end_to_end/test_moving_*": _IMPORTS,
    "end_to_end/test_imported_*": _IMPORTS,
    "end_to_end/test_verifying.py": _IMPORTS,
    "end_to_end/test_powerdns_*": "dns_node/integrations/powerdns/",
    "end_to_end/test_panel_*": "dns_node/integrations/directadmin/",
    "end_to_end/test_openapi.py": "dns_node/interfaces/http/ dns_node/service/actions/",
    "end_to_end/test_*cop*": _TRANSFERS,
    "end_to_end/test_secondaries.py": _TRANSFERS,
    "end_to_end/test_private_*": f"dns_node/features/views/ {_RESOLVER}",
    "end_to_end/test_reverse.py": "dns_node/features/reverse/",
    "end_to_end/test_blocking.py": _BLOCKING,
    "end_to_end/test_*": f"{_PROCESSES} dns_node/cluster/ dns_node/interfaces/console/ "
    "dns_node/cli/ dns_node/config/ deploy/requirements/run.txt",
}
"""For a pattern of modules below `tests`, the beginnings of the paths that they are near. The first
matching pattern counts."""


def near_paths(module: str) -> list[str]:
    """Return the beginnings of the paths that the test *module* is near."""
    path = PurePath(module).relative_to("tests")
    listed = next((paths for pattern, paths in AREAS.items() if path.full_match(pattern)), "")
    mirrored = [f"dns_node/{path.parent}/"] if path.parent.name else []
    return [module, *mirrored, *listed.split()]
