"""Finds the sample zone files of ``scripts/cluster``, and the user's zones with the same names."""

from contextlib import closing, suppress
from pathlib import Path

from dns_node.config.sample_files import is_sample
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text


def find_sample(settings: Settings, node_id: str) -> Path | None:
    """Return the sample zone file of a node, if it has one. A cluster that other machines can
    reach gets none, unless the user has edited the file."""
    path = Path(settings.base_dir, "zone-files", f"zf{node_id}.txt")
    nodes = map(settings.node, settings.nodes)
    is_public = any(each.is_reachable or not each.raft_loc.is_loopback for each in nodes)
    return path if path.exists() and not (is_public and is_sample(str(path))) else None


def find_conflicts(settings: Settings, sample: Path) -> list[str]:
    """Return the zones of *sample* if they all exist already, and the file was never loaded. A
    node would refuse such a file with an alarm."""
    zones: list[str] = []
    # Any one store may be behind. The nodes themselves report unreadable stores and files.
    for node_id in settings.nodes:
        data_dir = settings.node(node_id).data_dir
        with suppress(InputError, StoreError, OSError), closing(LmdbReader(data_dir)) as snapshot:
            if any(Path(source.path).name == sample.name for source, _ in snapshot.sources()):
                return []
            origins = [zone.origin for zone in read_zone_file(str(sample))]
            if all(map(snapshot.has_zone, origins)):
                zones = [name_text(origin) for origin in origins]
    return zones
