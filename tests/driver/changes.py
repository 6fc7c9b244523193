"""Steps in which people and programs use the cluster."""

import json
from contextlib import suppress

import dns.rcode
import dns.update

from dns_node.interfaces.console.ctl import completions
from tests.driver.requests import LAST_REVISION, ZONES, Requests
from tests.driver.site import CATALOG, SECONDARY
from tests.driver.step import NODE, step
from tests.end_to_end import dns_client
from tests.simulator.namespace import FOLDER
from tests.simulator.running import world

HOSTS = tuple(f"{host}.{zone}" for host in ("www", "home") for zone in ZONES)
ADDRESSES = "10.0.0.1", "10.0.0.2"
TTLS_S = 60, 3600, 86_400
COUNTS = 20, 400, 1200
INTERFACES = "ctl", "http", "update", "update"
SCRIPTED = "script.example"
HEAD = "@ SOA ns1.example.net. h 1 1d 1h 52w 60\n@ NS ns1.example.net.\n"
DONE, REFUSED, UNKNOWN, NO_NODE = range(4)


def _draw_addresses(rng):
    return rng.choices(ADDRESSES, k=rng.choice((1, 4)))


@step(15, NODE, HOSTS, _draw_addresses, TTLS_S, INTERFACES, (1, 1, 1, 1, 1, 0))
def set_addresses(run, n, name, addresses, ttl_s, interface, id_step):
    """Give *name* each of the *addresses* in turn. An *id_step* of 0 repeats the id of the last
    UPDATE, which real clients do too, but only after hundreds of messages."""
    for address in addresses:
        run.update_id = update_id = run.update_id + id_step
        outcome, reply = _replace(run.site, n, name, address, ttl_s, interface, update_id)
        if outcome == DONE:
            run.promises.note_done(n, name, address, reply)
        elif outcome == UNKNOWN:
            run.promises.note_unknown(name, address)


def _replace(site, n, name, address, ttl_s, interface, update_id):
    if interface == "ctl":
        answer = site.say(n, f"REPLACE: {name} {ttl_s} A {address}")
        return answer.status, answer.out
    if interface == "http":
        body = {"records": [address], "ttl": ttl_s}
        status, text = site.send(n, "PUT", f"/v1/rrsets/{name}/A", body)
        return _outcome_of(status), text
    update = dns.update.UpdateMessage(name.partition(".")[2], id=update_id)
    update.replace(f"{name}.", ttl_s, "A", address)
    rcode = dns.rcode.SERVFAIL
    with suppress(*dns_client.NOT_YET):
        rcode = dns_client.exchange(site.cluster.ports[n], update, tcp=True, timeout_s=60).rcode()
    site.transcript.append(f"     < {rcode.name}")
    return {dns.rcode.NOERROR: DONE, dns.rcode.SERVFAIL: UNKNOWN}.get(rcode, REFUSED), ""


