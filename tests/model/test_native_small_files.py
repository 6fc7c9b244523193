"""Small zone files and new zones in the native module, against their definitions."""

import msgspec
import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.new_zones import evaluate_new_zones
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.contents import read_text
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.node_row import owner_key, rows_digest
from dns_node.dns.zone.reading_limits import FileLimits
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.zone_files import found_files
from dns_node.features.zone_files.found_files import WaitingFile, _scan_directory
from dns_node.features.zone_files.reader import _input_hash
from dns_node.features.zone_files.small_files import read_small_files
from dns_node.native_module import CHOICE_VARIABLE, PYTHON
from dns_node.system.file_patterns import FileSearch
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from tests.cluster.operations.commands import Store, add, command
from tests.model.test_native_zone_files import LIMITS, LINES, SPOTS, spoilt

pytestmark = pytest.mark.needs("native")

TABLES = (
    "zones", "names", "files", "history", "operations", "recorded", "retired", "dead", "stages",
    "meta", "kv",
)  # fmt: skip
HEADS = st.sampled_from([
    "@ SOA ns admin 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\n",
    "$TTL 60\n@ IN SOA ns admin 1 2 3 4 5\n@ NS ns.example.org.\n",
    "example.com. 60 IN SOA ns.example.org. admin 1 2 3 4 5\n NS ns.example.org.\n",
    "; x\n\n$ORIGIN example.com.\n@ 60 SOA ns.example.org. admin 1 2 3 4 5\n NS ns.example.org.\n",
    "a 60 A 192.0.2.1\n@ CLASS1 60 SOA ns.example.org. admin 1 2 3 4 5\n@ NS ns.example.org.\n",
    "# legacy\nwww A 192.0.2.1\n", 'a MX ["mx.example.com.", 5]\n', "$TTL 60\n", "",
])  # fmt: skip
NAMES = st.sampled_from(["example.com.zone", "db.example.com", "zone", "db.10.23", "shop.zone"])
ORIGINS = st.sampled_from([None, None, "example.com", "example.org", "a..b"])


FEW_LINES = st.one_of(st.just([]), st.just(["www A 192.0.2.1", "@ MX 10 www"]), LINES)


@given(HEADS, FEW_LINES, SPOTS, NAMES, ORIGINS)
def test_a_small_file_comes_to_what_the_definition_reads(
    tmp_path_factory, head, lines, spots, name, origin
):
    path = tmp_path_factory.mktemp("zone") / name
    path.write_text(spoilt(head + "\n".join(lines), spots), errors="surrogateescape", newline="")
    file = WaitingFile(str(path), origin)
    found = read_small_files([file], FileLimits(), LIMITS).get(file.path)
    event("left to the definition" if found is None else "read")
    if found is None:
        return
    text = read_text(file.path)
    (expected,) = read_zone_file(
        file.path, parse_name(origin) if origin else None, text=text, limits=LIMITS
    )
    assert expected.warnings == [] and expected.has_serial
    assert found.cause == _input_hash(file, text)
    assert found.contents.origin == expected.origin
    assert dict(found.contents.nodes.items()) == dict(expected.nodes.items())
    assert found.contents.nodes.digest() == rows_digest(dict(expected.nodes.items()))
    pairs = [(o, rrset) for o, node in found.contents.nodes.items() for rrset in node.values()]
    assert list(found.contents.nodes.rrsets()) == pairs


def test_everyday_files_are_read(tmp_path):
    path = tmp_path / "example.com.zone"
    path.write_text("$TTL 60\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\n")
    read = read_small_files([WaitingFile(str(path), None)], FileLimits(), LIMITS)
    assert read[str(path)].contents.origin == parse_name("example.com")
    assert not read_small_files([WaitingFile(str(tmp_path), None)], FileLimits(), LIMITS)


@pytest.mark.parametrize(
    "line",
    [
        "www 1 A 192.0.2.2 ; cf_tags=cf-proxied:false",
        'www A 192.0.2.2 ; AWS routing="FAILOVER" failover="SECONDARY" identifier="b"',
        "\\052 A 192.0.2.2",
        "; a comment\rwww A 192.0.2.2",
    ],
)
def test_exports_and_old_line_ends_fall_back_to_python(tmp_path, line):
    path = tmp_path / "example.com.zone"
    path.write_text(f"$TTL 60\n@ SOA ns h 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\n{line}\n")
    assert not read_small_files([WaitingFile(str(path), None)], FileLimits(), LIMITS)


