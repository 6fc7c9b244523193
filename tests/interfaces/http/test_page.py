"""What browsers get of the web page, and in place of a missing manual."""

import asyncio
import gzip
import re
from base64 import b64encode
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest

from dns_node.interfaces.http import page
from dns_node.service.actions.endpoint import Call

INDEX = Path(__file__).parents[3] / "web" / "index.html"
STYLE = b"p { color: red }"


@pytest.fixture(autouse=True)
def built(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The files of a page in a folder of their own."""
    files = {"index.html": INDEX.read_bytes(), "style.css": STYLE, "page.js": b"run()"}
    for name, octets in files.items():
        (tmp_path / name).write_bytes(octets)
    monkeypatch.setattr(page, "FOLDER", tmp_path)
    return tmp_path


def ask(endpoint: Any, build: str = "", accepted: str = "gzip") -> tuple[str, dict[str, str]]:
    """Return the text and the headers that a browser gets."""
    nobody: Any = None
    call = Call(nobody, nobody, query=page.Build(build), headers={"accept-encoding": accepted})
    found = asyncio.run(endpoint(call))
    octets, headers = found.reply.octets, dict(found.headers)
    is_compressed = headers.get("Content-Encoding") == "gzip"
    assert is_compressed == (accepted == "gzip")
    return (gzip.decompress(octets) if is_compressed else octets).decode(), headers


def test_the_first_reply_has_the_style_and_its_policy_allows_no_other() -> None:
    text, headers = ask(page.front_page)
    inside = re.findall("<style>(.*?)</style>", text, re.DOTALL)
    assert inside == [STYLE.decode()] and "stylesheet" not in text
    allowed = re.findall("style-src ([^;]*);", headers["Content-Security-Policy"])
    assert allowed == [f"'sha256-{b64encode(sha256(STYLE).digest()).decode()}'"]


def test_a_browser_keeps_a_program_only_under_the_name_of_its_build(built: Path) -> None:
    def build() -> str:
        return re.findall(r"/page\.js\?build=(\w+)", ask(page.front_page)[0])[0]

    first = build()
    assert "immutable" in ask(page.program, first)[1]["Cache-Control"]
    (built / "page.js").write_bytes(b"run(2)")
    text, headers = ask(page.program, first)
    assert text == "run(2)" and "Cache-Control" not in headers
    assert build() != first


def test_who_accepts_no_compression_gets_none() -> None:
    for endpoint in (page.front_page, page.program):
        assert ask(endpoint, accepted="identity")[0] == ask(endpoint)[0]


def test_a_missing_manual_is_explained_with_the_note_of_its_build(
    built: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.prefix", str(built))
    (built / "no-manual").write_text("see <log>")
    assert "see &lt;log&gt;" in ask(page.manual_index, accepted="identity")[0]
