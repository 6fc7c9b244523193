"""How the paths in an uploaded configuration are matched to the uploaded files."""

import json
from pathlib import Path

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.import_process import open_upload
from dns_node.integrations.importing.request import UploadedFile, UploadSource
from dns_node.integrations.importing.uploaded_folder import UploadedFiles, UploadedFolder
from dns_node.wire.names import name_text

ZONE = "$TTL 300\n@ SOA ns.test. admin.test. 1 7200 3600 1209600 300\n@ NS ns.test.\n"
WWW = "www A 192.0.2.1\n"


def zone_statement(name: str, file: str) -> str:
    """Return BIND's statement for a primary zone."""
    return f'zone "{name}" {{ type primary; file "{file}"; }};\n'


def names_in(root: Path, files: dict[str, str]) -> set[str]:
    """Return the owner names in all zones of an upload with a named.conf."""
    uploaded = [UploadedFile(path, text.encode()) for path, text in files.items()]
    source, _ = open_upload(UploadSource("named.conf", uploaded), str(root))
    zones = map(source.read, source.configuration.zones)
    return {name_text(owner) for zone in zones for owner in zone.nodes}


@pytest.mark.parametrize(
    ("uploaded", "path", "expected"),
    [
        ("db main", "/var/lib/bind/db", "db"),
        ("copy/db copy/main", "/etc/bind/db", "copy/db"),
        ("copy/in/db copy/out/db copy/db", "/etc/bind/out/db", "copy/out/db"),
        ("old/etc/bind/db old/var/bind/db", "/var/bind/db", "old/var/bind/db"),
        ("k/main.conf k/d/a.conf k/d/b.conf k/d/.c.conf", "/k/d/*.conf", "k/d/a.conf k/d/b.conf"),
        ("k/main.conf k/old.conf", "/etc/k/d/*.conf", ""),
        ("copy/main.conf copy/Ka.+1.key", "/etc/bind/Ka.+*", "copy/Ka.+1.key"),
    ],
)
def test_a_path_gets_the_file_with_the_longest_common_end(tmp_path, uploaded, path, expected):
    files = UploadedFiles({name: name.encode() for name in uploaded.split()})
    found = UploadedFolder(str(tmp_path), files=files).read(path)
    assert [text for _, text in found] == expected.split()


@pytest.mark.parametrize("uploaded", ["db", "in/db", "in/db a/out/db b/out/db"])
def test_a_missing_or_ambiguous_file_is_named(tmp_path, uploaded):
    text = zone_statement("a.test", "/in/db") + zone_statement("b.test", "/out/db")
    with pytest.raises(InputError, match="/out/db"):
        names_in(tmp_path, {"named.conf": text} | dict.fromkeys(uploaded.split(), ZONE))


@pytest.mark.parametrize("path", ["/etc/bind/hosts", "hosts"])
def test_a_zone_file_includes_an_uploaded_file(tmp_path, path):
    files = {
        "named.conf": zone_statement("a.test", "/var/lib/bind/db"),
        "db": f"{ZONE}$INCLUDE {path}\n",
        "hosts": WWW,
    }
    assert "www.a.test." in names_in(tmp_path, files)


@pytest.mark.parametrize("way", ["{}", "..", "/..", "/../../../../../../../..{}"])
def test_an_upload_reads_no_file_of_the_node(tmp_path, way):
    root, outside = tmp_path / "upload", way.format(tmp_path)
    (tmp_path / "own.zone").write_text(ZONE)
    (tmp_path / "own.hosts").write_text(WWW)
    (tmp_path / "own.conf").write_text(zone_statement("own.test", "db"))
    plain = zone_statement("a.test", "db")
    for text, included in [
        (f'include "{outside}/own.conf";', ""),
        (zone_statement("a.test", f"{outside}/own.zone"), ""),
        (plain, f"$INCLUDE {outside}/own.hosts\n"),
        (f'options {{ directory "{outside}"; }};{plain}', "$INCLUDE own.hosts\n"),
    ]:
        root = root.with_name(f"{root.name}+")
        with pytest.raises(InputError, match=r"own\."):
            names_in(root, {"named.conf": text, "db": ZONE + included})
    files = {"named.conf": f'{plain}include "{outside}/own*.conf";', "db": ZONE}
    assert names_in(tmp_path / "upload", files) == {"a.test."}


def test_a_setting_that_names_a_file_is_reported_instead_of_validated(tmp_path):
    document = {
        "server": {"address": "127.0.0.1", "port": 53},
        "resolver": {"root_hints_file": str(tmp_path / "own.hints")},
        "cache": {},
    }
    upload = UploadSource("go.json", [UploadedFile("go.json", json.dumps(document).encode())])
    found = open_upload(upload, str(tmp_path / "upload"))[0].configuration
    assert "own.hints" not in str(found.settings)
    assert "recursion.root_hints" in [problem.where for problem in found.left]
