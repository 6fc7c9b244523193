"""The native module finds the same files in a folder as the Python implementation."""

import pytest

from dns_node.features.zone_files import found_files
from dns_node.features.zone_files.found_files import _scan_directory
from dns_node.system.file_patterns import FileSearch

pytestmark = pytest.mark.needs("native")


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
