"""The rule about exports: they are complete, or they say what they lack."""

from dns_node.store.shared_store import SharedStore
from tests.driver.cluster_site import make_cluster, run_script
from tests.driver.picture import Key, Picture, read_picture
from tests.simulator.namespace import FOLDER

NOT_IMPORTED = "transfers", "members", "quiet"
"""With these settings, the copy would talk to the servers of the original."""
ZONES_MAX = 15
REMARKS = {
    "account": "accounts",
    "secret": "accounts|passwords|ACME",
    "setting": "NTA",
    "pool": "pools",
    "foreign": "manages",
    "private": "private",
    "signing": "DNSSEC",
    "grant": "access list",
    "managed": "delegations",
    "suspended": "suspended",
    "state": "TTLs|acknowledged|PowerDNS|conflict",
    "note": "disabled|comment",
    "key": "key-value",
}
"""For each kind of fact, a word in the comments of the export that lacks it. That is the file of
the zone if there is one, and otherwise the output of SETTINGS."""


def _is_mentioned(key: Key, exports: dict[str, list[str]]) -> bool:
    words = "views" if key.zone and key.view else REMARKS.get(key.kind, "")
    if key.kind == "setting" and not key.name.startswith("resolver.nta"):
        return key.name.startswith(NOT_IMPORTED)
    zone = key.name if key.kind == "private" else key.zone
    remarks = "".join(
        line for line in exports.get(zone, [f"; {words}"]) if line.startswith((";", "#"))
    )
    return zone not in exports or any(word in remarks for word in words.split("|") if word)


def find_export_difference(site, picture: Picture, transcript: list[str]) -> str:
    """A new node that loads the exported zones and settings has the same facts, unless the exports
    say otherwise."""
    copy = make_cluster(FOLDER / "imported", 1, "10.1.0")
    copy.start_all(zones=False)
    exports = {"": site.say("SETTINGS").lines}
    # The manual says that the keys in URLs have to be entered again.
    lines = [each for each in exports[""] if "***" not in each]
    lines = [each for each in lines if not each.removeprefix("SETTINGS ").startswith(NOT_IMPORTED)]
    for zone in sorted(picture.zones, key=lambda each: each[0] == "z")[:ZONES_MAX]:
        exports[zone] = site.say(f"EXPORT {zone}").lines
        (file := FOLDER / f"{zone}.export").write_text("\n".join([*exports[zone], ""]))
        lines.insert(0, f"LOAD {file} force")
    transcript += (f"    copy> {line[:200]}" for line in lines)
    if (answer := run_script(copy, 0, lines)).status:
        return f"the import fails: {(answer.out + answer.err)[-500:]}"
    with SharedStore(copy.data_dir(0)).snapshot() as snapshot:
        copied = read_picture(snapshot, Picture()).facts
    for key, value in picture.facts.items():
        is_own = key.kind in ("derived", "unpointed") or (key.kind == "zone" and key in copied)
        is_own |= "***" in str(value)
        if copied.get(key) != value and not is_own and not _is_mentioned(key, exports):
            return f"the copy has {copied.get(key)} at {key}, not {value}"
    return ""