def _outcome_of(status):
    return {2: DONE, 3: REFUSED, 4: REFUSED}.get(status // 100, UNKNOWN)


@step(100, NODE, Requests.line, lambda rng: rng.randrange(-300, 100))
def say(run, n, line, choice):
    """Type any line. Unless *choice* is negative, it selects one more word by completion."""
    data_dir = str(run.site.cluster.data_dir(n))
    if choice >= 0 and (words := completions(data_dir, f"{line} ", world=world())):
        line += f" {words[choice % len(words)]}"
    answer = run.site.say(n, line)
    if answer.status in (DONE, UNKNOWN):
        run.note_drawn(n, line, answer.out, is_decided=answer.status == DONE)


@step(70, NODE, Requests.request)
def send(run, n, request):
    """Send any HTTP request."""
    revision = (run.site.document(n, "STATUS") or {}).get("revision", 0)
    method, target, body = request
    status, text = run.site.send(n, method, target.replace(LAST_REVISION, str(revision)), body)
    if method != "GET" and _outcome_of(status) != REFUSED:
        run.note_drawn(n, json.dumps(request), text, is_decided=_outcome_of(status) == DONE)


@step(2, NODE, (30, 300))
def pipe(run, n, count):
    """Write lines to the console, without waiting for replies."""
    if run.site.is_up(n):
        process, first = run.site.cluster.processes[n], len(run.site.transcript)
        if not process.is_stdin_closed():
            process.write(run.promises.scripts[process].extend(count, f"at{first}.{SCRIPTED}"))


def write_zone_file(ttl_s, address):
    """Write the zone file that node 0 follows. Only its TTL and the name `edited` ever change."""
    records = f"www A 10.0.0.7\nhome A 10.0.0.8\nedited A {address}\n"
    (FOLDER / "followed.zone").write_text(f"$TTL {ttl_s}\n{HEAD}{records}")


@step(3, TTLS_S, ADDRESSES)
def edit_file(run, ttl_s, address):
    """Edit the followed file, and reload it."""
    run.end_faults()
    write_zone_file(ttl_s, address)
    answer = run.site.say(0, "RELOAD")
    for zone in run.file_zones:
        run.promises.addresses.pop(f"edited.{zone}", None)
        if (
            answer.status == DONE
            and zone not in run.disturbed_zones
            and address != run.file_address
        ):
            run.promises.note_done(0, f"edited.{zone}", address, answer.out)
    run.file_address = address
    run.check_promises()


@step(1, NODE)
def serve_secondary(run, n):
    """Give the cluster a secondary server and a catalog."""
    run.site.say(n, f'SETTINGS transfers.notify ["{SECONDARY}"]')
    run.site.say(n, f"SETTINGS transfers.catalog {CATALOG}")


@step(2, NODE, COUNTS, is_large=True)
def load_zones(run, n, count):
    """Load many small zones."""
    (folder := FOLDER / f"zones{count}").mkdir(exist_ok=True)
    for number in range(count):
        (folder / f"z{number}.example.zone").write_text(
            f"$ORIGIN z{number}.example.\n$TTL 60\n{HEAD}"
        )
    run.site.say(n, f"LOAD {folder}/*.zone force")
    run.loaded = max(run.loaded, count)


@step(3, NODE, is_large=True)
def change_all_zones(run, n):
    """Change each of the many zones with a line of a script."""
    first = len(run.site.transcript)
    lines = [f"ADD: at{first}.z{number}.example A 10.0.0.9" for number in range(run.loaded)]
    run.site.run_script(run.site.cluster, n, lines)


@step(0.5, NODE, is_large=True)
def make_garbage(run, n):
    """Load and remove a large zone, so that the log and the store are compacted."""
    text = " ".join(["x" * 250] * 12)
    records = "".join(f"host{number} TXT {text}\n" for number in range(1500))
    (file := FOLDER / "big.zone").write_text(f"$ORIGIN big.example.\n$TTL 60\n{HEAD}{records}")
    for line in f"LOAD {file} force", "ZONE remove big.example force":
        run.site.say(n, line)
    run.site.run_script(run.site.cluster, n, [f"KV set step {number}" for number in range(12)])


@step(3, NODE, (0, 1), (1, 1, *COUNTS), (10, 86_400, 86_400), is_large=True)
def follow_primary(run, n, number, count, refresh_s):
    """Copy the zones in the catalog of a primary, which has at least *count* from now on."""
    primary = run.site.primaries[number]
    primary.refresh_s = refresh_s
    if primary.add_zones(count):
        primary.change([primary.catalog], run.site.addresses)
    entry = {"zone": primary.catalog, "catalog": True, "primaries": [primary.address]}
    run.site.say(n, f"SETTINGS transfers.secondaries add {json.dumps([entry])}")


@step(3, (0, 1), (1, 1200), is_large=True)
def change_at_primary(run, number, count):
    """Change some zones of a primary at once."""
    primary = run.site.primaries[number]
    if not primary.is_down:
        primary.change(list(primary.serials)[1:][-count:], run.site.addresses)


@step(4, (0.01, 1, 20))
def sleep(run, seconds):
    """Let a moment pass, while the faults go on."""
    world().clock.sleep(seconds)


@step(4)
def rest(run):
    """End the cluster's faults, and check it."""
    run.check_at_rest()


@step(3, (2, 2, 30, 30, 30, 240, 1000))
def wait_hours(run, hours):
    """Let a long time pass without faults."""
    run.check_at_rest()
    run.pass_time(hours * 3600)