def test_a_folder_is_looked_into_as_by_the_definition(tmp_path, monkeypatch):
    names = "a.zone", "ab.zone", "b.zone", "a.zone~", ".a.zone", "a.text", "zone", "\udcff.zone"
    for name in names:
        (tmp_path / name).touch()
    (tmp_path / "link.zone").symlink_to("a.text")
    (tmp_path / "lost.zone").symlink_to("nothing")
    (tmp_path / "folder.zone").mkdir()
    patterns = ["*", "*.zone", "a*", "a*.zone", "?.zone", "[ab]*.zone", "*[.]zone", "*]"]

    def look():
        return [
            sorted(FileSearch(str).expand(f"{folder}/{pattern}", _scan_directory))
            for folder in (tmp_path, tmp_path / "nothing", tmp_path / "a.text")
            for pattern in (*patterns, f"../*{folder.name[-1]}/a.zone")
        ]

    native = look()
    monkeypatch.setattr(found_files, "find_module", lambda: None)
    assert native == look()
    assert len(native[1]) == 7


APEXES = [parse_name(text) for text in ("a.test", "sub.a.test", "b.test", "test")]


def zone(apex, lines, serial, path):
    """Return the import of a new zone at *apex*, or None if *lines* are in no order."""
    text = f"@ SOA ns admin {serial} 2 3 4 5\n@ NS ns.example.org.\n" + "\n".join(lines)
    try:
        (found,) = read_zone_file("z", apex, text="$TTL 60\n" + text, may_be_legacy=False)
    except InputError:
        return None
    nodes = found.nodes
    owners = sorted(nodes, key=owner_key)
    rows = tuple((owner, rrset) for owner in owners for _, rrset in sorted(nodes[owner].items()))
    return Import(SourceKey("0", path, apex), "new", rows, (), rows_digest(nodes), True)


@st.composite
def imports(draw):
    made = zone(
        draw(st.sampled_from(APEXES)), draw(LINES), draw(st.sampled_from([0, 1, 7, 4_000_000_000])),
        draw(st.sampled_from(["/a", "/b"])),
    )  # fmt: skip
    if made is None or draw(st.integers(0, 3)):
        return made
    changes = {
        "mode": draw(st.sampled_from(["new", "merge", "adopt"])),
        "adds": made.adds[:: draw(st.sampled_from([1, -1]))][draw(st.integers(0, 2)) :],
        "digest": draw(st.sampled_from([b"", made.digest, bytes(32)])),
        "has_serial": draw(st.booleans()),
        "is_listed": draw(st.booleans()),
    }
    return Import(
        made.source, changes["mode"], changes["adds"], (), changes["digest"],
        changes["has_serial"], changes["is_listed"],
    )  # fmt: skip


COMMANDS = st.lists(
    st.one_of(
        st.lists(imports(), min_size=1, max_size=3),
        st.lists(imports(), min_size=1, max_size=3),
        st.sampled_from(APEXES).map(lambda apex: [DropZone(apex)]),
    ),
    min_size=1,
    max_size=4,
)


@given(COMMANDS)
def test_new_zones_change_the_store_alike_with_and_without_the_native_module(
    tmp_path_factory, commands
):
    stores = []
    for choice in ("", PYTHON):
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(CHOICE_VARIABLE, choice)
            store = Store(tmp_path_factory.mktemp("store"))
            outcomes = []
            for number, some in enumerate(commands):
                some = [each for each in some if each is not None]
                if some:
                    if evaluate_new_zones(store.reader, command(*some)) is not None:
                        event("judged natively")
                    identity = (1 << 47).to_bytes(6, "big") + number.to_bytes(10, "big")
                    outcomes.append(store.do(*some, operation_id=identity))
            with store.writer.begin() as transaction:
                rows = {table: list(transaction.rows_of(table)) for table in TABLES}
            stores.append((outcomes, store.reader.digest(), rows))
            store.close()
    event(" ".join(sorted({type(each).__name__ for each in stores[0][0]})))
    assert stores[0] == stores[1]


def test_new_zones_below_a_signed_one_are_judged_by_the_definition(tmp_path, monkeypatch):
    store = Store(tmp_path)
    signed = zone(APEXES[3], [], 1, "/t")
    rows = tuple(
        (owner, RRset(rrset.rrtype, rrset.ttl_s, rrset.rdatas, (b"\0\6" + bytes(40),)))
        for owner, rrset in signed.adds
    )
    whole = Import(signed.source, "new", rows, (), b"", True)
    assert isinstance(store.do(whole), Applied)
    outcome = store.do(zone(APEXES[0], [], 1, "/a"))
    assert "which is signed" in outcome.reasons[0]
    assert store.do(add("x.example.com A 192.0.2.1")).reasons
    store.close()


def test_everyday_imports_are_judged_natively(tmp_path):
    store = Store(tmp_path)
    new = [zone(apex, ["www A 192.0.2.1", "@ MX 10 www"], 1, "/a") for apex in APEXES]
    assert evaluate_new_zones(store.reader, command(*new)) is not None
    assert store.do(*new).changed
    assert evaluate_new_zones(store.reader, command(*new)) is None
    adopted = [msgspec.structs.replace(each, mode="adopt") for each in new]
    other = [
        msgspec.structs.replace(each, source=SourceKey("1", "/a", each.source.origin))
        for each in adopted
    ]
    assert evaluate_new_zones(store.reader, command(*other)) is not None
    store.close()
