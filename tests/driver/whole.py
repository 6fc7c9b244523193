"""Steps that need whole nodes: scripts, other servers, and many zones."""

import json

from tests.driver import names
from tests.driver.cluster_site import run_script
from tests.driver.scopes import Named
from tests.driver.step import CLOCKS, FAULTS, LARGE, NODE, WHOLE, step
from tests.simulator.namespace import FOLDER

COUNTS = 20, 400, 1200


def _allow(run, *suffixes):
    """Allow changes of the zones whose names end with one of *suffixes*, until the faults end."""
    run.is_calm = False
    run.judge.undecided.append(
        (Named("", run.picture), lambda _, key, *__: key.zone.endswith(suffixes))
    )


@step(2, NODE, (30, 300), tiers=(FAULTS, LARGE))
def pipe(run, n, count):
    """Write lines to the console, without waiting for replies."""
    if run.site.is_up(n) and not (process := run.site.cluster.processes[n]).is_stdin_closed():
        _allow(run, names.SCRIPTED)
        process.write(
            run.scripts[process].extend(count, f"at{len(run.transcript)}.{names.SCRIPTED}")
        )


@step(4, (0.01, 1, 20), tiers=WHOLE)
def sleep(run, seconds):
    """Let a moment pass, while the faults go on."""
    run.site.run_for(seconds)


@step(3, tiers=(CLOCKS,))
def toggle_secondary(run):
    """Keep the secondary server from transferring zones, or let it catch up."""
    run.check_at_rest()
    secondary = run.site.secondary
    secondary.is_cut_off = not secondary.is_cut_off
    secondary.copies = run.site.zones_for() if secondary.is_cut_off else {}


@step(4, NODE, COUNTS, tiers=(LARGE,))
def load_zones(run, n, count):
    """Load many small zones, and list them in a catalog."""
    (folder := FOLDER / f"zones{count}").mkdir(exist_ok=True)
    for zone in (f"z{number}.bulk" for number in range(count)):
        (folder / f"{zone}.zone").write_text(f"$ORIGIN {zone}.\n$TTL 60\n{names.HEAD}")
    _allow(run, ".bulk")
    run.send(n, "console", f"LOAD {folder}/*.zone force")
    run.request(n, "console", f"SETTINGS transfers.catalog {names.CATALOG}")


@step(4, NODE, tiers=(LARGE,))
def change_all_zones(run, n):
    """Change each of the many zones with a line of a script."""
    _allow(run, ".bulk")
    zones = [each for each in run.picture.zones if each.endswith(".bulk")]
    run_script(run.site.cluster, n, [f"ADD: at{len(run.transcript)}.{z} A 10.0.0.9" for z in zones])


@step(1, NODE, tiers=(LARGE,))
def make_garbage(run, n):
    """Load and remove a large zone, so that the log and the store are compacted."""
    text = " ".join(["x" * 250] * 12)
    records = "".join(f"host{number} TXT {text}\n" for number in range(1500))
    (file := FOLDER / "big.zone").write_text(f"$ORIGIN big.bulk.\n$TTL 60\n{names.HEAD}{records}")
    _allow(run, ".bulk")
    lines = [f"ADD: at{len(run.transcript)}.{names.SCRIPTED} TXT {number}" for number in range(12)]
    _allow(run, names.SCRIPTED)
    run_script(run.site.cluster, n, [f"LOAD {file} force", "ZONE remove big.bulk force", *lines])


@step(4, NODE, (0, 1), (1, 1, *COUNTS), (10, 86_400, 86_400), tiers=(LARGE,))
def follow_primary(run, n, number, count, refresh_s):
    """Copy the zones in the catalog of a primary, which has at least *count* from now on."""
    primary = run.site.primaries[number]
    primary.refresh_s = refresh_s
    if primary.add_zones(count):
        primary.change([primary.catalog], run.site.own_addresses)
    entry = {"zone": primary.catalog, "catalog": True, "primaries": [primary.address]}
    run.request(n, "console", f"SETTINGS transfers.secondaries add {json.dumps([entry])}")


@step(4, (0, 1), (1, 1200), tiers=(LARGE,))
def change_at_primary(run, number, count):
    """Change some zones of a primary at once."""
    primary = run.site.primaries[number]
    if not primary.is_down:
        primary.change(list(primary.serials)[1:][-count:], run.site.own_addresses)


@step(3, (0, 1), tiers=(LARGE,))
def toggle_primary(run, number):
    """Make a primary silent, or let it answer again."""
    primary = run.site.primaries[number]
    primary.is_down = not primary.is_down
